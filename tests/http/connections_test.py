"""HTTP itself at real nodes: framing, limits, browsers, access, and stopping."""
import email.utils
import http.client
import json
import os
import re
import signal
import socket
import subprocess
import time
import unittest

from loopback import NODE, TIMEOUT, Node, Stack, wait_for
from rig.nodes import Cluster
from rig.web import Events

HOST = b" HTTP/1.1\r\nHost: localhost\r\n"
PUT = b"PUT /v1/keys/never" + HOST
CHALLENGE = 'Bearer realm="tidemark"'
CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n"


def rest(connection):
    with connection, connection.makefile("rb") as file:
        return file.read()


def statuses(responses):
    return [int(status) for status in re.findall(rb"HTTP/1\.1 (\d{3}) [A-Z]", responses)]


class WithCluster(unittest.TestCase):
    def start(self, *flags, size=1, **more):
        self.cluster = Cluster(size, *flags, **more)
        self.addCleanup(self.cluster.close)
        self.node = self.cluster.nodes[0]

    def send(self, data):
        connection = self.node.socket()
        self.addCleanup(connection.close)
        connection.sendall(data)
        return connection

    def say(self, data):
        """Closes its side, and returns all that the node sends."""
        connection = self.send(data)
        connection.shutdown(socket.SHUT_WR)
        return rest(connection)

    def events(self, query, headers=None):
        stream = Events(self.node, query, headers)
        self.addCleanup(stream.close)
        return stream


class MaximumAge(WithCluster):
    def test_only_a_server_with_the_flag_asks_its_clients_to_reconnect(self):
        self.start()
        replica = self.cluster.replica("--http-max-connection-age-ms=400ms")
        kept, renewed = self.node.connect(), replica.connect()
        self.addCleanup(kept.close)
        self.node.ask("GET", "/livez", over=kept)
        begun_at = time.monotonic()
        wait_for(lambda: replica.ask("GET", "/livez", over=renewed).headers["Connection"] == "close")
        self.assertGreaterEqual(time.monotonic() - begun_at, 0.2)
        self.assertIsNone(self.node.ask("GET", "/livez", over=kept).headers["Connection"])

    def test_no_request_or_stream_is_cut_off(self):
        self.start("--http-max-connection-age-ms=1")
        stream = self.events("key=never")
        connection = self.send(PUT + b"Content-Length: 1\r\n\r\n")
        self.node.get("/v1/changes?key=other&max_wait_ms=200")  # both connections are too old after this
        connection.sendall(b"7" + 2 * (b"GET /v1/keys/never" + HOST + b"\r\n"))
        responses = rest(connection)
        self.assertEqual((statuses(responses), responses.count(b"Connection: close")), ([200] * 3, 1))
        self.assertIsNotNone(stream.next_but_keep_alives())


class Framing(WithCluster):
    def setUp(self):
        self.start("--http-hosts", "Store.example,other.example:80,dotted.example.")

    def test_pipelined_requests_see_those_before_them(self):
        requests = b"".join(b"PUT /v1/keys/x%bContent-Length: 4\r\n\r\n%d\r\nGET /v1/keys/x%b\r\n" % (HOST, i, HOST)
                            for i in range(1000, 1300))
        values = re.findall(rb"\r\n\r\n(\d+)\n", self.say(requests))
        self.assertEqual(list(map(int, values)), list(range(1000, 1300)))

    def test_many_responses_that_need_no_node(self):
        self.assertEqual(statuses(self.say((b"GET /v1/openapi.json" + HOST + b"\r\n") * 500)), [200] * 500)

    def test_a_connection_outlives_head_and_errors(self):
        connection = self.node.connect()
        self.addCleanup(connection.close)
        self.node.ask("PUT", "/v1/keys/x", "abc", over=connection)
        first = connection.sock
        head = self.node.ask("HEAD", "/v1/keys/x", over=connection)
        self.assertEqual((head.status, head.headers["Content-Length"]), (200, "6"))
        self.assertEqual(self.node.ask("HEAD", "/v1/keys/y", over=connection).status, 404)
        self.assertEqual(self.node.ask("HEAD", "/v1/changes", None, {"Accept": "*/*"}, over=connection).status, 200)
        connection.request("HEAD", "/v1/changes", headers={"Accept": "text/event-stream"})
        self.assertEqual(connection.getresponse().read(), b"")
        wrong = self.node.ask("PATCH", "/v1/keys/x", 1, over=connection)
        self.assertEqual((wrong.status, wrong.headers["Allow"]), (405, "GET, HEAD, PUT, DELETE"))
        self.assertEqual(self.node.ask("GET", "/v1/keys/x", over=connection).json, "abc")
        self.assertIs(connection.sock, first)

    def test_close_and_http_1_0(self):
        for request in b"GET /v1/status" + HOST + b"Connection: close\r\n\r\n", b"GET /v1/status HTTP/1.0\r\n\r\n":
            self.assertEqual(statuses(rest(self.send(request * 2))), [200])
        kept = self.say(b"GET /v1/status HTTP/1.0\r\nConnection: keep-alive\r\n\r\n" * 2)
        self.assertEqual(kept.count(b"Connection: keep-alive"), 2)

    def test_chunks_and_trailers(self):
        sent = b"PUT /v1/keys/x" + HOST + CHUNKED + b'2;note=1\r\n"a\r\n2\r\nb"\r\n0\r\nIf-Match: "1"\r\n\r\n'
        self.assertEqual(statuses(self.say(sent)), [200])
        self.assertEqual(self.node.get("/v1/keys/x").json, "ab")

    def test_expect(self):
        expects = HOST + b"Expect: 100-continue\r\nContent-Length: 1\r\n\r\n"
        connection = self.send(b"PUT /v1/keys/x" + expects)
        self.assertEqual(connection.recv(100), b"HTTP/1.1 100 Continue\r\n\r\n")
        connection.sendall(b"7GET /v1/keys/x" + HOST + b"Connection: close\r\n\r\n")
        self.assertTrue(rest(connection).endswith(b"\r\n\r\n7\n"))
        self.assertEqual(statuses(rest(self.send(b"PUT /v1/keys/x?wrong" + expects))), [400])
        self.assertEqual(self.node.put("x", 1, {"Expect": "wonders"}).status, 417)

    def test_broken_requests_end_the_connection_and_write_nothing(self):
        smuggled = PUT + b"Content-Length: 1\r\n\r\n1"
        for status, data in [
                (400, PUT + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\n12"),
                (400, PUT + b"Content-Length: -1\r\n\r\n"),
                (400, PUT + b"Content-Length : 1\r\n\r\n1"),
                (400, PUT + b"Content-Length: 1\r\n" + CHUNKED + b"1\r\n1\r\n0\r\n\r\n"),
                (400, PUT + CHUNKED[:-2] + b"Content-Length: 1\r\n\r\n1\r\n1\r\n0\r\n\r\n"),
                (400, b"GET /v1/status" + HOST + b"Transfer-Encoding: gzip\r\n\r\n"),
                (400, b"PUT /v1/keys/never HTTP/1.0\r\n" + CHUNKED + b"1\r\n1\r\n0\r\n\r\n"),
                (400, PUT + CHUNKED + b"z\r\n1\r\n0\r\n\r\n"),
                (400, PUT + CHUNKED + b"1\r\n12\r\n0\r\n\r\n"),
                (400, PUT + CHUNKED + b"1" + b"0" * 16 + b"1\r\n1\r\n0\r\n\r\n"),
                (400, PUT + CHUNKED + b"1;" + b"x" * 70_000),
                (400, PUT + b"Host: localhost\r\n\r\n"),
                (400, b"GET /v1/status HTTP/1.1\n\n"),
                (400, b"write never 1\n"),
                (400, b"\x16\x03\x01\x02\x00"),
                (413, PUT + b"Content-Length: 1048577\r\n\r\n"),
                (413, PUT + CHUNKED + b"80000\r\n" + b" " * 0x80000 + b"\r\n80001\r\n"),
                (414, b"GET /" + b"x" * 70_000 + HOST + b"\r\n"),
                (431, PUT + b"X-More: 1\r\n" * 7_000 + b"\r\n")]:
            with self.subTest(data=data[:120]):
                response = rest(self.send(data + smuggled))
                self.assertEqual(statuses(response), [status])
                self.assertEqual(json.loads(response.partition(b"\r\n\r\n")[2])["effect"], "none")
        self.assertEqual(statuses(self.say(PUT + b"Content-Length: 2\r\n\r\n1")), [400])
        self.assertEqual(self.node.get("/v1/keys").json["items"], [])

    def test_key_and_value_share_the_limit_of_a_line(self):
        value = b'"' + b"v" * (2**20 - 5) + b'"'
        self.assertEqual(self.node.put("k", value).status, 200)
        self.assertEqual(self.node.get("/v1/keys/k").body, value + b"\n")
        for key, body in ("kk", value), ("k", value * 30):
            refused = self.node.put(key, body)
            self.assertEqual((refused.status, refused.json["limit"]), (413, "max_line_bytes"))

    def test_a_page_of_another_site_can_do_nothing(self):
        for host in "127.0.0.1:1", "[::1]:7410", "10.0.0.7", "LOCALHOST", "store.example:8080", "other.example", \
                "other.example.", "dotted.example", "dotted.example.:80":
            self.assertEqual(self.node.get("/v1/status", {"Host": host}).status, 200, host)
        for host in "rebound.example", "localhost.rebound.example", "127.0.0.1.rebound.example:7410":
            refused = self.node.put("never", 1, {"Host": host})
            self.assertEqual(refused.status, 421, host)
            self.assertIn("--http-hosts", refused.json["detail"])
        self.assertEqual(statuses(self.say(b"GET http://rebound.example/v1/status" + HOST + b"\r\n")), [421])
        self.assertEqual(statuses(self.say(b"GET http://localhost/v1/status" + HOST + b"\r\n")), [200])
        self.assertEqual(statuses(self.say(b"GET /v1/status HTTP/1.1\r\n\r\n")), [400])
        for kind in None, "text/plain", "application/x-www-form-urlencoded", "text/plain; application/json":
            headers = {"Content-Type": kind} if kind else {}
            self.assertEqual(self.node.ask("POST", "/v1/txn", b'[["w", "never", 1]]', headers).status, 415)
            self.assertEqual(self.node.ask("POST", "/v1/clients", b"", headers).status, 415)
        self.assertEqual(self.node.ask("PUT", "/v1/keys/never", b"1", {"Content-Range": "bytes 0-0/2"}).status, 400)
        preflight = {"Origin": "http://rebound.example", "Access-Control-Request-Method": "PUT"}
        self.assertEqual(self.node.ask("OPTIONS", "/v1/keys/never", None, preflight).status, 405)
        self.assertEqual(self.node.get("/v1/keys/never", {"Sec-Fetch-Site": "cross-site"}).status, 403)
        self.assertEqual(self.node.get("/v1/keys/never", {"Sec-Fetch-Site": "same-origin"}).status, 404)
        form = {"Content-Type": "application/x-www-form-urlencoded"}  # as `curl -d` sends it
        self.assertEqual(self.node.put("x", b'"x"', form).status, 200)

    def test_probes_may_use_options_and_any_name(self):
        service = {"Host": "tidemark.default.svc:7410"}
        for method in "GET", "HEAD", "OPTIONS":
            for path in "/livez", "/readyz":
                self.assertEqual(self.node.ask(method, path, None, service).status, 200, (method, path))
        for request in b"OPTIONS / HTTP/1.0\r\n\r\n", b"OPTIONS *" + HOST + b"\r\n", b"GET /livez HTTP/1.1\r\n\r\n":
            self.assertEqual(statuses(self.say(request)), [200], request)
        for path in "/", "/metrics", "/live.json", "/v1/keys":
            self.assertEqual(self.node.get(path, service).status, 421, path)

    def test_headers_that_http_demands(self):
        before = int(time.time())
        date = self.node.get("/livez").headers["Date"]
        self.assertIn(date, [email.utils.formatdate(second, usegmt=True) for second in range(before - 1, int(time.time()) + 1)])
        compressed = self.node.put("x", 1, {"Content-Encoding": "gzip"})
        self.assertEqual((compressed.status, compressed.headers["Accept-Encoding"]), (415, "identity"))

    def test_a_client_that_has_closed_its_side_gets_a_whole_backup_but_no_long_poll(self):
        for key in range(4):
            self.node.put(str(key), os.urandom(400_000).hex())
        head, _, body = self.say(b"GET /v1/backup" + HOST + b"\r\n").partition(b"\r\n\r\n")
        self.assertEqual(statuses(head), [200])
        self.assertIn(b"Content-Length: %d\r" % len(body), head + b"\r")
        self.assertEqual(statuses(self.say(b"GET /v1/changes?max_wait_ms=45000" + HOST + b"\r\n")), [400])

    def test_a_stop_ends_streams_and_polls_at_once(self):
        stream = self.events("max_wait_ms=60000")
        stream.next()
        poll = self.send(b"GET /v1/status" + HOST + b"\r\nGET /v1/changes?max_wait_ms=60000" + HOST + b"\r\n")
        status = http.client.HTTPResponse(poll)
        status.begin()
        status.read()
        idle = self.node.connect()
        self.addCleanup(idle.close)
        self.node.ask("GET", "/v1/status", over=idle)
        self.node.process.terminate()
        self.assertEqual(stream.next_but_keep_alives()["data"]["code"], 11)
        self.assertIsNone(stream.next())
        self.assertIn(statuses(rest(poll)), ([503], [200]))
        self.assertEqual(idle.sock.recv(1), b"")
        self.assertEqual(self.node.process.wait(TIMEOUT), 0)

    def test_a_stream_that_nobody_reads_holds_up_nobody_and_loses_nothing(self):
        stream = self.events("prefix=big")
        indexes = [self.node.put("big", "v" * 400_000).json["commit_index"] for _ in range(30)]
        while indexes and (event := stream.next_but_keep_alives())["event"] == "message":
            self.assertEqual(event["data"]["changes"][0]["index"], indexes.pop(0))
        if indexes:
            self.assertEqual(event["data"]["reason"], "compacted")


class Limits(WithCluster):
    def take_slot(self):
        """Returns a function that asks over a connection of the line protocol, which never gives way, or None."""
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.node.started.client_port), TIMEOUT))
        replies = self.enterContext(connection.makefile("rb"))

        def ask(**body):
            connection.sendall(json.dumps({"msg_id": 1, **body}).encode() + b"\n")
            return json.loads(replies.readline())

        try:
            return ask if ask(type="echo", echo=1).get("type") == "echo_ok" else None
        except ConnectionError:
            return None

    def test_a_client_that_goes_away_frees_its_connection(self):
        self.start("--max-connections", "1", "--http-hosts", "*")

        def admitted():
            connection = self.send(b"GET /v1/changes HTTP/1.1\r\nHost: any.example\r\nAccept: text/event-stream\r\n\r\n")
            try:
                return b"Tidemark-Session" in connection.recv(1000) and connection
            except ConnectionResetError:
                return False

        stream = wait_for(admitted)
        refused = rest(self.send(b"GET /v1/changes" + HOST + b"\r\n"))
        self.assertEqual(statuses(refused), [503])
        self.assertIn(b'"reason": "overloaded"', refused)
        stream.close()
        wait_for(admitted)

    def test_a_node_without_room_for_a_client_is_alive_and_has_metrics(self):
        self.start("--max-connections", "1")
        kept = wait_for(self.take_slot)
        self.assertEqual(kept(type="write", key="x", value=1)["type"], "write_ok")
        silent = [self.send(b"") for _ in range(100)]
        for method in "GET", "OPTIONS":
            alive = self.node.ask(method, "/livez")
            self.assertEqual((alive.status, alive.headers["Connection"]), (200, "close"))
        self.assertIn(b"\ntidemark_connections 1\n", self.node.get("/metrics").body)
        for refused in self.node.get("/readyz"), self.node.put("x", 2):
            self.assertEqual((refused.status, refused.json["reason"]), (503, "overloaded"))
        self.assertEqual(self.events("").next()["data"]["reason"], "overloaded")
        self.assertEqual(statuses(self.say(b"GET /livez" + HOST + b"\r\n" + PUT + b"Content-Length: 1\r\n\r\n1")), [200])
        for _ in range(16):  # these displace the last of the silent ones
            self.send(b"")
        self.assertEqual([statuses(rest(connection)) for connection in silent], [[503]] * 100)
        self.assertEqual(kept(type="scan")["items"], [{"key": "x", "value": 1}])

    def test_an_idle_connection_gives_way_and_a_request_that_crosses_its_end_is_told_to_try_again(self):
        self.start("--max-connections", "1")

        def admitted():
            connection = self.node.connect()
            self.addCleanup(connection.close)
            return self.node.ask("GET", "/readyz", over=connection).status == 200 and connection

        idle = wait_for(admitted)
        wait_for(admitted)
        idle.request("DELETE", "/v1/keys/x")
        refused = idle.getresponse()
        self.assertEqual((refused.status, json.load(refused)["effect"]), (503, "none"))

    def test_a_node_that_is_cut_off_says_so(self):
        self.start(size=3)
        self.node = self.cluster.with_role("follower")[0]
        session = self.node.put("x", 1).session
        self.assertEqual(self.node.get("/v1/keys/x?max_staleness_ms=600000", session).json, 1)
        stream = self.events("max_wait_ms=100&max_staleness_ms=5000", session)
        for node in self.cluster.nodes:
            if node is not self.node:
                node.process.kill()
        self.assertEqual(stream.next_but_keep_alives()["data"]["code"], 11)
        stale = self.node.get("/v1/keys/x?max_wait_ms=10", session)
        self.assertEqual((stale.status, stale.json["reason"], stale.json["effect"]), (503, "stale", "none"))
        again = self.events("", session)
        self.assertEqual((again.next()["data"]["status"], again.next()), (503, None))
        self.assertEqual(self.node.ask("OPTIONS", "/").status, 503)

    def test_a_client_at_the_wrong_port_is_told_the_right_one_in_its_own_protocol(self):
        stack = self.enterContext(Stack())
        node, without_http = Node(stack, "n1"), Node(stack, "n1", http=False)
        for one in node, without_http:
            one.start("--cluster", f"n1={one.peer}", "--in-memory")
        for address, status, advice in [
                (node.client, 400, f"for HTTP, use port {node.http_port}"),
                (node.peer, 503, f"for HTTP, use port {node.http_port}"),
                (without_http.client, 400, "start the node with --http-listen")]:
            connection = http.client.HTTPConnection(address, timeout=TIMEOUT)
            self.addCleanup(connection.close)
            connection.request("PUT", "/v1/keys/x", "1")
            response = connection.getresponse()
            problem = json.load(response)
            self.assertEqual((response.status, response.headers["Content-Type"], problem["effect"]),
                             (status, "application/problem+json", "none"))
            self.assertIn(advice, problem["detail"])
        line, hello = b'{"type": "status"}\n', b"tidemark\0\0\0\0"
        for address, sent, right in [(node.http, line, node.client), (node.peer, line, node.client),
                                     (node.http, hello, node.peer), (node.client, hello, node.peer)]:
            with socket.create_connection(address.split(":"), TIMEOUT) as connection, connection.makefile() as answer:
                connection.sendall(sent)
                self.assertRegex(json.load(answer)["body"]["text"], f"port {right.split(':')[1]}$")

    def test_wrong_flags(self):
        stack = self.enterContext(Stack())
        client, peer, port = stack.port(), stack.port(), stack.port()
        taken = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(taken.close)
        for status, text, *flags in [
                (2, "--http-listen", "127.0.0.1:http"),
                (2, "--http-hosts", f"127.0.0.1:{port}", "--http-hosts", "*.example"),
                (2, "--client-cert", f"0.0.0.0:{port}"),
                (9, str(taken.getsockname()[1]), f"127.0.0.1:{taken.getsockname()[1]}")]:
            ended = subprocess.run(
                [NODE, "serve", "--id", "n1", "--cluster", f"n1=127.0.0.1:{peer}", "--in-memory", "--peer-listen",
                 f"127.0.0.1:{peer}", "--client-listen", f"127.0.0.1:{client}", "--http-listen", *flags],
                capture_output=True, text=True, timeout=TIMEOUT, check=False)
            self.assertEqual(ended.returncode, status, ended.stderr)
            self.assertIn(text, ended.stderr)


class Access(WithCluster):
    def setUp(self):
        self.start("--io-threads", "1", secure=True)
        self.tokens = self.cluster.tokens

    def test_each_request_of_a_connection_shows_its_own_token(self):
        connection = self.node.connect()
        self.addCleanup(connection.close)
        wrong = {"Authorization": self.tokens["write"]["Authorization"][:-1] + "x"}
        for status, method, headers in [
                (200, "PUT", self.tokens["write"]), (401, "PUT", {}), (403, "PUT", self.tokens["read"]),
                (403, "DELETE", self.tokens["read"]), (200, "GET", {**self.tokens["read"], "Host": "any.example"}),
                (200, "PUT", self.tokens["write"]), (401, "PUT", wrong), (401, "GET", {"Authorization": "Basic eDp5"}),
                (401, "GET", {"Cookie": "Authorization=" + self.tokens["admin"]["Authorization"]})]:
            response = self.node.ask(method, "/v1/keys/x", 1 if method == "PUT" else None, headers, over=connection)
            self.assertEqual(response.status, status, (method, headers))
            error = ', error="insufficient_scope"' if status == 403 else ', error="invalid_token"' if headers is wrong else ""
            self.assertEqual(response.headers["WWW-Authenticate"], None if status == 200 else CHALLENGE + error)
            self.assertEqual(response.headers["Connection"] == "close", status == 401 and "Authorization" in headers)
        for target in "/v1/keys", "/v1/changes", "/v1/status", "/v1/members":
            self.assertEqual(self.node.get(target).json["reason"], "access_denied")
        for target in "/v1/txn", "/v1/clients":
            self.assertEqual(self.node.ask("POST", target, {}, self.tokens["read"]).status, 403)

    def test_each_route_needs_its_access(self):
        for access, lower, method, target in [
                ("read", None, "GET", "/v1/key?key=x"), ("read", None, "GET", "/metrics"),
                ("write", "read", "PUT", "/v1/key?key=x"), ("write", "read", "DELETE", "/v1/key?key=x"),
                ("admin", "write", "PUT", "/v1/limit"), ("admin", "write", "GET", "/v1/backup")]:
            body = {"max_data_bytes": 0} if method == "PUT" else None
            self.assertEqual(self.node.ask(method, target, body, self.tokens.get(lower)).status, 403 if lower else 401, target)
            self.assertIn(self.node.ask(method, target, body, self.tokens[access]).status, (200, 404), target)

    def replace_in_tokens(self, old, new):
        file = self.cluster.dir / "tokens"
        (self.cluster.dir / "changed").write_text(file.read_text().replace(old, new))
        (self.cluster.dir / "changed").replace(file)
        self.node.process.send_signal(signal.SIGHUP)

    def test_a_token_that_is_lowered_stops_writing_on_a_kept_connection(self):
        kept = self.node.connect()
        self.addCleanup(kept.close)
        self.assertEqual(self.node.ask("PUT", "/v1/keys/x", 1, self.tokens["write"], over=kept).status, 200)
        first = kept.sock
        # The node has one I/O thread, so when this stream ends, it has checked both connections again.
        stream = self.events("key=other", self.tokens["admin"])
        self.replace_in_tokens("write write", "write read")
        self.replace_in_tokens("admin admin", "gone admin")
        self.assertEqual(stream.next_but_keep_alives()["data"]["reason"], "access_denied")
        self.assertEqual(self.node.ask("PUT", "/v1/keys/x", 2, self.tokens["write"], over=kept).status, 403)
        self.assertEqual(self.node.ask("GET", "/v1/keys/x", None, self.tokens["write"], over=kept).json, 1)
        self.assertIs(kept.sock, first)

    def test_certificates_have_roles(self):
        for role, status in ("read", 403), ("write", 200):
            connection = self.node.connect(self.cluster.tls(role))
            self.addCleanup(connection.close)
            self.assertEqual(self.node.ask("PUT", "/v1/keys/x", 1, over=connection).status, status)

    def test_a_revoked_token_ends_its_stream_and_no_other(self):
        revoked, other = (self.events("max_wait_ms=60000", self.tokens[role]) for role in ("read", "write"))
        kept = self.node.connect()
        self.addCleanup(kept.close)
        self.assertEqual(self.node.ask("GET", "/v1/status", None, self.tokens["read"], over=kept).status, 200)
        file = self.cluster.dir / "tokens"
        (self.cluster.dir / "fewer").write_text(file.read_text().partition("\n")[2])
        (self.cluster.dir / "fewer").replace(file)
        self.node.process.send_signal(signal.SIGHUP)
        self.assertEqual(revoked.next_but_keep_alives()["data"]["reason"], "access_denied")
        self.assertIsNone(revoked.next())
        wait_for(lambda: self.node.ask("GET", "/v1/status", None, self.tokens["read"], over=kept).status == 401)
        self.node.put("x", 1, self.tokens["write"])
        self.assertEqual(other.next_but_keep_alives()["data"]["changes"][0]["key"], "x")

    def test_http_without_tls_is_told_to_use_https(self):
        response = http.client.HTTPResponse(self.send(b"GET /v1/status" + HOST + b"\r\n"))
        response.begin()
        self.assertEqual(response.status, 400)
        self.assertIn("use https", json.load(response)["detail"])


if __name__ == "__main__":
    unittest.main()
