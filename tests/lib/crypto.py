# SPDX-License-Identifier: Apache-2.0
"""OpenSSL configurations of hardened systems. Each function writes a file, and returns its path for OPENSSL_CONF."""

import tempfile
from pathlib import Path

from lib.harness import BUILDDIR

# What RHEL 9's FIPS provider lacks, of the algorithms that etcfs can use.
NOT_IN_FIPS = ("ED25519", "ED448", "X25519", "X448", "SCRYPT", "CHACHA20-POLY1305", "MD5")


def write(folder, *lines):
    """The lines continue the section that lists the modules to configure."""
    with tempfile.NamedTemporaryFile("w", dir=folder, suffix=".cnf", delete=False) as file:
        file.write("\n".join(["openssl_conf = modules", "[modules]", *lines, ""]))
    return Path(file.name)


def without(folder, *algorithms):
    """OpenSSL lacks the algorithms whose first names these are (tests/support/provider.c)."""
    return write(folder, "providers = providers", "[providers]", "partial = partial", "[partial]",
                 f"module = {BUILDDIR}/tests/support/provider.so", f"refuses = :{':'.join(algorithms)}:",
                 "activate = 1")


def without_module(folder):
    """A common mistake: FIPS algorithms are required, but no provider has them."""
    return write(folder, "alg_section = algorithms", "[algorithms]", "default_properties = fips=yes")


def policy(folder, **settings):
    """A system-wide TLS policy, with the settings of SSL_CONF_cmd(3)."""
    return write(folder, "ssl_conf = ssl", "[ssl]", "system_default = policy", "[policy]",
                 *(f"{name} = {value}" for name, value in settings.items()))


def configure(node, path):
    """The node uses this configuration from its next start on. None: the system's."""
    node.prefix = [word for word in node.prefix if word != "env" and not word.startswith("OPENSSL_CONF=")]
    node.prefix += ["env", f"OPENSSL_CONF={path}"] if path else []
