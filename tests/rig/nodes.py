"""Nodes and read replicas on the loopback interface, with the requests that many tests send."""

import re
import ssl
import subprocess
from typing import Any

import loopback
from loopback import wait_for

from rig.programs import new_token
from rig.web import Server


class Node(loopback.Node):
    """A node or a replica. Its methods show the access token `token`, if that is set. `web` sends any HTTP request."""

    def __init__(self, stack: loopback.Stack, name: str, **options: Any) -> None:
        super().__init__(stack, name, **options)
        self.web = HttpPort(self)
        self.token: str | None = None

    def authorization(self) -> dict[str, str]:
        return {"Authorization": f"Bearer {self.token}"} if self.token else {}

    def ask(self, **body: Any) -> dict[str, Any]:
        return self.ask_in_turn([{"type": "auth", "token": self.token}, body] if self.token else [body])

    def write(self, key: Any, value: Any, **more: Any) -> dict[str, Any]:
        """Returns the session token."""
        reply = self.ask(type="write", key=key, value=value, session={}, **more)
        assert reply["type"] == "write_ok", reply
        return reply["session"]

    def read(self, key: Any, session: dict[str, Any], **more: Any) -> tuple[Any, str]:
        """Waits for the copy, unless the read has to be forwarded. Returns the value and who has served it."""
        reply = self.ask(type="ryw_read", key=key, session=session, accept_restored=True, **{"if_behind": "wait", **more})
        assert "served_by" in reply, reply
        return reply.get("value"), reply["served_by"]

    def metrics(self) -> dict[str, float]:
        """By name and labels, without `tidemark_`."""
        text = self.web.get("/metrics", self.authorization()).body.decode()
        return {name: float(value) for name, value in re.findall(r"^tidemark_(.*) (\S+)$", text, re.MULTILINE)}

    def is_ready(self) -> bool:
        return self.web.get("/readyz").status == 200

    def why_not_ready(self) -> str:
        return self.web.get("/readyz").json.get("detail", "")

    def follows(self, address: str) -> bool:
        return f'replica_upstream{{upstream="{address}"}}' in self.metrics()


def decided(node: loopback.Node, /, **body: Any) -> dict[str, Any]:
    """Repeats a request until it succeeds or fails with a permanent error."""
    try:
        return wait_for(lambda: (reply := node.ask(**body)).get("code") not in (11, 13) and reply, body["type"])
    except OSError as error:
        raise AssertionError(f"{node.name} does not serve: {node.log()[-1000:]}") from error


class HttpPort(Server):
    def __init__(self, started: Node):
        super().__init__(started.http_port, started.host)
        self.started = started

    @property
    def process(self) -> subprocess.Popen[bytes]:
        return self.started.process


class Cluster(loopback.Stack):
    """For tests of HTTP. With `secure`, it has TLS, `tokens` by role, and certificates in `dir`/certs."""

    def __init__(self, size: int, *flags: str, secure: bool = False):
        super().__init__()
        self.nodes: list[HttpPort] = []
        self.tokens: dict[str, dict[str, str]] = {}
        try:
            self.serve([f"n{i + 1}" for i in range(size)], list(flags), secure)
        except BaseException:
            self.close()
            raise

    def add_token(self, name: str, access: str) -> None:
        """Also writes the token to `dir`/NAME.token."""
        token = new_token(self.dir / "tokens", name, access)
        file = self.dir / f"{name}.token"
        file.touch(0o600)
        file.write_text(token + "\n")
        self.tokens[name] = {"Authorization": "Bearer " + token}

    def serve(self, names: list[str], flags: list[str], secure: bool) -> None:
        members = [Node(self, name) for name in names]
        if secure:
            subprocess.run(["tools/certs", self.dir / "certs", *names], check=True, capture_output=True)
            for role in "read", "write", "admin":
                self.add_token(role, role)
        for member in members:
            command = ["--cluster", loopback.members(members), "--bootstrap", "--in-memory", *flags]
            if len(names) > 1:  # a busy machine is not to change the leader
                command += ["--election-timeout-ms", "2000", "4000", "--request-timeout-ms", "60000"]
            if secure:
                command += self.security_flags(member.name)
            member.start(*command)
            self.nodes.append(member.web)
        for node in self.nodes:
            node.tls = self.tls() if secure else None
            # The connection that has probed the port may still count against --max-connections.
            wait_for(node.load_description)
        wait_for(lambda: all(node.get("/v1/keys/none", self.tokens.get("read")).status == 404 for node in self.nodes))

    def security_flags(self, name: str) -> list[str]:
        certs = f"{self.dir}/certs"
        return ["--client-cert", f"{certs}/{name}-client.pem", "--client-key", f"{certs}/{name}-client.key",
                "--client-ca", f"{certs}/client-ca.pem", "--tokens", f"{self.dir}/tokens"]

    def replica(self, *flags: object, token: str | None = None) -> HttpPort:
        """Starts a read replica, which may have no copy yet. That of a secure cluster needs the id of its `token`."""
        started = Node(self, "replica")
        upstreams = ",".join(node.started.client for node in self.nodes)
        command = [loopback.NODE, "replica", "--from", upstreams, "--client-listen", started.client,
                   "--http-listen", started.http, *flags]
        if token:
            command += [*self.security_flags("n1"), "--ca", self.dir / "certs/client-ca.pem",
                        "--token-file", self.dir / f"{token}.token"]
        started.process = self.start(command, started.http_port)
        replica = started.web
        replica.tls = self.nodes[0].tls
        wait_for(replica.load_description)
        return replica

    def tls(self, role: str | None = None) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.dir / "certs/client-ca.pem")
        if role:
            context.load_cert_chain(self.dir / f"certs/{role}.pem", self.dir / f"certs/{role}.key")
        return context

    def with_role(self, role: str) -> list[HttpPort]:
        return [node for node in self.nodes if node.get("/v1/status", self.tokens.get("read")).json["role"] == role]
