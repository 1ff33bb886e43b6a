"""One table of faults for the three libraries, at a name with an IPv6 and an IPv4 address.

A call must succeed if a near address works for the last three seconds of the default timeout, or if a sole working
address has a round trip of a second. Each cell of the table has a port and a client of its own, and the cells overlap.

    address_faults_test.py [SLOWDOWN]

All times are multiplied by SLOWDOWN, which is 3 unless it is given, so that a busy machine has enough slack. The test
runs in its own namespaces, with only a loopback interface, a private /etc/hosts and a private packet filter.

C++ gets a slower clock, but Python and JavaScript get only a longer timeout. address_timing_test.py checks their
times on a virtual clock, and also varies the timeout and the number of endpoints.
"""

import asyncio
import contextlib
import dataclasses
import itertools
import json
import os
import re
import resource
import subprocess
import sys
import time
import unittest

from languages import runnable
from loopback import TIMEOUT, Stack, in_background, start_cluster, wait_for
from rig import namespaces
from rig.child_clock import ChildClock

NAME, IPV6, IPV4 = "kv.test", "::1", "127.0.0.1"
SLOWDOWN = int(next(filter(str.isdigit, sys.argv[1:]), 3))
# An address that "hangs" answers when it has recovered. One that "forgets" answers only on later connections.
FAULTS = "refuses", "drops", "closes", "is_busy", "hangs", "forgets"
DEFAULT_TIMEOUTS = {"python": 10, "javascript": 10, "c++": 12}
STAGGER_SECONDS = 0.08  # between a library's cells, so that their calls do not all need the processor at once

# Each program gets the slowdown, and then an endpoint and "warm" or "cold" for each cell. A warm client increments its
# counter before the faults begin. Each line of input lets the next client increment. Then all results are printed.
PYTHON = """
import concurrent.futures, sys, tidemark
slowdown, *cells = sys.argv[1:]
clients = {endpoint: tidemark.Client(endpoint, timeout=10 * int(slowdown)) for endpoint in cells[::2]}
def increment(endpoint):
    try:
        return clients[endpoint].increment(endpoint)
    except tidemark.Error as error:
        return error
for endpoint, state in zip(cells[::2], cells[1::2]):
    if state == "warm":
        increment(endpoint)
print("ready", flush=True)
pool = concurrent.futures.ThreadPoolExecutor(len(clients))
for result in [pool.submit(increment, endpoint) for endpoint, _ in zip(clients, sys.stdin)]:
    print(result.result())
"""
JAVASCRIPT = """
const [{ Client }, [slowdown, ...words]] = [require("./clients/js"), process.argv.slice(1)];
const cells = words.flatMap((key, i) =>
  (i % 2 ? [] : [{ key, state: words[i + 1], db: new Client(key, { timeoutMs: 10_000 * slowdown }) }]));
const increment = ({ db, key }) => db.increment(key, 1).catch(String);
(async () => {
  for (const cell of cells) if (cell.state === "warm") await increment(cell);
  console.log("ready");
  const results = [];
  for await (const _ of require("node:readline").createInterface({ input: process.stdin })) {
    results.push(increment(cells[results.length]));
  }
  console.log((await Promise.all(results)).join("\\n"));
})();
"""
PROGRAMS = {"python": [sys.executable, "-c", PYTHON], "javascript": ["node", "-e", JAVASCRIPT],
            "c++": [os.environ.get("ADDRESS_USER", "client/testing/address_user")]}

# A far address loses the first SYN of each connection, which the kernel repeats after a second.
FILTER = """
table inet faults {
  set refuses_ipv4 { type inet_service; flags timeout; }
  set refuses_ipv6 { type inet_service; flags timeout; }
  set drops_ipv4 { type inet_service; flags timeout; }
  set drops_ipv6 { type inet_service; flags timeout; }
  set is_far_ipv4 { type inet_service; flags timeout; }
  set is_far_ipv6 { type inet_service; flags timeout; }
  set seen { type inet_service . inet_service; flags dynamic; }
  chain far {
    tcp sport . tcp dport @seen accept
    tcp flags & (syn | ack) == syn add @seen { tcp sport . tcp dport } drop
  }
  chain input {
    type filter hook input priority 0;
""" + "".join(f"""
    meta nfproto {family} tcp dport @refuses_{family} reject with tcp reset
    meta nfproto {family} tcp dport @drops_{family} drop
    meta nfproto {family} tcp dport @is_far_{family} jump far
""" for family in ("ipv4", "ipv6")) + "  }\n}\n"


@dataclasses.dataclass
class Cell:
    language: str
    state: str
    working: str  # the address that works, at least in the end
    passing: str | None  # its fault
    lasting: str  # the other address's fault
    port: int = 0
    begins: float = 0  # the call, in seconds after the faults

    def fault_of(self, host):
        """Returns the address's fault, and after how many seconds the fault ends."""
        if host != self.working:
            return self.lasting, 2 * TIMEOUT
        if self.passing == "is_far":
            return self.passing, 2 * TIMEOUT
        return self.passing, self.begins + SLOWDOWN * (DEFAULT_TIMEOUTS[self.language] - 3)


def cells_of(language):
    starts = ("warm", IPV6), ("warm", IPV4), ("cold", IPV4)
    for passing, lasting in itertools.product((None, *FAULTS, "is_far"), FAULTS[:-1]):
        # C++ has one connection to each address, and waits for that connection's answer.
        if (language, passing) != ("c++", "forgets"):
            for state, working in (("cold", IPV6), ("cold", IPV4)) if passing == "is_far" else starts:
                yield Cell(language, state, working, passing, lasting)


def busy_answer(request):
    if request.startswith(b"{"):
        return b"".join(b'{"body": {"type": "error", "in_reply_to": %s, "code": 11, "text": "busy"}}\n' % number
                        for number in re.findall(rb'"msg_id": ?(\d+)', request))
    body = json.dumps({"status": 503, "detail": "busy", "effect": "none", "code": 11}).encode()
    head = f"HTTP/1.1 503 Busy\r\nContent-Type: application/problem+json\r\nContent-Length: {len(body)}\r\n\r\n"
    return head.encode() + body


class Addresses:
    """The proxies of all cells, in front of one node."""

    def __init__(self, node, cells):
        self._node, self._cells, self._began_at, self._loop = node, cells, None, asyncio.new_event_loop()
        self._connections = set()
        for cell, host in itertools.product(cells, (IPV6, IPV4)):
            self._loop.run_until_complete(asyncio.start_server(
                lambda *ends, cell=cell, host=host: self._serve(cell, host, *ends), host, cell.port))
        in_background(self._loop.run_forever)

    def begin_faults(self):
        rules = FILTER
        for cell, (host, family) in itertools.product(self._cells, ((IPV6, "ipv6"), (IPV4, "ipv4"))):
            fault, seconds = cell.fault_of(host)
            if fault in ("refuses", "drops", "is_far"):
                element = f"{cell.port} timeout {round(seconds * 1000)}ms"
                rules += f"add element inet faults {fault}_{family} {{ {element} }}\n"
        subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)
        self._began_at = time.monotonic()

    def wait_until(self, seconds):
        time.sleep(max(self._began_at + seconds - time.monotonic(), 0))

    async def _serve(self, cell, host, requests, client):
        self._connections.add(asyncio.current_task())  # the loop has only a weak reference
        (fault, seconds), node = cell.fault_of(host), None
        with contextlib.suppress(OSError), contextlib.ExitStack() as ends:
            ends.callback(client.close)
            while request := await requests.read(1 << 16):
                left = self._began_at + seconds - time.monotonic() if self._began_at else 0
                match fault if left > 0 else None:
                    case "closes":
                        break
                    case "is_busy":
                        client.write(busy_answer(request))
                        continue
                    case "forgets":
                        await requests.read()
                        break
                    case "hangs":
                        await asyncio.sleep(left)
                    case "is_far":
                        await asyncio.sleep(SLOWDOWN)
                if not node:
                    port = self._node.client_port if cell.language == "c++" else self._node.http_port
                    replies, node = await asyncio.open_connection(IPV4, port)
                    ends.callback(node.close)
                    ends.callback(asyncio.create_task(self._pass_on(replies, client)).cancel)
                node.write(request)

    @staticmethod
    async def _pass_on(replies, client):
        with contextlib.suppress(OSError):
            while reply := await replies.read(1 << 16):
                client.write(reply)


class AddressFaults(unittest.TestCase):
    def test_a_call_succeeds_if_one_address_works_in_time(self):
        stack = self.enterContext(Stack())
        (stack.dir / "hosts").write_text(f"{IPV6} {NAME}\n{IPV4} {NAME}\n")
        subprocess.run(["mount", "--bind", stack.dir / "hosts", "/etc/hosts"], check=True)
        [node] = start_cluster(stack, 1, "--in-memory", "--http-hosts", NAME)
        wait_for(lambda: node.ask(type="write", key="ready", value=1)["type"] == "write_ok", "a leader")
        cells = {language: list(cells_of(language)) for language in runnable(PROGRAMS)}
        for own in cells.values():
            for place, cell in enumerate(own):
                cell.begins = place * STAGGER_SECONDS
        all_cells = sorted(itertools.chain(*cells.values()), key=lambda cell: cell.begins)
        for port, cell in enumerate(all_cells, 10_000):
            cell.port = port
        addresses, users = Addresses(node, all_cells), {}
        for language, own in cells.items():
            words = [word for cell in own for word in (f"{NAME}:{cell.port}", cell.state)]
            users[language] = stack.enter_context(subprocess.Popen(
                [*PROGRAMS[language], str(SLOWDOWN), *words], env=ChildClock(stack.dir, SLOWDOWN).env, text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            stack.callback(users[language].kill)
        for user in users.values():
            self.assertEqual(user.stdout.readline(), "ready\n")
        addresses.begin_faults()
        for cell in all_cells:
            addresses.wait_until(cell.begins)
            print(file=users[cell.language].stdin, flush=True)
        for user in users.values():
            user.stdin.close()
        results = [(cell, users[cell.language].stdout.readline().strip()) for cell in all_cells]
        wrong = [f"{cell}: {result}" for cell, result in results if result != ("2" if cell.state == "warm" else "1")]
        if wrong:
            self.fail("\n".join(["", *wrong]))


def main():
    namespaces.enter("--mount", *namespaces.PROCESSES, programs=["ip", "nft"])
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    return unittest.main(argv=sys.argv[:1])


if __name__ == "__main__":
    main()
