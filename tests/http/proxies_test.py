"""Real nodes behind the real nginx and haproxy, with packaging/nginx.conf and the settings of docs/proxies.md."""
import contextlib
import http.client
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import threading
import unittest
import urllib.parse
import zlib

from loopback import TIMEOUT, wait_for
from rig.nodes import Cluster
from rig.pages import examples
from rig.web import Events, Server

NGINX, HAPROXY = (shutil.which(name, path="/usr/sbin:/usr/bin") for name in ("nginx", "haproxy"))
SHIPPED = pathlib.Path("packaging/nginx.conf").read_text()
ODD_KEYS = ["profiles/../roles/ada", "a//b", "a/b", ".", "..", "", "a/./b/", "%2F", "a+b c", "?#&=;", "ü😀"]
GZIP = {"Accept-Encoding": "gzip"}


def quoted(key):
    return urllib.parse.quote(key, safe="")


class WithProxy(unittest.TestCase):
    def start(self, size=1, **more):
        self.cluster = Cluster(size, **more)
        self.addCleanup(self.cluster.close)
        self.node = self.cluster.nodes[0]

    def run_proxy(self, port, *command):
        process = subprocess.Popen(command, cwd=self.cluster.dir)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def listens():
            self.assertIsNone(process.poll())
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        wait_for(listens)
        return Server(port)

    def nginx(self, port, inside_http):
        folder = self.cluster.dir
        paths = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        user = "user root;" if os.geteuid() == 0 else ""  # or nginx hands its folders to nobody, whom a sandbox lacks
        (folder / f"{port}.conf").write_text(
            f"{user} daemon off; master_process off; pid {folder}/{port}.pid; error_log stderr; events {{}}\n"
            f"http {{ access_log off; gzip on; gzip_types *; gzip_min_length 0; {paths}\n{inside_http}\n}}")
        return self.run_proxy(port, NGINX, "-e", "stderr", "-p", folder, "-c", folder / f"{port}.conf")

    def assert_compare_and_set_works(self, proxy):
        proxy.put("cart", ["pen"] * 500)
        read = proxy.get("/v1/keys/cart", GZIP)
        self.assertEqual((read.headers["Content-Encoding"], read.headers["ETag"][:2]), ("gzip", "W/"))
        self.assertEqual([proxy.put("cart", [], {"If-Match": read.headers["ETag"]}).status for _ in range(2)], [200, 412])

    def assert_events_arrive(self, proxy, headers):
        with contextlib.closing(Events(proxy, "prefix=news/", {**GZIP, **headers})) as stream:
            self.assertIsNone(stream.response.headers["Content-Encoding"])
            self.assertEqual(stream.next()["event"], "keep-alive")
            proxy.put("news/1", "Åre", headers)
            self.assertEqual(stream.next_but_keep_alives()["data"]["changes"][0]["value"], "Åre")


@unittest.skipUnless(NGINX, "nginx is not installed")
class ShippedNginx(WithProxy):
    def setUp(self):
        self.start(secure=True)
        self.token = self.cluster.tokens["admin"]

    def shipped(self, *ports):
        port = self.cluster.port()
        text = SHIPPED.replace("10.0.0.9:7410", f"127.0.0.1:{port}").replace("/etc/nginx/tidemark", f"{self.cluster.dir}/certs")
        for number, one in enumerate([*ports, self.node.port, self.node.port, self.node.port][:3], 1):
            text = text.replace(f"10.0.0.{number}:7410", f"127.0.0.1:{one}")
        proxy = self.nginx(port, text.replace("proxy-client", "n1-client"))
        proxy.tls = self.cluster.tls()
        return proxy

    def node_that_loses_its_reply(self):
        """Returns a port that passes one request on to the node, and then closes the connection."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.cluster.dir / "certs/n1-client.pem", self.cluster.dir / "certs/n1-client.key")
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        server.settimeout(TIMEOUT)

        def relay():
            with context.wrap_socket(server.accept()[0], server_side=True) as near, near.makefile("rb") as file:
                method, target, _ = file.readline().decode().split()
                headers = http.client.parse_headers(file)
                self.node.ask(method, target, file.read(int(headers.get("Content-Length", 0))), dict(headers))

        threading.Thread(target=relay, daemon=True).start()
        return server.getsockname()[1]

    def test_keys_arrive_as_they_were_sent(self):
        proxy = self.shipped()
        for key in ODD_KEYS:
            self.assertEqual(proxy.ask("PUT", "/v1/key?key=" + quoted(key), key, self.token).status, 200, key)
            self.assertEqual(proxy.get("/v1/keys/" + quoted(key), self.token).json, key)
            self.assertEqual(proxy.put(quoted(key), [key], self.token).status, 200)
        items = self.node.get("/v1/keys", self.token).json["items"]
        self.assertEqual(items, [{"key": key, "value": [key]} for key in sorted(ODD_KEYS)])

    def test_a_write_whose_reply_is_lost_is_not_repeated(self):
        for method, body, headers, stored in ("PUT", "me", {"If-None-Match": "*"}, 200), ("DELETE", None, {}, 404):
            proxy = self.shipped(self.node_that_loses_its_reply())
            self.assertEqual(proxy.ask(method, "/v1/keys/lock", body, {**headers, **self.token}).status, 502)
            self.assertEqual(self.node.get("/v1/keys/lock", self.token).status, stored)

    def test_a_read_goes_on_to_another_node(self):
        self.node.put("x", 1, self.token)
        proxy = self.shipped(self.node_that_loses_its_reply(), self.cluster.port())
        self.assertEqual(proxy.get("/v1/keys/x", self.token).json, 1)

    def test_events_long_keys_large_values_and_backups_pass(self):
        proxy = self.shipped()
        self.assert_events_arrive(proxy, self.token)
        self.assertEqual(proxy.put("k" * 20_000, "v" * 1_000_000, self.token).status, 200)
        self.assertEqual(proxy.put("k", "v" * 1_100_000, self.token).json["reason"], "too_large")
        backup = proxy.get("/v1/backup", self.token)
        self.assertEqual((backup.status, len(backup.body)), (200, int(backup.headers["Content-Length"])))
        self.assertEqual(proxy.get("/v1/keys/k").headers["WWW-Authenticate"], 'Bearer realm="tidemark"')


@unittest.skipUnless(NGINX, "nginx is not installed")
class OtherNginx(WithProxy):
    """nginx compresses, and serves the node under a path as the manual shows it. All else is nginx's default."""

    def setUp(self):
        self.start()
        port = self.cluster.port()
        (location,) = examples("docs/proxies.md", "nginx")
        self.proxy = self.nginx(port, f"""
            upstream tidemark {{ server 127.0.0.1:{self.node.port}; }}
            server {{
                listen 127.0.0.1:{port};
                location / {{ proxy_pass http://127.0.0.1:{self.node.port}; }}
                {location.replace("https:", "http:")}
            }}""")

    def test_keys_and_links_under_a_path(self):
        for key in ODD_KEYS:
            self.assertEqual(self.proxy.ask("PUT", "/kv/v1/key?key=" + quoted(key), 1).status, 200)
        keys = sorted([*ODD_KEYS, "b" * 9_000, "b" * 9_001])
        self.node.ask("POST", "/v1/txn", [["w", key, 1] for key in keys if len(key) > 100])
        for follow in (lambda page: page.json["next_url"], lambda page: "/kv" + page.json["next_url"],
                       lambda page: page.headers["Link"][1:].partition(">")[0]):
            pages = [self.proxy.get("/kv/v1/keys?limit=1")]
            while pages[-1].json["more"]:
                self.assertTrue(follow(pages[-1]).startswith("/kv/"))
                pages.append(self.proxy.get(follow(pages[-1])))
            self.assertEqual([page.json["items"][0]["key"] for page in pages], keys)
        self.assertEqual(self.proxy.get("/kv/v1/openapi.json").json["servers"], [{"url": "/kv"}])

    def test_compressed_events_are_not_held_back(self):
        with contextlib.closing(Events(self.proxy, "max_wait_ms=45000", GZIP)) as stream:
            unzip, text = zlib.decompressobj(wbits=31), b""
            while not text.endswith(b"\n\n"):
                text += unzip.decompress(stream.response.read1())
            self.assertEqual(text.count(b"event: keep-alive"), 1)

    def test_a_weak_etag_still_matches(self):
        self.assert_compare_and_set_works(self.proxy)


@unittest.skipUnless(HAPROXY, "haproxy is not installed")
class HaproxyInHttpMode(WithProxy):
    def haproxy(self, *lines):
        port = self.cluster.port()
        (self.cluster.dir / f"{port}.cfg").write_text("\n".join([
            "global", "maxconn 50", "nbthread 1", "listen tidemark", "mode http", f"bind 127.0.0.1:{port}",
            "timeout connect 60s", "timeout client 130s", "timeout server 130s", *lines,
            "stats enable", "stats uri /stats", f"server n1 127.0.0.1:{self.node.port} check inter 100ms", ""]))
        return self.run_proxy(port, HAPROXY, "-db", "-f", f"{port}.cfg")

    def test_compression_holds_no_event_back_and_spoils_no_etag(self):
        self.start()
        proxy = self.haproxy("compression algo gzip")
        self.assert_events_arrive(proxy, {})
        self.assert_compare_and_set_works(proxy)

    def test_every_form_of_its_health_check_passes(self):
        self.start()
        for lines in (["option httpchk"], ["option httpchk /readyz"],
                      ["option httpchk", "http-check send meth GET uri /livez ver HTTP/1.1 hdr Host tidemark.service"]):
            proxy = self.haproxy(*lines)
            check = wait_for(lambda proxy=proxy: re.search(rb",(L7OK|L7STS),", proxy.get("/stats;csv").body))
            self.assertEqual(check[1], b"L7OK", lines)


if __name__ == "__main__":
    for name, program in ("nginx", NGINX), ("haproxy", HAPROXY):
        if not program:
            print(f"SKIPPED: {name} is not installed")
    unittest.main()
