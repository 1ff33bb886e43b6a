"""The clusters that the tests of both packages use."""

import os
import pathlib
import subprocess

from loopback import Node, local_name, start_cluster, wait_for
from stack import Cluster

NODE = os.environ["NODE_PROGRAM"]
TOOLS = pathlib.Path(__file__).absolute().parents[2] / "tools"


def start_three_nodes(stack):
    """n3 never leads. Long time-outs keep the term as it is on a busy machine."""
    cluster = Cluster(stack, NODE, flags=["--learners", "n3", "--election-timeout-ms", "1000", "2000"])
    cluster.settle()
    return cluster


def start_single_node(stack, backup=None):
    cluster = Cluster(stack, NODE, size=1, backup=backup)
    cluster.settle()
    return cluster


def start_lazy_replica(stack):
    """Returns the endpoint of a lazy replica that has its copy."""
    node, = start_cluster(stack, 1, "--in-memory")
    replica = Node(stack, "r1")
    replica.start_replica([node.client], "--lazy")
    wait_for(lambda: replica.ask(type="scan", session={}).get("served_by") == "r1", "the replica's copy")
    return replica.http


def start_secured_node(stack):
    """Returns the endpoint of a node with TLS, the file of its CA, and an access token."""
    certs, tokens = stack.dir / "certs", stack.dir / "tokens"
    subprocess.run([TOOLS / "certs", certs, "n1"], check=True, capture_output=True)
    token = subprocess.check_output([TOOLS / "token", tokens, "test", "write"], text=True)
    cluster = Cluster(stack, NODE, size=1, flags=[
        "--client-cert", certs / "n1-client.pem", "--client-key", certs / "n1-client.key", "--tokens", tokens])
    return f"{local_name()}:{cluster.ports[0]}", str(certs / "client-ca.pem"), token.strip()


def force_next_term(cluster):
    """Lets the other voter lead."""
    leader = cluster.settle()
    while cluster.settle() == leader:
        cluster.ask(leader, type="transfer_leader", to=f"n{2 - leader}")
