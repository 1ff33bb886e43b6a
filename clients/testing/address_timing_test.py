"""Crosses the faults of addresses with timeouts and numbers of endpoints, for Python and JavaScript.

The packages run on a simulated network with a virtual clock. Each program gets a JSON list of cells, makes each cell's
reads with a new client, and prints after how many seconds the last read succeeded, or Infinity. It fails if an
address has more unanswered reads than the client has connections.
"""

import itertools
import json
import math
import pathlib
import subprocess
import sys
import unittest

from languages import runnable

HERE = pathlib.Path(__file__).absolute().parent
PROGRAMS = runnable({"python": [sys.executable, HERE / "simulated_network.py"],
                     "javascript": ["node", HERE / "simulated_network.js"]})
TIMEOUTS = 0.5, 1, 1.3, 1.5, 2, 2.4, 3, 5, 10, 30
NEVER = 1e6


def behaviour(connect=0.001, refuses=False, answer=0.001, reply="HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n1"):
    """An address takes so many seconds to connect and to answer. An empty reply closes the connection."""
    return {"connect": connect, "refuses": refuses, "answer": answer, "reply": reply, "until": NEVER}


FAULTS = {"refuses": behaviour(refuses=True), "drops": behaviour(connect=NEVER), "closes": behaviour(reply=""),
          "is_busy": behaviour(reply="HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n"),
          "hangs": behaviour(answer=NEVER)}


def cell(timeout, machines, has_one_name=False, route="ordered"):
    """A machine has an IPv6 address, and perhaps an IPv4 address. Each is a list of its successive behaviours."""
    names, addresses = {}, {}
    for number, machine in enumerate(machines, 1):
        own = dict(zip((f"2001:db8::{number}", f"192.0.2.{number}"), machine))
        names.setdefault("kv.test" if has_one_name else f"n{number}.test", []).extend(own)
        addresses |= own
    return {"timeout": timeout, "route": route, "connections": 64, "reads": 1, "names": names, "addresses": addresses}


def seconds_of(program, cells):
    lines = subprocess.check_output(program, input=json.dumps(list(cells.values())), text=True).split()
    return dict(zip(cells, map(float, lines), strict=True))


class AddressTiming(unittest.TestCase):
    def assert_served(self, cells, languages=PROGRAMS, limits=(1, 2, 64)):
        cells = {(name, limit): one | {"connections": limit} for name, one in cells.items() for limit in limits}
        for language in PROGRAMS.keys() & languages:
            took = seconds_of(PROGRAMS[language], cells)
            with self.subTest(language):
                self.assertEqual([name for name in cells if took[name] == math.inf], [])

    def test_a_slow_node_serves_a_call_after_one_or_two_failed_machines(self):
        self.assert_served({
            (timeout, count, ipv6, ipv4): cell(
                timeout, [[[FAULTS[ipv6]], [FAULTS[ipv4]]]] * count + [[[behaviour(answer=0.3 * timeout)]]])
            for timeout, count, ipv6, ipv4 in itertools.product(TIMEOUTS, (1, 2), FAULTS, FAULTS)})

    def test_a_second_ip_family_does_not_prolong_the_wait_for_machines_that_are_off(self):
        cases = list(itertools.product(TIMEOUTS, (1, 2, 3), (False, True), ("ordered", "nearest")))
        cells = {(families, timeout, count, *rest):
                 cell(timeout, [[[FAULTS["drops"]]] * families] * count + [[[behaviour()]] * families], *rest)
                 for families in (1, 2) for timeout, count, *rest in cases}
        for language, program in PROGRAMS.items():
            took = seconds_of(program, cells)
            with self.subTest(language):
                self.assertEqual([case for case in cases if not took[(2, *case)] < took[(1, *case)] + 0.02], [])

    def test_a_slow_node_serves_a_call_over_ipv4_if_the_network_drops_ipv6(self):
        self.assert_served({
            (timeout, count, has_one_name): cell(
                timeout, [[[FAULTS["drops"]], [behaviour(answer=0.3 * timeout)]]] * count, has_one_name)
            for timeout, count, has_one_name in itertools.product(TIMEOUTS, (1, 3, 5), (False, True))})

    def test_a_far_address_serves_a_call_whatever_the_other_family_does(self):
        self.assert_served({
            (timeout, fault, order): cell(
                timeout, [[[behaviour(connect=timeout / 10, answer=timeout / 10)], [FAULTS[fault]]][::order]])
            for timeout, fault, order in itertools.product(TIMEOUTS, FAULTS, (1, -1))})

    def test_a_call_succeeds_if_an_address_works_for_the_last_three_of_its_ten_seconds(self):
        self.assert_served({
            (passing, lasting, order): cell(
                10, [[[FAULTS[passing] | {"until": 7}, behaviour()], [FAULTS[lasting]]][::order]])
            for passing, lasting, order in itertools.product(FAULTS, FAULTS, (1, -1))},
            limits=[64])  # a hanging request would keep the only connection for half of the timeout

    def test_an_address_that_recovers_late_serves_a_call_although_the_next_machine_is_off(self):
        self.assert_served({
            (timeout, passing, order): cell(
                timeout, [[[FAULTS[passing] | {"until": 0.7 * timeout}, behaviour()], [FAULTS["hangs"]]][::order],
                          [[FAULTS["drops"]]] * 2])
            for timeout, passing, order in itertools.product(TIMEOUTS, ("refuses", "drops", "hangs"), (1, -1))},
            limits=[64])

    def test_the_pauses_after_a_busy_address_leave_time_for_the_last_round(self):
        self.assert_served({
            (timeout, passing, order): cell(
                timeout, [[[FAULTS[passing] | {"until": 0.7 * timeout}, behaviour()], [FAULTS[lasting]]][::order]])
            for timeout, (passing, lasting), order
            in itertools.product(TIMEOUTS, itertools.permutations(("drops", "is_busy")), (1, -1))}, limits=(1, 64))

    def test_javascript_does_not_wait_for_each_stopped_node_if_the_network_drops_ipv6(self):
        self.assert_served({
            (timeout, fault): cell(
                timeout, [[[FAULTS["drops"]], [FAULTS[fault]]]] * 4 + [[[behaviour(answer=0.3 * timeout)]]])
            for timeout, fault in itertools.product(TIMEOUTS, ("refuses", "closes"))}, ["javascript"])

    def test_the_first_endpoint_keeps_its_priority_although_a_packet_is_lost_and_its_ipv4_refuses(self):
        cells = {"lost": cell(10, [[[behaviour(connect=1)], [FAULTS["refuses"]]], [[behaviour()]]])}
        for language, program in PROGRAMS.items():
            with self.subTest(language):
                self.assertAlmostEqual(seconds_of(program, cells)["lost"], 1, delta=0.01)

    def test_a_far_machine_serves_a_call_before_or_after_a_failed_one(self):
        self.assert_served({
            (timeout, fault, families, order): cell(
                timeout, [[[behaviour(connect=0.3 * timeout, answer=0.3 * timeout)]] * families,
                          [[FAULTS[fault]]] * families][::order])
            for timeout, fault, families, order in itertools.product(TIMEOUTS, FAULTS, (1, 2), (1, -1))})

    def test_a_client_with_one_connection_leaves_a_machine_that_is_off_for_a_slow_one(self):
        cells = {reads: cell(10, [[[FAULTS["drops"]]], [[behaviour(answer=4)]]]) | {"connections": 1, "reads": reads}
                 for reads in (1, 2)}
        for language, program in PROGRAMS.items():
            took = seconds_of(program, cells)
            with self.subTest(language):
                self.assertAlmostEqual(took[2] - took[1], 4, delta=0.01)


if __name__ == "__main__":
    unittest.main()
