#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""FIPS mode with the real module of Debian 13.

The script runs in a mount namespace of its own, in which Debian 13's libraries cover those of this machine. So the
programs of this build use its OpenSSL."""

import ctypes
import shutil
import sysconfig
from pathlib import Path

import hardened
from hardened import Hardened
from lib import crypto
from lib.harness import BUILDDIR, expect, sh
from lib.runner import Group, run_groups

ROOT = BUILDDIR / "deb/trixie-fips"
LIBRARIES = Path("/usr/lib", sysconfig.get_config_var("MULTIARCH"))
IN_THE_WAY, CLONE_NEWNS = 3, 0x20000


def prepare():
    """The packages are kept for the next run."""
    if not ROOT.exists():
        shutil.rmtree(f"{ROOT}.new", ignore_errors=True)
        ROOT.parent.mkdir(exist_ok=True)
        sh(f"mmdebstrap --quiet --variant=extract --include=openssl,openssl-provider-fips trixie {ROOT}.new && "
           f"mv {ROOT}.new {ROOT}", seconds=900)


def enter_debian_13():
    expect(ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0, "the script has a mount namespace of its own")
    sh(f"mount --make-rprivate / && mount -t overlay -o lowerdir={ROOT}{LIBRARIES}:{LIBRARIES} debian13 {LIBRARIES}")


def real_module(folder):
    """`fipsinstall -pedantic` turns on all of the module's checks of key lengths and parameters."""
    enter_debian_13()
    sh(f"{ROOT}/usr/bin/openssl fipsinstall -pedantic -module {LIBRARIES}/ossl-modules/fips.so -out {folder}/module")
    config = crypto.write(folder, "providers = providers", "alg_section = algorithms", "[algorithms]",
                          "default_properties = fips=yes", "[providers]", "fips = fips_sect", "base = base", "[base]",
                          "activate = 1", f".include {folder}/module")
    said = sh(f"{ROOT}/usr/bin/openssl list -providers", env={"OPENSSL_CONF": str(config)})
    expect("FIPS Provider" in said and "Default Provider" not in said, said)
    return config


def short_token_keys_are_refused(cluster):
    sh("openssl genrsa -out rsa.key 1024 && printf short >hmac.key", cwd=cluster.folder)
    for method, key in (("RS256", "rsa.key"), ("HS256", "hmac.key")):
        words = cluster[1].command(auth_token=f"jwt,priv-key={key},sign-method={method}")[1:]
        said = cluster.run(cluster.fips, "etcfsd", *words, status=IN_THE_WAY)
        expect(f"OpenSSL refuses {method}" in said, said)


def p256_token_keys_work(cluster):
    """This module has Ed25519, so the cluster does not use P-256."""
    for case in ("p256_tokens_come_back", "p256_keys_stay_the_same_and_have_one_signature"):
        sh(f"{BUILDDIR}/tests/unit/api/auth/test_token {case}", env={"OPENSSL_CONF": str(cluster.fips)})


if __name__ == "__main__":
    run_groups(
        Group(Hardened(3, real_module), short_token_keys_are_refused, p256_token_keys_work, *hardened.CASES),
        needs=["curl", "mmdebstrap", "openssl"], prepare=prepare)
