#!/usr/bin/env python3
"""Makes mechanical slips in examples/ryw_nodes/right.py, and checks that `harness run` reports each faulty node.

    tests/harness/slips.py [--faults NAME,NAME...] [--only REGEX] [--jobs N] [--list] [-- OPTIONS OF harness run]

A slip leaves out a statement, fixes a condition, or changes an operator, a number or a name. Nobody chooses the slips,
so they show mistakes that the scenarios' authors did not think of. A small simulation, which shares no code with the
harness, names each node's fault:

    crash     an exception
    stale     a read misses its client's write
    silent    a read gets no reply, although no message is lost
    dropped   the same for another request
    twice     a request gets two replies
    untrue    a field of a read's reply contradicts what happened
    none      the simulation saw nothing. It kills no node, so the harness may know better

A node with one of the first three faults must not pass. For the next three, a warning is enough. The exit status is 1
if a faulty node is not reported. Run this script from the repository's root.
"""
import argparse
import ast
import concurrent.futures
import copy
import dataclasses
import heapq
import itertools
import json
import os
import random
import re
import subprocess
import sys
import tempfile
import types
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

Body = dict[str, Any]
RIGHT = Path("examples/ryw_nodes/right.py").absolute()
HARNESS = os.path.abspath(os.environ.get("HARNESS", "bazel-bin/harness/harness"))
MUST_NOT_PASS = ("crash", "stale", "silent", "dropped")
FAULTS = (*MUST_NOT_PASS, "twice", "untrue")  # the worst first
NODES = ("n1", "n2", "n3")
CLIENTS = ("c1", "c2", "c3")
REPLACED_BY_SIMULATION = ("__init__", "run", "send")
OTHER_OPERATORS: dict[type, list[type]] = {ast.GtE: [ast.Gt, ast.Eq], ast.LtE: [ast.Lt, ast.Eq], ast.Eq: [ast.NotEq],
                                           ast.Sub: [ast.Add], ast.Or: [ast.And]}


@dataclasses.dataclass
class Slip:
    place: str  # "LINE:COLUMN"
    change: str  # "FUNCTION: OLD -> NEW"
    program: str


def changed(node: ast.AST, **fields: Any) -> ast.AST:
    other = copy.copy(node)
    vars(other).update(fields)
    return other


def replacements(node: ast.AST) -> Iterator[ast.AST]:
    match node:
        case ast.Assign() | ast.AugAssign() | ast.Expr(value=ast.Call()):
            yield ast.Pass()
        case ast.If() | ast.IfExp():
            yield from (changed(node, test=ast.Constant(value)) for value in (True, False))
        case ast.Compare(ops=[comparison]):
            yield from (changed(node, ops=[other()]) for other in OTHER_OPERATORS.get(type(comparison), []))
        case ast.BinOp() | ast.BoolOp():
            yield from (changed(node, op=other()) for other in OTHER_OPERATORS.get(type(node.op), []))
        case ast.Name(id="min" | "max"):
            yield changed(node, id="min" if node.id == "max" else "max")
        case ast.Call(func=ast.Attribute(attr="get", value=mapping)):
            yield ast.Subscript(mapping, node.args[0], ast.Load())
        case ast.Call(func=ast.Attribute(attr="pop")):
            yield changed(node, func=changed(node.func, attr="get"))
        case ast.Name(id="index", ctx=ast.Load()) | ast.Attribute(attr="applied", ctx=ast.Load()):
            yield from (ast.BinOp(node, operator, ast.Constant(1)) for operator in (ast.Add(), ast.Sub()))
        case ast.Attribute(attr="name", ctx=ast.Load()):
            yield changed(node, attr="leader")


def slips() -> Iterator[Slip]:
    tree = ast.parse(RIGHT.read_text())
    for function in ast.walk(tree):
        if not isinstance(function, ast.FunctionDef) or function.name in REPLACED_BY_SIMULATION:
            continue
        for node in ast.walk(function):
            if not isinstance(node, (ast.stmt, ast.expr)):
                continue
            for other in replacements(node):
                old, new = (ast.unparse(one).splitlines()[0] for one in (node, other))
                yield Slip(f"{node.lineno}:{node.col_offset}", f"{function.name}: {old} -> {new}",
                           ast.unparse(copy.deepcopy(tree, {id(node): other})))


class Simulation:
    """Three clients write their own keys and read them anywhere. With an odd seed, n3 hears from n1 late."""

    def __init__(self, program: str, seed: int) -> None:
        self.now = 0.0
        scope: Body = {"__name__": "node"}
        exec(program, scope)  # noqa: S102
        scope["time"] = types.SimpleNamespace(monotonic=lambda: self.now)
        self.nodes: dict[str, Any] = {name: scope["Node"]() for name in NODES}
        self.random, self.lags = random.Random(seed), seed % 2 == 1
        self.order = itertools.count()
        self.events: list[tuple[float, int, str, str, Body]] = []  # time, order, source, destination, body
        self.requests: list[tuple[str, float, Body]] = []  # by msg_id: the node, the time and the body
        self.answered: set[int] = set()
        self.redirected: set[int] = set()
        self.written: dict[str, tuple[int, Any]] = dict.fromkeys(CLIENTS, (0, None))  # the last index and value
        self.requests_left = dict.fromkeys(CLIENTS, 12)
        self.faults: set[str] = set()

    def schedule(self, at: float, src: str, dest: str, body: Body) -> None:
        heapq.heappush(self.events, (at, next(self.order), src, dest, body))

    def post(self, src: str, dest: str, body: Body) -> None:
        if src in NODES and dest != src and body.get("type") == "ryw_read":
            self.redirected.add(body["msg_id"])
        delay = 0.25 if self.lags and (src, dest) == ("n1", "n3") else 0.001
        self.schedule(self.now + delay, src, dest, json.loads(json.dumps(body)))

    def ask(self, client: str, node: str, **body: Any) -> None:
        self.post(client, node, {**body, "msg_id": len(self.requests)})
        self.requests.append((node, self.now, body))

    def ask_next(self, client: str) -> None:
        if self.requests_left[client] == 0:
            return
        self.requests_left[client] -= 1
        if self.random.random() < 0.4:
            self.ask(client, self.random.choice(NODES), type="write", key=client, value=len(self.requests))
        else:
            self.ask(client, self.random.choice(NODES), type="ryw_read", key=client,
                     last_write_index=self.written[client][0], prefer_follower=True)

    def is_true(self, reply: Body) -> bool:
        node, since, request = self.requests[reply["in_reply_to"]]
        redirected, need = reply["in_reply_to"] in self.redirected, request["last_write_index"]
        return (reply["served_by"] == ("n1" if redirected else node) and (redirected or "reason" not in reply)
                and reply.get("follower_applied_index", need) >= need
                and reply.get("waited_ms", 0) <= (self.now - since) * 1000 + 1)

    def receive(self, client: str, reply: Body) -> None:
        if "in_reply_to" not in reply:
            return
        if reply["in_reply_to"] in self.answered:
            self.faults.add("twice")
            return
        self.answered.add(reply["in_reply_to"])
        request = self.requests[reply["in_reply_to"]][2]
        if request["type"] == "write":
            self.written[client] = reply["commit_index"], request["value"]
        elif request["type"] == "ryw_read" and reply["value"] != self.written[client][1]:
            self.faults.add("stale")
        elif request["type"] == "ryw_read" and not self.is_true(reply):
            self.faults.add("untrue")
        if client in CLIENTS:
            self.ask_next(client)

    def step(self) -> None:
        self.now, _, src, dest, body = heapq.heappop(self.events)
        if dest not in NODES:
            self.receive(dest, body)
            return
        if src != "timer":
            self.nodes[dest].handle(src, body)
        elif dest == "n1" and self.nodes[dest].log:
            self.nodes[dest].replicate()
        self.nodes[dest].look_at_reads()

    def run(self) -> set[str]:
        for name in NODES:
            self.nodes[name].send = lambda dest, body, src=name: self.post(src, dest, body)
            self.ask("c0", name, type="init", node_id=name, node_ids=NODES)
            for tick in range(1, 160):
                self.schedule(tick * 0.05, "timer", name, {})
        for client in CLIENTS:
            self.ask_next(client)
        try:
            for _ in range(6000):  # a slip can make a message go round for ever
                if self.events and len(self.answered) < len(self.requests):
                    self.step()
        except (ArithmeticError, AttributeError, LookupError, NameError, TypeError, ValueError):
            return {"crash"}
        return self.faults | {"silent" if request["type"] == "ryw_read" else "dropped"
                              for number, (_, _, request) in enumerate(self.requests) if number not in self.answered}


def fault_of(program: str) -> str:
    faults = {fault for seed in range(6) for fault in Simulation(program, seed).run()}
    return next((fault for fault in FAULTS if fault in faults), "none")


def run(program: str, flags: Iterable[str], harness: str = HARNESS) -> tuple[int, str]:
    """Returns the exit status and the first line of `harness run`."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "node.py").write_text(program)
        done = subprocess.run([harness, "run", "--bin", f"'{sys.executable}' -S '{folder}/node.py'", *flags], cwd=folder,
                              capture_output=True, text=True, check=False)
    return done.returncode, done.stdout.partition("\n")[0]


def is_reported(fault: str, status: int, verdict: str) -> bool:
    return status in (1, 3) or status == 0 and "warning" in verdict and fault not in MUST_NOT_PASS


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--faults", default=",".join(FAULTS), help="of the nodes that are run [all but none]")
    parser.add_argument("--only", default="", help="a regular expression for the slip's description")
    parser.add_argument("--jobs", type=int, default=1, help="nodes that are tested at a time")
    parser.add_argument("--list", action="store_true", help="only print the slips and their faults")
    parser.add_argument("flags", nargs="*")
    options = parser.parse_args()
    if fault_of(RIGHT.read_text()) != "none":
        sys.exit("the simulation finds a fault in the unchanged node")
    judged = [(slip, fault_of(slip.program)) for slip in slips() if re.search(options.only, f"{slip.place} {slip.change}")]
    chosen = [(slip, fault) for slip, fault in judged if fault in options.faults.split(",")]
    if not chosen:
        parser.error("no slip matches")
    if options.list:
        print(*(f"{fault:8}{slip.place} {slip.change}" for slip, fault in chosen), sep="\n")
        return
    missed = 0
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = pool.map(lambda one: run(one[0].program, options.flags), chosen)
        for (slip, fault), (status, verdict) in zip(chosen, results, strict=True):
            right = fault == "none" or is_reported(fault, status, verdict)
            missed += not right
            print(f"{'ok    ' if right else 'MISSED'}  {fault:8}{slip.place} {slip.change}\n        {verdict}", flush=True)
    print(f"{len(chosen)} nodes, {missed} missed")
    sys.exit(1 if missed else 0)


if __name__ == "__main__":
    main()
