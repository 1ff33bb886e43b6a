"""Tests host names with several addresses, endpoints that belong to another cluster, and replacing the CA file."""

import concurrent.futures
import contextlib
import itertools
import shutil
import socket
import ssl
import subprocess
import threading
import time
import unittest
from unittest import mock

import nodes
import tidemark
from loopback import wait_for
from support import (
    CUT,
    STACK,
    Case,
    Proxy,
    fake_clock,
    non_node_response,
    other_cluster,
    problem,
    virtual_time,
)
from tidemark._steps import FutureWait
from tidemark._tries import Tries

NAME = "localhost:1"  # nodes accept "localhost" in the Host header


def calls(proxy):
    return sum(one.path != "/readyz" for one in proxy.seen)


def over_ipv6(proxy):
    """Returns the proxy's address as the IPv6 result of a lookup."""
    return socket.AF_INET6, 0, 0, "", ("::ffff:127.0.0.1", proxy.server_port, 0, 0)


def refusing_ipv6():
    """Returns an IPv6 result at which nobody listens. At ::1 the port is not reserved, and Bazel may listen there."""
    return socket.AF_INET6, 0, 0, "", ("::ffff:127.0.0.1", STACK.port(), 0, 0)


def naming(cluster):
    """Returns a proxy handler that answers probes as a ready node of `cluster`, and forwards other requests."""
    ready = 200, {"Tidemark-Cluster": cluster * 8, "Tidemark-Leader": "n1"}, b"{}"
    return lambda request: ready if request.path == "/readyz" else request.forward()


class Names(Case):
    def setUp(self):
        super().setUp()
        self.skipped, self.lookups, self.found, real = 0, 0, [], socket.getaddrinfo
        self.enterContext(fake_clock(lambda: time.monotonic() + self.skipped))

        def look_up(host, *given, **named):
            if host != "localhost" or named.get("flags"):
                return real(host, *given, **named)
            self.lookups += 1
            if not self.found:
                raise socket.gaierror("no such name")
            return [one if isinstance(one, tuple) else (socket.AF_INET, 0, 0, "", one.server_address)
                    for one in self.found]

        self.enterContext(mock.patch("socket.getaddrinfo", look_up))

    def hanging(self):
        """Starts virtual time. Returns a proxy handler that never answers, and makes the client's try overdue."""
        make_overdue, never = self.enterContext(virtual_time()), self.gate()
        return lambda _: make_overdue() or (never.wait() and CUT)

    def reads_until(self, db, condition, step=0.5):
        def read():
            self.skipped += step
            db.get(self.key)
            return condition()

        wait_for(read)

    def test_the_nearest_route_finds_the_ready_address_among_those_of_a_dns_name(self):
        self.found = unready, ready = self.proxy(), self.proxy()
        unready.meddle = lambda request: problem(503, 11) if request.path == "/readyz" else request.forward()
        db = self.client(NAME, route="nearest")
        self.reads_until(db, lambda: calls(ready))
        self.assertEqual((db.route.endpoint, set(ready.headers("GET", "Host"))), (NAME, {NAME}))

    def test_the_ordered_route_stays_at_a_working_address_and_sends_no_probes(self):
        self.found = broken, working = self.proxy(), self.proxy()
        broken.meddle, later = lambda _: CUT, self.proxy()
        db = self.client([NAME, later.endpoint])
        self.reads_until(db, lambda: self.lookups > 3, step=20)
        self.assertEqual((len(broken.seen), len(later.seen), calls(working)), (1, 0, len(working.seen)))

    def test_a_client_follows_a_dns_change_after_a_failed_lookup(self):
        for route in "ordered", "nearest":
            old, new = self.proxy(), self.proxy()
            self.found, self.lookups = [old], 0
            db = self.client(NAME, route=route)
            db.get(self.key)
            self.found = []
            self.reads_until(db, lambda: self.lookups > 2, step=20)
            self.found = [new]
            self.reads_until(db, lambda new=new: calls(new), step=20)

    def test_a_failed_request_triggers_a_new_dns_lookup(self):
        old, new = self.proxy(), self.proxy()
        self.found, db = [old], self.client(NAME, timeout=20)
        db.put(self.key, 1)
        self.found, old.meddle = [new], lambda _: CUT
        db.put(self.key, 2)

    def test_an_unresponsive_address_triggers_a_dns_lookup_before_the_next_try(self):
        old, new, hang = self.proxy(), self.proxy(), self.hanging()
        self.found, db = [old], self.client(NAME, timeout=10)
        db.get(self.key)
        self.found, old.meddle = [new], hang
        db.get(self.key)
        self.assertEqual(len(old.seen), 2)

    def test_the_dns_name_is_looked_up_again_before_a_closed_connection_is_replaced(self):
        # A lookup can be slow on a loaded machine.
        self.enterContext(mock.patch("tidemark._resolver._MAX_CONFIRM_WAIT_SECONDS", 10))
        old, new = self.proxy(), self.proxy()
        self.found, db = [old], self.client(NAME, timeout=200)
        old.meddle = lambda one: setattr(one, "close_connection", True) or one.forward()
        db.get(self.key)
        self.found, self.skipped = [new], 2
        db.get(self.key)
        self.assertEqual((calls(old), calls(new)), (1, 1))

    def test_a_reply_from_an_unrelated_server_triggers_a_new_dns_lookup(self):
        # A lookup can be slow on a loaded machine.
        self.enterContext(mock.patch("tidemark._resolver._MAX_CONFIRM_WAIT_SECONDS", 10))
        for answer in problem(401, 10, "access_denied"), non_node_response(400):
            old, new = self.proxy(), self.proxy()
            self.found, db = [old], self.client(NAME, timeout=200)
            db.get(self.key)
            self.found, old.meddle = [new], lambda _, answer=answer: answer
            self.skipped += 2
            with contextlib.suppress(tidemark.NoEffect):
                db.get(self.key)
            db.get(self.key)

    def test_a_token_from_another_cluster_triggers_a_new_dns_lookup(self):
        old, new = self.proxy(), self.proxy()
        self.found, db = [old], self.client(NAME)
        db.get(self.key)
        self.found, old.meddle = [new], lambda _: problem(409, 22, "token_other_cluster")
        self.skipped += 2
        self.assertRaises(tidemark.HistoryLost, db.get, self.key)
        old.meddle = lambda one: one.forward()
        now = time.monotonic() + self.skipped
        with fake_clock(lambda: now):  # stop the clock, so that no periodic lookup happens
            self.reads_until(db, lambda: calls(new), step=0)

    def test_a_name_server_that_hangs_delays_a_new_connection_only_briefly(self):
        self.found, db, never = [self.proxy()], self.client(NAME, timeout=100), self.gate()
        db.get(self.key)
        db.close()
        self.skipped = 2
        with mock.patch("socket.getaddrinfo", lambda *_, **__: never.wait() and []):
            self.found[0].meddle = lambda _: (200, {}, b"1")
            with mock.patch("tidemark._resolver.FutureWait", side_effect=FutureWait) as waits:
                self.assertEqual(db.get(self.key), 1)
        self.assertLessEqual(sum(call.args[1] for call in waits.call_args_list), 0.25)

    def test_the_client_connects_over_ipv4_if_the_ipv6_address_is_unreachable(self):
        self.found = [refusing_ipv6(), working := self.proxy()]
        db = self.client(NAME, route="nearest")
        db.get(self.key)
        self.assertEqual((db.route, len(working.seen)), ((NAME, "first"), 1))

    def test_the_client_tries_a_third_address_if_the_ipv6_address_fails_and_the_first_ipv4_address_hangs(self):
        hung, working = sorted((self.proxy(), self.proxy()), key=lambda one: one.server_address)
        hung.meddle = self.hanging()
        self.found = [refusing_ipv6(), hung, working]
        self.client(NAME, timeout=10).get(self.key)
        self.assertEqual((calls(hung), calls(working)), (1, 1))

    def test_the_client_changes_to_ipv4_if_all_ipv6_addresses_accept_connections_and_fail(self):
        self.enterContext(mock.patch("tidemark._tries._FALLBACK_DELAY_SECONDS", 100))  # a busy machine connects slowly
        for count, route, answer in ((1, "ordered", CUT), (1, "nearest", non_node_response(502)),
                                     (3, "ordered", problem(503, 11))):
            with self.subTest(count=count, route=route):
                broken, working = ([self.proxy() for _ in range(count)] for _ in range(2))
                for one in broken:
                    one.meddle = lambda _, answer=answer: answer
                self.found, db = [*map(over_ipv6, broken), *working], self.client(NAME, route=route)
                db.put(self.key, 1)
                db.close()
                self.assertEqual((db.get(self.key), list(map(calls, broken))), (1, [1] * count))

    def test_the_client_changes_to_ipv4_if_the_ipv6_address_hangs(self):
        hung = self.proxy()
        self.found, hung.meddle = [over_ipv6(hung), self.proxy()], self.hanging()
        self.client(NAME, timeout=10).get(self.key)
        self.assertEqual(calls(hung), 1)

    def hanging_in_virtual_time(self):
        """Returns a proxy handler that never answers. The clock jumps whenever all of a call's tries hang."""
        added = self.enterContext(mock.patch.object(Tries, "add", autospec=True, side_effect=Tries.add))
        never, hung, hung_tries = self.gate(), threading.Semaphore(0), set()

        def all_tries_hang(_):
            tries, latest = added.call_args.args
            if hung.acquire(blocking=False):
                hung_tries.add(latest)
            return hung_tries.issuperset(tries.pending)

        self.enterContext(virtual_time(hangs=all_tries_hang))
        return lambda _: hung.release() or (never.wait() and CUT)

    def test_an_endpoint_that_is_first_tried_near_the_deadline_is_tried_over_both_ip_families(self):
        others, ipv6, hang = [self.proxy() for _ in range(4)], self.proxy(), self.hanging_in_virtual_time()
        self.found = [over_ipv6(ipv6), self.proxy()]
        for proxy in *others, ipv6:
            proxy.meddle = hang
        self.client([*(proxy.endpoint for proxy in others), NAME], timeout=10).get(self.key)
        self.assertEqual(calls(ipv6), 1)

    def test_a_call_succeeds_if_an_address_works_for_the_last_three_of_its_ten_seconds(self):
        ipv6, ipv4 = self.proxy(), self.proxy()
        self.found = [over_ipv6(ipv6), ipv4]
        faults = {"closes": lambda _: CUT, "is busy": lambda _: problem(503, 11),
                  "hangs": self.hanging_in_virtual_time()}
        clock = tidemark._caller.time.monotonic

        def for_seven_seconds(fault):
            end = clock() + 7
            return lambda request: fault(request) if clock() < end else (200, {}, b"1")

        for passing, lasting, (working, broken) in itertools.product(faults, faults, ((ipv6, ipv4), (ipv4, ipv6))):
            with self.subTest(passing=passing, lasting=lasting, ipv6_works=working is ipv6):
                working.meddle, broken.meddle = for_seven_seconds(faults[passing]), faults[lasting]
                self.assertEqual(self.client(NAME, timeout=None).get(self.key), 1)

    def test_two_concurrent_failures_do_not_lead_back_to_the_failed_ip_family(self):
        broken, both = self.proxy(), threading.Barrier(2, timeout=20)
        self.found, broken.meddle = [over_ipv6(broken), self.proxy()], lambda _: (both.wait(), CUT)[1]
        db = self.client(NAME)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(db.get, "ab"))
        db.close()
        db.get(self.key)
        self.assertEqual(calls(broken), 2)

    def test_no_other_node_answers_the_probes_of_an_address_that_is_down(self):
        working, fallbacks = self.proxy(), [self.proxy(), self.proxy()]
        self.found, db = [over_ipv6(working), *fallbacks], self.client(NAME, route="nearest")
        db.get(self.key)
        self.found.append(refusing_ipv6())
        self.skipped += 60  # until the next lookup
        self.reads_until(db, lambda: len(working.seen) > calls(working) + 1, step=0.05)
        self.assertEqual([one.seen for one in fallbacks], [[], []])

    def test_a_client_with_many_endpoints_keeps_at_most_five_probe_connections(self):
        self.found = [self.proxy() for _ in range(9)]
        db = self.client(NAME, route="nearest")
        routing = getattr(db, "_inner", db)._operations.caller._context.manager.get()
        self.reads_until(db, lambda: all(one.seen for one in self.found) and not routing.has_pending_probes, step=0.1)
        self.assertLessEqual(sum(one.has_idle_connection for one in routing._probe_endpoints.values()), 5)

    def test_a_stale_reply_makes_the_client_switch_to_a_fresh_endpoint(self):
        self.found = stale, fresh = self.proxy(), self.proxy()
        fresh.meddle = lambda _: problem(503, 11)
        stale.meddle = lambda one: (200, {} if one.path == "/readyz" else {"Tidemark-Stale": "5000"}, b"1")
        db = self.client(NAME, route="nearest")
        self.reads_until(db, lambda: calls(stale))
        fresh.seen, fresh.meddle = [], lambda one: time.sleep(0.03) or one.forward()  # this node is farther away
        self.reads_until(db, lambda: calls(fresh))

    def test_no_write_goes_to_another_cluster_even_if_that_cluster_was_down_at_first(self):
        ours, foreign = [self.proxy(), self.proxy()], self.proxy(other_cluster().endpoints[0])
        self.found, foreign.meddle = [foreign, *ours], lambda _: CUT
        for one in ours:
            one.meddle = naming("a")
        db = self.client(NAME, route="nearest")
        self.reads_until(db, lambda: all(one.seen for one in ours))
        db.put(self.key, 1)
        foreign.seen, foreign.meddle = [], naming("b")
        for one in ours:
            one.meddle = lambda one: problem(503, 11) if one.command == "PUT" and not foreign.seen else naming("a")(one)
        with self.assertLogs("tidemark", "WARNING") as logs:
            db.put(self.key, 2)
            self.reads_until(db, lambda: logs.output)
        self.assertEqual(calls(foreign), 0)
        self.assertRegex(logs.output[0], "not using localhost:1 at 127.0.0.1, .* another cluster .bbbbbbbb")

    def test_a_read_goes_to_the_next_endpoint_if_the_first_has_no_access_to_the_key(self):
        narrow, wide = self.proxy(), self.proxy()
        db = self.client([narrow.endpoint, wide.endpoint])
        db.get(self.key)
        status, headers, body = problem(403, 10, "access_denied")
        narrow.meddle = lambda _: (status, headers, body.replace(b"made up", b"the key is outside the prefixes"))
        db.get(self.key)
        self.assertEqual(calls(wide), 1)

    def test_calls_succeed_despite_an_endpoint_that_refuses_the_host_name(self):
        self.found = refusing, _ = self.proxy(), self.proxy()
        refusing.meddle = lambda _: problem(421, 10)
        self.client(NAME).put(self.key, 1)


class AsyncNames(Names):
    is_async = True


class Certificates(Case):
    def test_the_client_connects_over_ipv4_if_the_ipv6_address_has_a_wrong_certificate(self):
        folder, real = self.enterContext(type(STACK)()).dir, socket.getaddrinfo
        wrong, right = self.proxy(), self.proxy()
        for name, proxy in ("wrong", wrong), ("right", right):
            subprocess.run([nodes.NODE, "certs", folder / name, "n1=localhost"], check=True, capture_output=True)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(folder / name / "n1-client.pem", folder / name / "n1-client.key")
            proxy.get_request = lambda proxy=proxy, context=context: (
                context.wrap_socket(proxy.socket.accept()[0], server_side=True), ("", 0))

        def read_with_ipv4_port(port):
            db = self.client(NAME, ca=folder / "right/client-ca.pem")
            found = [over_ipv6(wrong), (socket.AF_INET, 0, 0, "", ("127.0.0.1", port))]
            with mock.patch("socket.getaddrinfo", lambda host, *more, **named: (
                    found if host == "localhost" else real(host, *more, **named))):
                db.get(self.key)

        read_with_ipv4_port(right.server_port)
        self.assertRaisesRegex(tidemark.Unavailable, "CERTIFICATE", read_with_ipv4_port, STACK.port())

    def test_the_client_keeps_its_old_ca_if_the_reloaded_file_is_invalid(self):
        folder = self.enterContext(type(STACK)()).dir
        contexts = {}
        for name in "old", "new":
            subprocess.run([nodes.NODE, "certs", folder / name, "n1=127.0.0.1"], check=True, capture_output=True)
            contexts[name] = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            contexts[name].load_cert_chain(folder / name / "n1-client.pem", folder / name / "n1-client.key")
        proxy, shown = self.proxy(), ["old"]

        def accept():
            sock, address = Proxy.get_request(proxy)
            return contexts[shown[0]].wrap_socket(sock, server_side=True), address

        def read_with(certificate):
            shown[0] = certificate
            db.close()
            db.get(self.key)

        proxy.get_request, ca = accept, shutil.copy(folder / "old/client-ca.pem", folder / "ca.pem")
        db = self.client(proxy.endpoint, ca=ca)
        read_with("old")
        ca.write_text("half a file")
        self.assertRaisesRegex(tidemark.Unavailable, "CERTIFICATE", read_with, "new")
        read_with("old")
        shutil.copy(folder / "new/client-ca.pem", ca)
        read_with("new")


if __name__ == "__main__":
    unittest.main()
