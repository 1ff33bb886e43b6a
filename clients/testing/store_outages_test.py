"""What browsers see of their sessions while a store fails, and afterwards: store_outages_test.py CLASS

Each test is one fault. It crosses every operation with every deployment and with every place where a session can live.
The fault begins either before the request, or after the request has loaded its session.

A site's `step` is that of the move; 0 has only Redis, and 3 only Tidemark. With `ignores`, the site's old store hides
its errors. A request with `?pause=1` waits for an answer from `gate` after it has loaded its session.
"""

import concurrent.futures
import contextlib
import dataclasses
import http.client
import http.server
import itertools
import json
import pathlib
import signal
import sys
import threading
import unittest

import tidemark
from link import Link
from loopback import TIMEOUT, Stack, in_background, start_cluster, wait_for

CLIENTS = pathlib.Path(__file__).resolve().parents[1]
OPERATIONS = ("view", "change", "login", "new_id", "logout")
PLACES = [*itertools.product((1, 2), ("Redis", "both", "Tidemark")), (3, "Tidemark")]


def visit(port, path, jar):
    """Takes the cookies of any response, as a browser does. Returns the session, or None for an error."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as connection:
        connection.request("GET", f"/{path}", headers={"Cookie": "; ".join(map("=".join, jar.items()))})
        response = connection.getresponse()
        for line in response.headers.get_all("Set-Cookie", []):
            name, _, jar[name] = line.strip().partition(";")[0].partition("=")
            if "max-age=0" in line.lower():
                del jar[name]
        return json.loads(response.read()) if response.status == 200 else None


class Gate(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.arrivals.release()
            self.server.is_open.wait()
            self.send_response_only(204)
            self.end_headers()

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.arrivals, self.is_open = threading.Semaphore(0), threading.Event()
        in_background(self.serve_forever)


@dataclasses.dataclass
class Cell:
    operation: str
    step: int
    place: str
    is_late: bool  # the fault begins after the load

    def __post_init__(self):
        self.kind = self.operation.partition("_")[0]
        self.jar, self.old_login, self.response = {}, {}, None
        is_copied = self.step == 2 and self.is_late and self.operation != "logout_without_load"
        self.is_in_tidemark = self.place != "Redis" or is_copied

    def has_succeeded(self):
        return self.response.result(TIMEOUT) is not None


class Table:
    @classmethod
    def setUpClass(cls):
        stack = cls.stack = cls.enterClassContext(Stack())
        [cls.node] = start_cluster(stack, 1, "--in-memory")
        cls.redis_port, cls.tidemark = stack.port(), Link(stack, cls.node.http_port)
        cls.start_redis()
        cls.db, cls.gate, cls.sites = tidemark.Client(cls.node.http, timeout=TIMEOUT), stack.enter_context(Gate()), {}
        stack.callback(cls.gate.shutdown)
        for step, ignores in (0, False), (1, False), (2, False), (3, False), (1, True), (2, True):
            port = cls.sites[step, ignores] = stack.port()
            stack.start([*cls.PROGRAM, json.dumps({
                "port": port, "step": step, "tidemark": cls.tidemark.endpoint, "redis": f"127.0.0.1:{cls.redis_port}",
                "ignores": ignores, "gate": f"http://127.0.0.1:{cls.gate.server_port}"})], port)

    @classmethod
    def start_redis(cls):
        cls.redis = cls.stack.start(["redis-server", "--bind", "127.0.0.1", "--port", cls.redis_port], cls.redis_port,
                                    cwd=cls.stack.dir)

    def stop_redis(self):
        self.redis.terminate()  # Redis saves its data first
        self.redis.wait()

    def tearDown(self):
        self.end_fault()

    def end_fault(self):
        self.tidemark.is_down = False
        if self.redis.poll() is not None:
            self.start_redis()
        self.redis.send_signal(signal.SIGCONT)
        self.limit(0)
        for port in self.sites.values():
            wait_for(lambda port=port: visit(port, "redis", {}), "a connection to Redis")

    def limit(self, size):
        self.assertEqual(self.node.ask(type="set_limit", max_data_bytes=size)["type"], "set_limit_ok")

    def user_at(self, step, jar):
        return visit(self.sites[step, False], "view", dict(jar)).get("user")

    def begin(self, fault, ignores=False):
        """Logs a user in for each cell, begins the fault, and sends all requests. Returns the cells."""
        cells = [Cell(operation, step, place, is_late)
                 for operation in OPERATIONS + self.VARIANTS for step, place in PLACES for is_late in (False, True)]
        pool = concurrent.futures.ThreadPoolExecutor(len(cells))
        self.addCleanup(pool.shutdown, wait=False)

        def send(cell, query=""):
            port = self.sites[cell.step, ignores and cell.step < 3]
            cell.response = pool.submit(visit, port, cell.operation + query, cell.jar)

        self.gate.is_open.clear()
        for cell in cells:
            self.assertTrue(visit(self.sites[2 if cell.place == "Tidemark" else 0, False], "login", cell.jar))
            cell.old_login = {name: value for name, value in cell.jar.items() if name != "tidemark"}
            if cell.place == "both":
                self.assertEqual(self.user_at(2, cell.jar), "ada")
            if cell.is_late:
                send(cell, "?pause=1")
                self.assertTrue(self.gate.arrivals.acquire(timeout=TIMEOUT))
        fault()
        self.gate.is_open.set()
        for cell in cells:
            if not cell.is_late:
                send(cell)
        return cells

    def check(self, cells, condition, complaint):
        cells = list(cells)
        self.assertTrue(cells)
        with self.subTest(complaint):
            self.assertFalse("\n".join(str(cell) for cell in cells if not condition(cell)))

    def judge(self, cells, ignores=False):
        """Ends the fault, and checks what holds for every fault."""
        succeeded = [cell for cell in cells if cell.has_succeeded()]
        self.end_fault()
        for marker in list(self.db.scan("sessions/moved/")):  # as if much time had passed
            if marker.ttl is not None:
                self.db.delete(marker.key)

        def is_covered(cell):  # a hidden outage looks like a miss
            return cell.is_in_tidemark or not ignores

        def has_effect(cell):
            if cell.kind == "logout":
                return not any(self.user_at(step, cell.old_login) for step in (1, 2))
            if not is_covered(cell) or (ignores and cell.step == 1 and cell.kind in ("login", "new")):
                return True  # the old store has hidden that it could not load the session, or not save the new one
            data = visit(self.sites[cell.step, False], "view", cell.jar)
            is_old_id_valid = cell.kind in ("login", "new") and self.user_at(cell.step, cell.old_login)
            return data == cell.response.result() and data.get("user") == "ada" and not is_old_id_valid

        self.check((cell for cell in cells if cell.kind in ("view", "change") and is_covered(cell)),
                   lambda cell: self.user_at(cell.step, cell.jar) == "ada", "logged out")
        self.check(succeeded, has_effect, "a success was undone")

    def check_independence_of_redis(self, cells):
        cells = [cell for cell in cells if cell.is_in_tidemark]
        self.check((cell for cell in cells if cell.kind in ("view", "change")), Cell.has_succeeded, "noticed Redis")
        self.check((cell for cell in cells if cell.kind == "logout"),
                   lambda cell: wait_for(lambda: not self.user_at(3, cell.old_login), str(cell)), "still in Tidemark")
        self.assertTrue(visit(self.sites[2, False], "login", {}), "a new visitor cannot log in")

    def test_redis_is_down(self):
        cells = self.begin(self.stop_redis)
        self.check_independence_of_redis(cells)
        self.judge(cells)

    def test_redis_is_down_and_the_old_store_hides_its_errors(self):
        cells = self.begin(self.stop_redis, ignores=True)
        self.check_independence_of_redis(cells)
        self.judge(cells, ignores=True)

    def test_redis_is_silent(self):
        cells = self.begin(lambda: self.redis.send_signal(signal.SIGSTOP))
        self.check_independence_of_redis(cells)
        self.redis.send_signal(signal.SIGCONT)
        self.judge(cells)

    def test_tidemark_is_down(self):
        cells = self.begin(self.tidemark.go_down)
        self.judge(cells)
        # A request that cannot load its session never gets to the logout.
        logouts = [cell for cell in cells if cell.kind == "logout" and cell.is_late
                   or cell.operation == "logout_without_load"]
        # Passport stops when its save fails, and the save goes only to the store that has the session.
        logouts = [cell for cell in logouts if not (cell.operation == "logout_by_passport" and cell.is_in_tidemark)]
        self.check(logouts, lambda cell: not self.user_at(0, cell.old_login), "still in Redis")

    def test_tidemark_is_full(self):
        cells = self.begin(lambda: self.limit(1))
        self.judge(cells)
        logouts = [cell for cell in cells if cell.kind == "logout"]
        self.check((cell for cell in cells if cell.kind == "view"), Cell.has_succeeded, "a view has failed")
        self.check(logouts, lambda cell: cell.has_succeeded() == cell.is_in_tidemark, "wrong status")
        self.check(logouts, lambda cell: not any(self.user_at(at, cell.old_login) for at in (0, 3)), "still logged in")

    def test_tidemark_is_full_while_the_old_store_hides_an_outage(self):
        cells = self.begin(lambda: (self.stop_redis(), self.limit(1)), ignores=True)
        self.judge(cells, ignores=True)
        self.check((cell for cell in cells if cell.kind == "view"), Cell.has_succeeded, "a view has failed")
        self.check((cell for cell in cells if cell.kind == "logout"),
                   lambda cell: cell.has_succeeded() == cell.is_in_tidemark, "wrong status")

    def lasting_markers(self):
        return [marker.key for marker in self.db.scan("sessions/moved/") if marker.ttl is None]

    def test_anonymous_requests_leave_no_lasting_markers(self):
        before, made_up = self.lasting_markers(), {"sessionid": "x" * 32, "connect.sid": "s%3Ax.y"}
        for operation, step, jar in itertools.product(("login", "logout", *self.LOGOUTS), (1, 2), ({}, made_up)):
            self.assertIsNotNone(visit(self.sites[step, False], operation, dict(jar)))
        self.assertEqual(self.lasting_markers(), before)


class Express(Table, unittest.TestCase):
    PROGRAM = "node", CLIENTS / "js/tests/outages_app.js"
    VARIANTS = LOGOUTS = "logout_by_unset", "logout_by_passport"

    def test_at_step_two_the_logouts_of_a_visitor_who_keeps_cookies_leave_no_lasting_markers(self):
        before, jar = self.lasting_markers(), {}
        for _ in range(5):
            earlier = dict(jar)
            for cookies in jar, earlier:  # the second is a double click
                self.assertIsNotNone(visit(self.sites[2, False], "logout_by_passport", cookies))
            self.assertNotEqual(jar["connect.sid"], earlier["connect.sid"])
        self.assertEqual(self.lasting_markers(), before)


class WrappedExpress(Express):
    PROGRAM = *Express.PROGRAM, "forwards later"


class Django(Table, unittest.TestCase):
    PROGRAM = sys.executable, CLIENTS / "python/tests/outages_app.py"
    VARIANTS = "logout_without_load", "change_after_clear"
    LOGOUTS = ("logout_without_load",)


if __name__ == "__main__":
    unittest.main()
