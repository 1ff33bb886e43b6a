"""Clusters of `node serve` on the loopback interface."""
import json
import pathlib
import socket
import subprocess
import tempfile
import time


def free_ports(count):
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [one.getsockname()[1] for one in sockets]
    for one in sockets:
        one.close()
    return ports


class Cluster:
    """Its nodes have accepted a write when the constructor returns. They end with the `with` statement."""

    def __init__(self, size, *flags, ask=None, relay=None, env=None):
        """`relay` returns the port at which the others reach a node that listens for them at the given one."""
        self.dir = tempfile.TemporaryDirectory(prefix="tidemark-")
        ports = free_ports(2 * size)  # at once, or the system may name one twice
        self.ports, peers = ports[:size], ports[size:]
        cluster = ",".join(f"n{i + 1}=127.0.0.1:{relay(port) if relay else port}" for i, port in enumerate(peers))
        self.log = open(f"{self.dir.name}/log", "w+", encoding="utf-8")
        self.commands = [
            ["node/node", "serve", "--id", f"n{i + 1}", "--cluster", cluster, "--bootstrap",
             "--client-listen", f"127.0.0.1:{self.ports[i]}", "--peer-listen", f"127.0.0.1:{peers[i]}",
             "--data-dir", f"{self.dir.name}/data", *flags]
            for i in range(size)]
        self.env = env
        self.processes = [self.start(i) for i in range(size)]
        self.ask = ask or self.ask_plainly
        self.until("write_ok", type="write", key="first", value=1)

    def start(self, number: int) -> subprocess.Popen:
        return subprocess.Popen(self.commands[number], stderr=self.log, env=self.env)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait()
        self.log.close()
        self.dir.cleanup()

    @staticmethod
    def ask_plainly(port, body):
        with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
            connection.sendall(json.dumps({"body": {"msg_id": 1, **body}}).encode() + b"\n")
            with connection.makefile() as answers:
                return json.loads(answers.readline())["body"]

    def until(self, kind, **body):
        """Asks the first node until the answer is of this kind, and returns that."""
        answer = None
        for _ in range(300):
            try:
                answer = self.ask(self.ports[0], body)
                if answer["type"] == kind:
                    return answer
            except OSError as error:
                answer = error
            time.sleep(0.1)
        raise SystemExit(f"no {kind} but {answer}: {pathlib.Path(self.log.name).read_text(encoding='utf-8')}")

    def followers(self):
        status = [self.ask(port, {"type": "status"}) for port in self.ports]
        return [port for port, one in zip(self.ports, status) if one["role"] == "follower"]


def load(ports, connections, seconds, **body):
    """Runs the program `load` and returns what it prints."""
    line = json.dumps({"body": {"msg_id": 1, **body}})
    output = subprocess.run(
        ["bench/cluster/load", f"--ports={','.join(map(str, ports))}", f"--connections={connections}",
         f"--seconds={seconds}", line], stdout=subprocess.PIPE, check=True, text=True).stdout
    return json.loads(output.splitlines()[-1])
