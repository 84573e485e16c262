# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes control plane without kubelets, on three members that are set up as docs/kubernetes.md says.

The script's own network namespace stands for the machine of Kubernetes, and a second one for those of the members. So
the API server is a remote client, whose certificate decides what it may do. One cable joins the two, and neither has
another route. No cloud provider is configured.
"""

import contextlib
import http.client
import json
import os
import shlex
import shutil
import ssl

from lib.cluster import Cluster
from lib.harness import BUILDDIR, Skip, enter_namespace, expect, scaled, sh, spawn, until
from lib.restarts import serves, wait_served
from package.manual import Page

VERSION = "1.34.3"
PREFIX = BUILDDIR / f"kubernetes-{VERSION}"
INSTALL = f"micromamba create --yes --prefix {PREFIX} --override-channels -c conda-forge kubernetes-server={VERSION}"
PROGRAMS = "kube-apiserver", "kube-controller-manager", "kube-scheduler"
GUIDE = Page("docs/kubernetes.md")
NETWORK, API_HOST, API_PORT = "10.0.0.0/24", "10.0.0.9", 6443
TOKEN = "token-of-the-test"
SECONDS = 180
COMPACTION_SECONDS = 20  # five minutes by default
LOG_LINES_SHOWN = 25
# A controller exits if it cannot renew its lease in time. That must not happen on a busy machine, or during a restore.
LONG_LEASE = "--leader-elect-lease-duration=30m", "--leader-elect-renew-deadline=25m"


def prepare():
    """For `prepare` of the runner. The download comes first, because the namespace has no route."""
    if not all((PREFIX / "bin" / name).exists() for name in PROGRAMS):
        if not shutil.which("micromamba"):
            raise Skip(f"NO REAL KUBERNETES WAS TESTED: install micromamba, with which this test runs: {INSTALL}")
        sh(INSTALL, seconds=900)
    enter_namespace("--net")
    sh("ip link set lo up")


class ControlPlane(Cluster):
    def __init__(self):
        super().__init__(3, listen_client_urls=None)
        self.members_network, self.programs, self.trust = None, {}, None

    def __exit__(self, kind, *more):
        if kind is None:
            self._end_programs()
        super().__exit__(kind, *more)

    def _end_programs(self):
        for process in self.programs.values():
            process.kill()
            process.wait()

    def _clean(self):
        self._end_programs()
        super()._clean()
        if self.members_network:
            self.members_network.kill()
            self.members_network.wait()

    def _show_logs(self):
        super()._show_logs()
        for name in self.programs:
            lines = (self.folder / f"{name}.log").read_text(errors="replace").splitlines()
            print(*(f"{name}| {line}" for line in lines[-LOG_LINES_SHOWN:]), sep="\n")

    def start(self):
        self._make_network()
        self._configure_members()
        self.follow("Connecting the API server", "echo", "echo")  # before the start, as all share one 127.0.0.1
        super().start()
        self.follow("Connecting the API server", "systemctl", "systemctl")
        self.follow("Connecting the API server", "etcfs cert", "etcfs cert", nodes=[self[1]])
        self._start_kubernetes()

    # ---- the members ----

    def _make_network(self):
        self.members_network = spawn(["unshare", "--net", "sleep", "inf"], None)
        pid = self.members_network.pid
        until(lambda: os.readlink(f"/proc/{pid}/ns/net") != os.readlink("/proc/self/ns/net"), SECONDS,
              "the members have a network namespace")
        enter = f"nsenter --net=/proc/{pid}/ns/net"
        sh(f"ip link add eth0 type veth peer name eth0 netns {pid} && ip addr add {API_HOST}/24 dev eth0 && "
           f"ip link set eth0 up && {enter} ip link set eth0 up && {enter} ip link set lo up")
        for number, node in enumerate(self, 1):
            node.scheme, node.host, node.prefix = "https", f"10.0.0.{number}", [*enter.split(), *node.prefix]
            sh(f"{enter} ip addr add {node.host}/24 dev eth0")
        for prefix in "", enter:
            routes = [route["dst"] for route in json.loads(sh(f"{prefix} ip --json route"))]
            expect(routes == [NETWORK], f"there is no route out: {routes}")

    def _configure_members(self):
        authority = self.folder / "certificates"
        self[1].etcfs("cert", "init", "--dir", authority)
        for node in self:
            node.etcfs("cert", "node", "--dir", authority, node.name, node.host)
            (node.folder / "conf").write_text("")
            node.options.update(certificates=authority / node.name, config_file=node.folder / "conf",
                                initial_cluster=",".join(other.peer for other in self))

    def reload(self, node):
        served = serves(node)
        sh(shlex.join([*node.prefix, *node.command(reload=True)]))
        wait_served(node, served)
        node.wait_ready()

    def follow(self, section, first=None, last=None, nodes=None):
        """Runs commands of the guide on these members, or on all, with their own paths and addresses."""
        for node in nodes or self:
            places = {"/etc/etcfsd.conf": node.folder / "conf", "/root": self.folder, "10.0.0.1": node.host,
                      "127.0.0.1:2379": f"127.0.0.1:{node.client_port}"}
            for item in GUIDE.take(section, first, last):
                command = item.text
                for place, own in places.items():
                    command = command.replace(place, str(own))
                if command == "systemctl reload etcfsd":
                    self.reload(node)
                else:  # `etcfs cert` finds the CA in the working directory
                    sh(command, self.folder,
                       env={"PATH": f"{BUILDDIR}:{os.environ['PATH']}", "ETCFS_DATA_DIR": str(node.data)})

    def etcdctl(self, *words):
        """The answer as JSON. It uses the API server's endpoints and certificate."""
        flags = dict(flag.removeprefix("--etcd-").split("=") for flag in self._flags_of_guide())
        return json.loads(sh(shlex.join([
            "etcdctl", "--endpoints", flags["servers"], "--cacert", flags["cafile"], "--cert", flags["certfile"],
            "--key", flags["keyfile"], f"--command-timeout={scaled(30):g}s", "--write-out", "json", *words])))

    # ---- Kubernetes ----

    def _flags_of_guide(self):
        flags = GUIDE.take("Connecting the API server", "--etcd-servers")[0].text
        return flags.replace("/etc/kubernetes/etcfs", f"{self.folder}/certificates/kubernetes").split()

    def _run(self, name, *flags):
        with open(self.folder / f"{name}.log", "a", encoding="utf-8") as log:
            self.programs[name] = spawn([PREFIX / "bin" / name, *flags], log, cwd=self.folder,
                                        env={"PATH": os.environ["PATH"], "HOME": str(self.folder)})

    def _start_kubernetes(self):
        sh("openssl genrsa -out accounts.key 2048 && openssl req -x509 -key accounts.key -out api.crt -subj /CN=api "
           f"-addext subjectAltName=IP:{API_HOST}", self.folder)
        (self.folder / "tokens").write_text(f"{TOKEN},admin,1,system:masters\n")
        (self.folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{API_HOST}:{API_PORT}",
                                                      "certificate-authority": "api.crt"}}],
            "users": [{"name": "admin", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}))
        self.trust = ssl.create_default_context(cafile=self.folder / "api.crt")
        # Without a cache for Secrets, their lists and watches go straight to the members.
        self._run("kube-apiserver", *self._flags_of_guide(), f"--etcd-compaction-interval={COMPACTION_SECONDS}s",
                  "--watch-cache-sizes=secrets#0", f"--bind-address={API_HOST}", f"--advertise-address={API_HOST}",
                  f"--secure-port={API_PORT}", "--tls-cert-file=api.crt", "--tls-private-key-file=accounts.key",
                  "--token-auth-file=tokens", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/24",
                  "--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=accounts.key",
                  "--service-account-signing-key-file=accounts.key")
        until(self.is_ready, SECONDS, "the API server is ready")
        common = "--kubeconfig=kubeconfig", "--secure-port=0", *LONG_LEASE
        self._run("kube-controller-manager", *common, "--service-account-private-key-file=accounts.key",
                  f"--flex-volume-plugin-dir={self.folder}/plugins", "--node-monitor-grace-period=2h")
        self._run("kube-scheduler", *common)

    def is_ready(self):
        with contextlib.suppress(ConnectionRefusedError):
            return self.send("GET", "/readyz")[0] == 200
        return False

    @contextlib.contextmanager
    def request(self, method, path, body=None):
        for name, process in self.programs.items():
            expect(process.poll() is None, f"{name} has exited with status {process.returncode}")
        connection = http.client.HTTPSConnection(API_HOST, API_PORT, timeout=scaled(SECONDS), context=self.trust)
        with contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body),
                               {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"})
            yield connection.getresponse()

    def send(self, method, path, body=None):
        """The status and the body of the response."""
        with self.request(method, path, body) as response:
            return response.status, response.read().decode()

    def ask(self, method, path, body=None):
        status, text = self.send(method, path, body)
        expect(status < 300, f"{method} {path}: {status} {text}")
        return json.loads(text)
