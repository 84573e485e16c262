# SPDX-License-Identifier: Apache-2.0
"""One server, or a cluster of three, with users and roles. Each case begins with the same keys, users and roles."""

from pathlib import Path

from callers import ANYTHING, GOOD, Caller, Different, matches, shown
from lib.cluster import Ports
from lib.debian import grpc
from lib.etcd.client import EVERYTHING, Client
from lib.etcd.members import Members
from lib.etcd.wire import Channel, error_text
from lib.harness import Failure, until

SOURCE = Path(__file__).resolve().parents[2]
READY_SECONDS = 30
BCRYPT_COST = 4  # the minimum; with the usual one, a login takes 60 ms
SHOWN_LETTERS_MAX = 400


def grants(kind, *ranges):
    """Permissions of one kind. A range is a key, or a pair of start and end."""
    pairs = [(one, "") if isinstance(one, (str, bytes)) else one for one in ranges]
    return [{"permType": kind, "key": key, "range_end": end} for key, end in pairs]


class World:
    def __init__(self, kind, wire, certificates=None, **options):
        """kind: a class of servers.py. With certificates (a folder), the server also has an https port that wants one.
        The options are those of the daemon, with underscores."""
        self.wire, self.ports, self.certificates = wire, Ports(), certificates
        server = kind(self.ports, name="n1", bcrypt_cost=BCRYPT_COST, **options)
        self.name, self.servers, self.secure_port = server.name, {"n1": server}, None
        if certificates:
            self.secure_port = self.ports.take()
            server.options.update(
                listen_client_urls=f"{server.url},https://127.0.0.1:{self.secure_port}", client_cert_auth="true",
                cert_file=certificates / "server.crt", key_file=certificates / "server.key",
                trusted_ca_file=certificates / "ca.crt")
        self._channels, self._streams, self.steps, self.wrong = {}, [], [], []
        self.client, self.auth_base = None, 0
        self.root = self.u = None
        self.nobody = Caller(self, "nobody")

    # ---- servers ----

    def __enter__(self):
        self.begin()
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print(self.log_tail())
        self.end()

    def begin(self):
        self.servers["n1"].begin()
        self.servers["n1"].wait_ready()
        self.client = Client(self.servers["n1"], self.wire)
        self.root = self.u = None

    def end(self):
        self._disconnect()
        if self.client:
            self.client.close()
        for server in self.servers.values():
            server.end()

    def restart(self, **options):
        """Stops and starts the server, with changed options."""
        server = self.servers["n1"]
        self._disconnect()
        server.stop()
        server.options.update(options)
        server.start()
        until(self._serves, READY_SECONDS, f"{self.name} serves again")

    def _serves(self):
        """Without a key for its own tokens, etcd serves clients and says that it is not healthy."""
        try:
            status, text = self.nobody.http("GET", "/health")
        except OSError:
            return False
        return status == 200 or "user name is empty" in text

    def log_tail(self):
        return "\n".join(server.log_tail() for server in self.servers.values() if server.folder)

    def channel(self, member, certificate=None):
        if (member, certificate) not in self._channels:
            target, credentials = self.servers[member].target, None
            if certificate:
                target = f"127.0.0.1:{self.secure_port}"
                credentials = grpc.ssl_channel_credentials(*((self.certificates / name).read_bytes() for name in (
                    "ca.crt", f"{certificate}.key", f"{certificate}.crt")))
            self._channels[member, certificate] = Channel(self.wire, target, credentials)
        return self._channels[member, certificate]

    def _disconnect(self):
        self.finish()
        for channel in self._channels.values():
            channel.close()
        self._channels = {}

    # ---- users ----

    def tell(self, method, **fields):
        """Makes a call that must succeed, with all rights, and without a trace in the transcript."""
        return self.tell_as(self.root or self.nobody, method, **fields)

    def tell_as(self, caller, method, **fields):
        request = self.wire.make(self.wire.method(method).input_type, fields)
        try:
            return caller.channel.unary(method, request, caller.metadata)
        except grpc.RpcError as error:
            raise Failure(f"{caller.name}: {method} {fields}: {error_text(error)}") from error

    def log_in(self, name, password=None):
        """A caller with a new token. The password is the name, unless it is given."""
        token = self.tell_as(self.nobody, "Auth.Authenticate", name=name, password=password or name).token
        return Caller(self, name, [("token", token)])

    def add_user(self, name, *permissions):
        """A new user whose only role has these permissions."""
        self.tell("Auth.UserAdd", name=name, password=name)
        self.add_role(name, *permissions)
        self.tell("Auth.UserGrantRole", user=name, role=name)
        return self.log_in(name)

    def add_role(self, name, *permissions):
        self.tell("Auth.RoleAdd", name=name)
        for permission in permissions:
            self.tell("Auth.RoleGrantPermission", name=name, perm=permission)

    def certified(self, name):
        """A caller with a certificate, and without a token."""
        return Caller(self, f"certificate of {name}", certificate=name)

    # ---- a case ----

    def set_up(self):
        """The key `foo`; the user root with the role root; the user u, whose role r may read and write `foo`; users are
        enabled."""
        self.root = None
        if self.tell("Auth.AuthStatus").enabled:
            self.tell_as(self.log_in("root"), "Auth.AuthDisable")
        self._clear()
        for name in ("root", "u"):
            self.tell("Auth.UserAdd", name=name, password=name)
        self.tell("Auth.UserGrantRole", user="root", role="root")
        self.add_role("r", *grants("READWRITE", "foo"))
        self.tell("Auth.UserGrantRole", user="u", role="r")
        self.client.base = self.tell("KV.Put", key="foo").header.revision
        self.tell("Auth.AuthEnable")
        self.root, self.u = self.log_in("root"), self.log_in("u")
        self.auth_base = self.tell("Auth.AuthStatus").authRevision
        self.client.begin()
        self.steps, self.wrong = [], []

    def _clear(self):
        for lease in self.tell("Lease.LeaseLeases").leases:
            self.tell("Lease.LeaseRevoke", ID=lease.ID)
        self.tell("KV.DeleteRange", **EVERYTHING)
        for role in self.tell("Auth.RoleList").roles:
            self.tell("Auth.RoleDelete", role=role)
        for name in self.tell("Auth.UserList").users:
            self.tell("Auth.UserDelete", name=name)

    def keep(self, stream):
        """The stream ends with the case."""
        self._streams.append(stream)
        return stream

    def finish(self):
        for stream in self._streams:
            stream.cancel_call()
        self._streams = []

    # ---- answers ----

    def expect(self, condition, text):
        """Notes a fault. The case goes on."""
        if not condition:
            self.wrong.append(text[:SHOWN_LETTERS_MAX])

    def judge(self, label, expected, said, answer=None, is_compared=False):
        """said: GOOD, or a refusal with its full text."""
        wanted = getattr(expected, self.name) if isinstance(expected, Different) else expected
        if isinstance(wanted, dict):
            found = shown(answer) if answer is not None else {}
            is_right = said == GOOD and all((found.get(name) or None) == (value or None)
                                            for name, value in wanted.items())
            said_in_full = f"{said} {found}"
        else:
            is_right, said_in_full = said == GOOD if wanted == GOOD else matches(wanted, said), said
        self.expect(is_right, f"{label}: {said_in_full}, and expected is {wanted}")
        if isinstance(expected, Different):
            said = "different on purpose"
        elif is_right and said != GOOD and wanted != ANYTHING:
            said = wanted  # its text may have an end that does not matter
        elif is_compared and answer is not None:
            said = self._normal(shown(answer))
        self.steps.append((label, said))

    def _normal(self, fields):
        """Without values that differ between any two servers."""
        if "grantedTTL" not in fields and "TTL" in fields and fields.get("ID") not in self.client.names:
            self.client.names[fields["ID"]] = f"lease {len(self.client.names)}"
        if "authRevision" in fields:
            fields["authRevision"] -= self.auth_base
        if "token" in fields:
            fields["token"] = "a token"
        return self.client.normal(None, fields)


class Cluster(World):
    """Three members."""

    def __init__(self, kind, wire, **options):
        super().__init__(kind, wire)
        self.members = Members(
            lambda ports, **more: kind(ports, bcrypt_cost=BCRYPT_COST, **more, **options), wire)
        self.servers = self.members.servers

    def begin(self):
        self.members.begin()
        self.client, self.root, self.u = self.members.n1, None, None

    def log_in(self, name, password=None):
        """A member of etcd refuses a new token until it has applied the login, because it waits only for the entry
        before it (https://github.com/etcd-io/etcd/issues/18437). A linearizable read makes each member catch up, even
        though the read is refused. etcfs must accept the token at once, so it gets no such help."""
        caller = super().log_in(name, password)
        if self.name == "etcd":
            for member, server in self.servers.items():
                if server.process is not None and server.process.poll() is None:
                    self.nobody.at(member).says("KV.Range", key="foo")
        return caller

    def end(self):
        self._disconnect()
        self.members.end()
