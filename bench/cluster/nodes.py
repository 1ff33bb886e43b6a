"""Clusters of `node serve` on the loopback interface."""
import contextlib
import json
import pathlib
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).absolute().parents[2] / "cluster"))
from loopback import Node, Stack, members


class Cluster:
    """Its nodes have accepted a write when the constructor returns. They end with the `with` statement."""

    def __init__(self, size):
        with contextlib.ExitStack() as on_failure:
            self.stack = on_failure.enter_context(Stack())
            self.nodes = [Node(self.stack, f"n{i + 1}", http=False) for i in range(size)]
            self.ports = [node.client_port for node in self.nodes]
            for node in self.nodes:
                node.start("--cluster", members(self.nodes), "--bootstrap", "--data-dir", self.stack.dir / "data")
            self.until("write_ok", type="write", key="first", value=1)
            on_failure.pop_all()

    def ask(self, port, body):
        return self.nodes[self.ports.index(port)].ask(**body)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self.stack:
            for node in self.nodes:  # one that is killed does not write the profile for tools/release
                node.process.terminate()
                node.process.wait()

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
        raise SystemExit(f"no {kind} but {answer}: {''.join(node.log() for node in self.nodes)}")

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
