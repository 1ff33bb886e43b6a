"""Runs the Go client's own tests and check_client, and checks that Go and Python servers can share a cookie."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import unittest
import urllib.parse
import urllib.request
import wsgiref.simple_server

import nodes
import tidemark
import tidemark.wsgi
from checking import check_client
from loopback import in_background, wait_for
from rig.pages import examples
from stack import Stack

HERE = pathlib.Path(__file__).absolute().parent
STACK = Stack()
SOURCE = STACK.dir / "go"
README_SITE = f"127.0.0.1:{STACK.port()}"


def go(*arguments, **variables):
    offline = {"GOCACHE": str(STACK.dir / "cache"), "GOPATH": str(STACK.dir / "path"), "GOPROXY": "off",
               "GOFLAGS": "-buildvcs=false"}
    subprocess.run(["go", *arguments], cwd=SOURCE, env=os.environ | offline | variables, check=True)


def setUpModule():
    unittest.enterModuleContext(STACK)
    shutil.copytree(HERE, SOURCE)
    (SOURCE / "readme").mkdir()
    example = examples("examples/go/README.md", "go")[0]
    example = example.replace("127.0.0.1:7410", nodes.start_single_node(STACK).endpoints[0]).replace(
        "127.0.0.1:8080", README_SITE)
    (SOURCE / "readme/main.go").write_text(example)
    go("build", "-o", f"{STACK.dir}/", "./...")


def visit(address, cookie="", value=None):
    """Sends a request to the example site. Returns the response's body and the cookie that the response sets."""
    request = urllib.request.Request(f"http://{address}/?value={value}", headers={"Cookie": cookie},
                                     method="POST" if value else "GET")
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        return response.read().decode(), response.headers.get("Set-Cookie", "").partition(";")[0]


class Go(unittest.TestCase):
    def python_site(self, endpoint):
        db = self.enterContext(tidemark.Client(endpoint, timeout=100))

        def app(environ, start_response):
            if environ["REQUEST_METHOD"] == "POST":
                db.put("theme", urllib.parse.parse_qs(environ["QUERY_STRING"])["value"][0])
                body = b""
            else:
                body = db.get("theme").encode()
            start_response("200 OK", [])
            return [body]

        site = tidemark.wsgi.Middleware(app, "sécret")
        server = self.enterContext(wsgiref.simple_server.make_server("127.0.0.1", 0, site))
        in_background(server.serve_forever)
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_port}"

    def go_site(self, endpoint):
        site = self.enterContext(subprocess.Popen([STACK.dir / "site", f"http://{endpoint}", "sécret"], text=True,
                                                  stdout=subprocess.PIPE))
        self.addCleanup(site.kill)
        return site.stdout.readline().strip()

    def test_the_go_client_passes_its_own_tests(self):
        endpoint, ca, token = nodes.start_secured_node(STACK)
        go("test", "-vet=off", ".", LAZY_URL=f"http://{nodes.start_lazy_replica(STACK)}", TLS_URL=f"https://{endpoint}",
           TLS_CA=ca, TLS_TOKEN=token, PAGE=str(HERE.parents[1] / "docs/any-language.md"))

    def test_the_readmes_example_runs_without_any_environment_variable(self):
        site = self.enterContext(subprocess.Popen([STACK.dir / "readme"], env={}))
        self.addCleanup(site.kill)

        def page():
            self.assertIsNone(site.poll())
            with contextlib.suppress(OSError):
                return visit(README_SITE)

        wait_for(page)
        self.assertEqual(page()[0], "visit 2\n")

    def test_the_go_client_passes_the_client_conformance_check(self):
        status, said = check_client(STACK.dir / "driver")
        self.assertEqual(status, 0, said)
        self.assertRegex(said, r"\n\d\d passed, 0 failed, 0 skipped\n$")

    def test_go_and_python_sites_accept_each_others_session_cookie(self):
        replica = nodes.start_lazy_replica(STACK)
        sites = self.go_site(replica), self.python_site(replica)
        for writer, reader in sites, reversed(sites):
            _, earlier = visit(writer, value="old")
            _, cookie = visit(writer, earlier, value="new")
            # The replica lags on purpose, so a read with the earlier cookie's session token returns the old value. If
            # the reader ignored the token, the read would be linearizable and return the new value.
            self.assertEqual(visit(reader, earlier), ("old", ""))
            self.assertEqual(visit(reader, cookie), ("new", ""))


if __name__ == "__main__":
    unittest.main()
