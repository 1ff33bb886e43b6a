#!/usr/bin/env python3
"""Installs the wheels and npm packages as docs/app-tests.md says, runs that page's examples, and tries the clusters."""
import base64
import contextlib
import csv
import hashlib
import json
import os
import pathlib
import platform
import re
import shutil
import signal
import socket
import subprocess
import sys
import tarfile
import tempfile
import unittest
import zipfile

from rig.pages import blocks_in, examples

sys.dont_write_bytecode = True
from loopback import TIMEOUT, wait_for

TOP = pathlib.Path.cwd()
PROGRAMS = pathlib.Path(os.environ.get("PROGRAMS", TOP))
# Debian installs pip and pytest for its own python3, but its Node.js is too old.
PATH = f"{os.path.dirname(shutil.which('node') or '/usr/bin/node')}:/usr/bin:/bin:{os.environ['PATH']}"
DIR = pathlib.Path()
MISSED = r'"theme" was read with the token new .*, and missed the write at index \d'


def setUpModule():
    global DIR
    DIR = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))))
    subprocess.run([TOP / "tools/package", "--programs", PROGRAMS, DIR / "dist"], check=True,
                   env={"PATH": PATH, "HOME": DIR, "TMPDIR": DIR})


def node_program():
    return next(path for path in (PROGRAMS / "node/node", PROGRAMS / "node") if path.is_file())


def need(*command):
    if subprocess.run(["env", *command], env={"PATH": PATH}, capture_output=True, check=False).returncode:
        print(f"SKIPPED: `{' '.join(command)}` fails here (tools/setup --clients installs it)")
        raise unittest.SkipTest(command[0])


def blocks(section):
    text = re.search(rf"^## {section}\n(.*?)^## ", (TOP / "docs/app-tests.md").read_text(), re.MULTILINE | re.DOTALL)[1]
    return [block for language, block in blocks_in(text) if language]


def built(pattern):
    (file,) = DIR.glob(f"dist/{pattern}")
    return file


class Files(unittest.TestCase):
    def test_the_wheels_are_valid_and_depend_on_nothing(self):
        for pattern in "tidemark-*-py3-none-any.whl", f"tidemark_server-*-py3-none-manylinux_2_*_{platform.machine()}.whl":
            with self.subTest(pattern), zipfile.ZipFile(built(pattern)) as wheel:
                name, version, tag = built(pattern).stem.split("-", 2)
                info = f"{name}-{version}.dist-info"
                self.assertIn(f"\nTag: {tag}\n", wheel.read(f"{info}/WHEEL").decode())
                self.assertNotIn(b"Requires-Dist", wheel.read(f"{info}/METADATA"))
                *recorded, _ = csv.reader(wheel.read(f"{info}/RECORD").decode().splitlines())
                self.assertEqual([row[0] for row in recorded], wheel.namelist()[:-1])
                for file, digest, _ in recorded:
                    self.assertEqual(base64.urlsafe_b64decode(digest.removeprefix("sha256=") + "="),
                                     hashlib.sha256(wheel.read(file)).digest())

    def test_the_npm_package_names_its_platform_and_depends_on_nothing(self):
        need("node", "--version")
        with tarfile.open(built("tidemark-server-*.tgz")) as package:
            manifest = json.load(package.extractfile("package/package.json"))
        cpu = subprocess.check_output(["node", "-p", "process.arch"], env={"PATH": PATH}, text=True).strip()
        self.assertEqual((manifest["os"], manifest["cpu"]), (["linux"], [cpu]))
        self.assertEqual([key for key in manifest if re.search("dependencies|scripts", key, re.IGNORECASE)], [])

    def test_all_have_the_version_of_the_programs(self):
        version = subprocess.check_output([node_program(), "--version"], text=True).split()[-1]
        self.assertEqual({re.search(r"\d+\.\d+\.\d+", file.name)[0] for file in DIR.glob("dist/tidemark*")}, {version})

    def test_a_program_that_needs_another_library_is_refused(self):
        tree = DIR / "tree"
        (tree / "bin").mkdir(parents=True)
        (tree / "bin/tidemark").symlink_to(shutil.which("openssl", path=PATH))
        (tree / "bin/tidemark-node").symlink_to(node_program())
        done = subprocess.run([sys.executable, TOP / "packaging/archives.py", "servers", tree, tree],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "tidemark needs .*libssl.so.3")
        self.assertEqual(os.listdir(tree), ["bin"])


class Language:
    """The tests for both helpers. A subclass has the scripts. Each script that waits ends when its stdin does."""

    @classmethod
    def install(cls, section):
        cls.app = DIR / f"my {section} app"
        cls.app.mkdir()
        (cls.app / "dist").symlink_to(DIR / "dist")
        cls.environment = {
            "PATH": f"{cls.app}/venv/bin:{cls.app}/node_modules/.bin:{PATH}", "HOME": cls.app, "LANG": "C.UTF-8",
            "npm_config_offline": "true", "npm_config_audit": "false", "npm_config_update_notifier": "false"}
        install, *cls.examples = blocks(section)
        subprocess.run(["bash", "-c", f"{cls.PREPARE} && {install}"], cwd=cls.app, env=cls.environment, check=True)

    def setUp(self):
        self.tmp = pathlib.Path(tempfile.mkdtemp(prefix="a b ", dir=DIR))
        self.environment = self.environment | {"TMPDIR": self.tmp}

    def call(self, *command, status=0, typed="", **variables):
        done = subprocess.run(command, cwd=self.app, env=self.environment | variables, text=True, check=False, input=typed,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def start(self, script):
        process = self.enterContext(subprocess.Popen(
            [*self.RUN, script], cwd=self.app, env=self.environment, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, start_new_session=True))
        self.addCleanup(process.kill)
        return process

    def leftovers(self):
        """The processes and files of this test's clusters."""
        found = os.listdir(self.tmp)
        for file in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
            with contextlib.suppress(OSError):
                found += [int(file.parent.name)] * (bytes(self.tmp) in file.read_bytes())
        return found

    def test_the_programs_are_installed_and_find_each_other(self):
        self.assertRegex(self.call("tidemark", "--nodes=3", typed="write x new\nuse n2\nget x\n"), r'"new" +served by')
        self.assertIn("tidemark-node error: --id is missing", self.call("tidemark-node", "serve", status=2))

    def test_a_killed_cluster_comes_back_with_its_data_whatever_the_variables_say(self):
        said = self.call(*self.RUN, self.RESTARTS, TIDEMARK_IN_MEMORY="true", TIDEMARK_CONFIG="nowhere.toml",
                         http_proxy="http://127.0.0.1:1")
        self.assertEqual(said, "kept\nthe cluster is closed\n")
        self.assertEqual(self.leftovers(), [])

    def test_a_lazy_replica_shows_another_users_write_after_catching_up(self):
        self.assertEqual(self.call(*self.RUN, self.CATCHES_UP).split(), ["missing", "there"])
        self.assertEqual(self.leftovers(), [])

    def test_a_node_that_cannot_start_gives_its_message_without_the_timeout(self):
        self.assertRegex(self.call(*self.RUN, self.BAD_FLAG), r"^n\d has exited with status 2:\n.*--no-such-flag")
        self.assertEqual(self.leftovers(), [])

    def test_a_cluster_that_is_not_ready_gives_its_logs(self):
        self.assertRegex(self.call(*self.RUN, self.NO_QUORUM), r"(?s)^the cluster is not ready after .*n1 listens")

    def test_nothing_is_left_however_the_process_ends(self):
        def signal_all(process):
            for pid in [found for found in self.leftovers() if isinstance(found, int)] + [process.pid]:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGTERM)

        for name, end in {"without close": lambda process: process.stdin.close(),
                          "SIGKILL": lambda process: process.kill(),
                          "SIGKILL for the group": lambda process: os.killpg(process.pid, signal.SIGKILL),
                          "SIGTERM for each process": signal_all}.items():
            with self.subTest(name):
                process = self.start(self.WAITS)
                self.assertIn("127.0.0.1:", process.stdout.readline())
                self.assertGreater(len(self.leftovers()), 3)
                end(process)
                process.wait(TIMEOUT)
                wait_for(lambda: not self.leftovers(), "the cleanup")

    def test_parallel_clusters_keep_their_ports_while_a_node_is_down(self):
        processes = [self.start(self.WAITS) for _ in range(3)]
        ports = [[int(address.split(":")[1]) for address in process.stdout.readline().split()] for process in processes]
        self.assertEqual(len({port for each in ports for port in each}), 9)
        for *_, of_killed_node in ports:
            with socket.socket() as other:
                self.assertRaisesRegex(OSError, "in use", other.bind, ("127.0.0.1", of_killed_node))


class Python(Language, unittest.TestCase):
    PREPARE = "python3 -m venv --without-pip --system-site-packages venv && hash -r"
    RUN = "python3", "-uc"
    IMPORTS = "import os, sys, tidemark; from tidemark_server import *\n"
    WAITS = IMPORTS + "c = Cluster(); c.nodes[2].kill(); print(*c.addresses); sys.stdin.read()"
    CATCHES_UP = IMPORTS + """
with Cluster(1, replicas=1, lazy_replicas=1) as c:
    tidemark.Client(c.replicas[0].endpoint).put("x", "there")
    for _ in range(2):
        print(tidemark.Client(c.endpoints).get("x", session=tidemark.Session("new")) or "missing")
        c.catch_up()"""
    BAD_FLAG = IMPORTS + """
try: Cluster(flags=["--no-such-flag"], timeout=1e6)
except ClusterError as error: print(error)"""
    # The clock stands still until n1 has logged that it listens.
    NO_QUORUM = IMPORTS + """
import itertools, pathlib, time
ticks, tmp = itertools.count(), pathlib.Path(os.environ["TMPDIR"])
time.monotonic = lambda: next(ticks) if any("n1 listens" in log.read_text() for log in tmp.glob("*/n1.log")) else 0
try: Cluster(2, flags=["--cluster", "n3=127.0.0.1:1"], timeout=2)
except ClusterError as error: print(error)"""
    RESTARTS = IMPORTS + """
with Cluster() as c:
    tidemark.Client(c.leader().endpoint).put("x", "kept")
    for node in c.nodes: node.kill()
    for node in c.nodes: node.start()
    c.wait_until_ready()
    print(tidemark.Client(c.endpoints[1]).get("x"))
c.close()
try: c.nodes[0].start()
except ClusterError as error: print(error)"""

    @classmethod
    def setUpClass(cls):
        need("python3", "-c", "import pip, pytest, venv")
        cls.install("Python")

    def test_the_page(self):
        tests, command, conftest = self.examples
        (self.app / "test_theme.py").write_text(tests)
        self.assertRegex(self.call("bash", "-c", command), r"= 3 passed in")
        self.assertEqual([found for found in self.leftovers() if "pytest-of" not in str(found)], [])
        (self.app / "test_theme.py").write_text(tests.replace(", session=user", ""))
        self.assertRegex(self.call("bash", "-c", command, status=1), MISSED)
        (self.app / "test_shared.py").write_text(conftest + """
import tidemark
def test_write(tidemark_cluster): tidemark.Client(tidemark_cluster.endpoints).put("x", 1)
def test_read(tidemark_cluster): assert tidemark.Client(tidemark_cluster.endpoints).get("x") == 1""")
        self.assertIn("2 passed", self.call("python3", "-m", "pytest", "test_shared.py"))

    def test_a_shared_cluster_without_lazy_replicas_refuses_the_marker(self):
        tests, _, conftest = self.examples
        (self.app / "test_shared.py").write_text(conftest.replace(", lazy_replicas=1", "") + tests)
        said = self.call("python3", "-m", "pytest", "test_shared.py", "-k", "next", status=1)
        self.assertIn("ignores the marker", said)

    def test_the_runner_for_django(self):
        need("python3", "-c", "import django")
        (self.app / "runner.py").write_text(*blocks("Django"))
        (self.app / "lost.py").write_text("""
import unittest, tidemark.django
SECRET_KEY, TEST_RUNNER = "secret", "runner.Runner"
class Lost(unittest.TestCase):
    def test(self):
        tidemark.django.client().put("theme", "dark")
        assert tidemark.django.client().get("theme", session=tidemark.Session("new"))""")
        self.assertRegex(self.call("python3", "-m", "django", "test", "--settings=lost", "lost", status=1), MISSED)

    def test_the_examples_of_readme(self):
        application = examples("README.md", "python")[0]
        script = f"""import os, tidemark_server
with tidemark_server.Cluster(nodes=1, lazy_replicas=1) as cluster:
    os.environ["TIDEMARK_URL"] = cluster.endpoints[0]
    exec({application!r})"""
        self.assertEqual(self.call(*self.RUN, script), "light\n")

    def test_pytest_shows_the_logs_and_the_nodes_message(self):
        (self.app / "test_fails.py").write_text("""
import pytest
def test_fails(tidemark_cluster): assert False
@pytest.mark.tidemark_cluster(flags=["--heartbeat-ms", "often"])
def test_cannot_start(tidemark_cluster): pass""")
        said = self.call("python3", "-m", "pytest", "--strict-markers", "test_fails.py", status=1)
        for text in "1 failed, 1 error", "n3 listens for clients", '--heartbeat-ms: "often"':
            self.assertIn(text, said)

    def test_a_forked_child_neither_ends_the_cluster_nor_keeps_it(self):
        process = self.start(self.IMPORTS + """
with Cluster(1) as c:
    if not os.fork(): sys.exit()
    os.wait()
    print(c.leader().name)
    os.fork()
    sys.stdin.read()""")
        self.assertEqual(process.stdout.readline(), "n1\n")
        children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children")
        wait_for(lambda: not children.exists() or len(children.read_text().split()) == 3, "the second child")
        process.kill()
        wait_for(lambda: not self.leftovers(), "the cleanup")


class JavaScript(Language, unittest.TestCase):
    PREPARE = "echo {} >package.json"
    RUN = "node", "--input-type=module", "-e"
    IMPORTS = 'import { Client } from "tidemark"; import { startCluster } from "tidemark-server";'
    WAITS = IMPORTS + "const c = await startCluster(); await c.nodes[2].kill(); console.log(...c.addresses); process.stdin.resume()"
    CATCHES_UP = IMPORTS + """
      import { Session } from "tidemark";
      const c = await startCluster({ nodes: 1, replicas: 1, lazyReplicas: 1 });
      await new Client(c.replicas[0].endpoint).put("x", "there");
      for (const _ of [1, 2]) {
        console.log(await new Client(c.endpoints).get("x", { session: new Session("new") }) ?? "missing");
        await c.catchUp();
      }
      await c.report({ clear: true });
      await c.close()"""
    PRINT = ".catch((error) => console.log(error.message))"
    BAD_FLAG = IMPORTS + 'await startCluster({ flags: ["--no-such-flag"], timeoutMs: 1e9 })' + PRINT
    NO_QUORUM = IMPORTS + """
      const fs = await import("node:fs");
      const listens = () => fs.readdirSync(process.env.TMPDIR).map((name) => `${process.env.TMPDIR}/${name}/n1.log`)
        .some((log) => fs.existsSync(log) && fs.readFileSync(log).includes("n1 listens"));
      let now = 0;
      performance.now = () => (now += listens() ? 1000 : 0);
      await startCluster({ nodes: 2, flags: ["--cluster", "n3=127.0.0.1:1"], timeoutMs: 2000 })""" + PRINT
    RESTARTS = IMPORTS + """
      const c = await startCluster();
      await new Client((await c.leader()).endpoint).put("x", "kept");
      for (const node of c.nodes) await node.kill();
      for (const node of c.nodes) await node.start();
      await c.waitUntilReady();
      console.log(await new Client(c.endpoints[1]).get("x"));
      { await using disposed = c; }
      await c.nodes[0].start().then(() => console.log("still open"), () => c.close());
      await c.nodes[0].start()""" + PRINT

    @classmethod
    def setUpClass(cls):
        need("npm", "--version")
        cls.install("JavaScript")

    def test_the_page(self):
        tests, command = self.examples
        (self.app / "theme.test.mjs").write_text(tests)
        self.assertRegex(self.call("bash", "-c", command), r"pass 1\n")
        (self.app / "theme.test.mjs").write_text(tests.replace(", { session: user }", ""))
        self.assertRegex(self.call("bash", "-c", command, status=1), MISSED)
        self.assertEqual(self.leftovers(), [])

    def test_wrong_options_are_named(self):
        script = "".join(f"await startCluster({options}){self.PRINT};"
                         for options in ("1", "{ size: 1 }", "{ nodes: 0 }", '{ flags: "--x" }'))
        self.assertRegex(self.call(*self.RUN, self.IMPORTS + script), "an object.*\nunknown option: size\nnodes .*\nflags ")

    def test_the_library_has_the_files_that_npm_packs(self):
        shutil.copytree(TOP / "clients/js", self.app / "source")
        (packed,) = json.loads(self.call("npm", "pack", "--dry-run", "--json", "./source"))
        with tarfile.open(built("tidemark-[0-9]*.tgz")) as package:
            self.assertCountEqual(package.getnames(), [f"package/{file['path']}" for file in packed["files"]])


if __name__ == "__main__":
    unittest.main()
