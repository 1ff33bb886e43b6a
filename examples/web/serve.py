"""Starts three nodes, two web workers and haproxy, and runs until Ctrl-C."""

import argparse
import pathlib
import secrets
import signal
import sys
import urllib.request

from stack import Cluster, Stack

HERE = pathlib.Path(__file__).absolute().parent
TIMEOUT = 120  # seconds


def start(stack: Stack, node: str, port: int = 0) -> tuple[Cluster, str]:
    """Returns the cluster and the address of the page."""
    port = stack.port(port)  # first, because it may be in use
    # A learner never leads, so it stays the one that is behind.
    cluster = Cluster(stack, node, delay=0.33, flags=["--learners", "n3"])
    cluster.settle()
    n1, n2, n3 = cluster.endpoints
    workers, secret = [stack.port(), stack.port()], secrets.token_hex()
    for name, worker, endpoints in zip("12", workers, [f"{n1},{n2}", f"{n3},{n1},{n2}"]):
        stack.start([sys.executable, "-B", HERE / "app.py", f"worker {name}", worker, endpoints], worker,
                    env={"SECRET": secret, "PYTHONPATH": str(HERE.parents[1] / "clients/python")})
    # Otherwise n3 would catch up for the first read, to learn how stale it is.
    first = urllib.request.Request(f"http://{n3}/v1/keys?max_wait_ms=10000", headers={"Tidemark-Session": "new"})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(first, timeout=TIMEOUT).close()
    return cluster, f"http://127.0.0.1:{stack.haproxy(workers, port, posts_to_first=True)}/"


def main() -> None:
    parser = argparse.ArgumentParser(prog="examples/web/run", description=__doc__)
    parser.add_argument("--node", required=True, help="the node's program, if it is not to be built")
    parser.add_argument("--port", type=int, default=7480, help="of the page (7480); 0 takes any free one")
    options = parser.parse_args()
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: sys.exit(0))
    try:
        with Stack() as stack:
            _, address = start(stack, options.node, options.port)
            print(f"Open {address} and save a name. Ctrl-C ends everything.", flush=True)
            signal.pause()
    except (OSError, OverflowError, RuntimeError) as error:
        sys.exit(f"examples/web/run: cannot start on port {options.port} (--port names another): {error}")


if __name__ == "__main__":
    main()
