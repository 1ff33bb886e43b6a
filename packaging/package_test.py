#!/usr/bin/env python3
"""Runs tools/package and tools/install with the programs that Bazel has built, and tries what they make."""
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import unittest
import zipfile

sys.dont_write_bytecode = True
sys.path.insert(0, "tests/docs")
from links_test import broken

TOP = pathlib.Path.cwd()
NAMES = "tidemark", "tidemark-node", "tidemark-harness"


def files_in(tree):
    return {str(path.relative_to(tree)) for path in tree.rglob("*") if path.is_file()}


class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))))
        cls.prefix = cls.dir / "my prefix"
        # Nothing of the checkout or of Bazel is to be found by it.
        path = f"{cls.prefix}/bin:/usr/sbin:/usr/bin:/bin:{os.path.dirname(sys.executable)}"  # the last: if the tools are from conda-forge
        cls.environment = {"PATH": path, "HOME": str(cls.dir), "TMPDIR": str(cls.dir),
                           "LANG": "C.UTF-8", "SOURCE_DATE_EPOCH": "1700000000", "DEBEMAIL": "nobody@example.org"}
        for tool, place in ("install", cls.prefix), ("package", cls.dir / "dist"):
            subprocess.run([TOP / "tools" / tool, "--programs", TOP, place], env=cls.environment, check=True)

    def call(self, *command, typed="", status=0):
        done = subprocess.run(command, cwd=self.dir, env=self.environment, input=typed, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done)
        return done.stdout

    def need(self, program):
        if not shutil.which(program, path=self.environment["PATH"]):
            self.skipTest(f"{program} is not installed")

    def package(self):
        self.need("dpkg-deb")
        if "RUNPATH" in self.call("objdump", "-p", self.prefix / "bin/tidemark"):
            self.skipTest("the programs need libraries from conda-forge")
        (package,) = self.dir.glob("dist/*.deb")
        return package

    def test_the_programs_have_one_version(self):
        (version,) = {self.call(name, "--version") for name in NAMES}
        self.assertRegex(version, r"\Atidemark \d+\.\d+\.\d+\n\Z")

    def test_they_find_each_other(self):
        said = self.call("tidemark", "--replayable", typed="write x new\nuse n2\nget x\nrecord session.jsonl\n")
        self.assertRegex(said, r'"new" +served by')
        self.assertIn("1 passed, 0 failed", self.call("tidemark-harness", "replay", "session.jsonl"))
        self.assertIn("tidemark-harness replay first.jsonl", self.call("tidemark-harness", "new", "first"))

    def test_messages_have_the_name_by_which_a_program_was_started(self):
        (self.dir / "kv").symlink_to(self.prefix / "bin/tidemark")
        for command, status, text in [
            (["./kv", "--help"], 0, "Usage: kv "),
            (["tidemark", "--connect", "::1", "get", "x"], 2, "tidemark: "),
            (["tidemark-node", "serve"], 2, "tidemark-node error: --id is missing"),
            (["tidemark-node", "check", "nothing"], 3, "tidemark-node error: "),
            (["tidemark-harness", "replay", "nothing.jsonl"], 2, "tidemark-harness replay: "),
        ]:
            with self.subTest(command=command):
                self.assertIn(text, self.call(*command, status=status))
        for name in NAMES:
            page = (self.prefix / f"share/man/man1/{name}.1").read_text()
            self.assertEqual(re.findall(r".*(?:client_cli|tools/|(?:\(ga|^)(?:node|harness) ).*", page, re.MULTILINE), [])

    def test_the_man_pages_have_every_flag(self):
        for name, *words in [["tidemark"], ["tidemark-node"], ["tidemark-node", "serve"], ["tidemark-node", "replica"],
                             ["tidemark-harness", "replay"]]:
            page = (self.prefix / f"share/man/man1/{name}.1").read_text().replace("\\-", "-")
            flags = re.findall(r"^  (--[a-z-]+)", self.call(name, *words, "--help"), re.MULTILINE)
            self.assertGreater(len(flags), 10)
            for flag in flags:
                self.assertRegex(page, rf"\.TP\n\\fB{flag}\\fR.*\n[^.\n]")
        self.assertIn(".SS\nget KEY", (self.prefix / "share/man/man1/tidemark.1").read_text())

    COMPLETIONS = (
        ("tidemark-node se", ["serve"]),
        ("tidemark-node serve --peer-l", ["--peer-listen"]),
        ("tidemark-node serve --id check --readmit a", ["ask", "auto"]),
        ("tidemark-node dump --k", ["--keys"]),
        ("tidemark --session get --json tr", ["transfer"]),
        ("tidemark import --if", ["--if-missing"]),
        ("tidemark get x --ex", ["--explain"]),
        ("tidemark-harness replay --upd", ["--update"]),
    )

    def test_bash_completes(self):
        script = '. "$1"; shift; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); "_$1"; echo "${COMPREPLY[@]}"'
        for line, offered in self.COMPLETIONS:
            file = self.prefix / "share/bash-completion/completions" / line.split()[0]
            self.assertEqual(sorted(self.call("bash", "-c", script, "-", file, *line.split()).split()), offered, line)

    def test_zsh_completes(self):
        self.need("zsh")
        script = """compadd() { shift; echo ${(M)@:#$PREFIX*} }; compset() { false }
                    file=$1; shift; words=("$@") CURRENT=$# PREFIX=$@[-1]; () { . $file }"""
        for line, offered in self.COMPLETIONS:
            file = self.prefix / f"share/zsh/site-functions/_{line.split()[0]}"
            self.assertEqual(sorted(self.call("zsh", "-fc", script, "-", file, *line.split()).split()), offered, line)

    def test_fish_completes(self):
        self.need("fish")
        for line, offered in self.COMPLETIONS[:2] + self.COMPLETIONS[-2:]:
            file = self.prefix / f"share/fish/vendor_completions.d/{line.split()[0]}.fish"
            said = self.call("fish", "--no-config", "-c", "source $argv[1]; complete -C $argv[2]", file, line)
            self.assertLessEqual(set(offered), {offer.split("\t")[0] for offer in said.splitlines()}, line)

    def test_systemd_accepts_the_units_and_finds_them_hardened(self):
        self.need("systemd-analyze")
        for name in "tidemark.service", "tidemark-replica.service", "tidemark-backup.service":
            unit = self.prefix / "lib/systemd/system" / name
            self.assertNotIn(name, self.call("systemd-analyze", "verify", unit))
            self.call("systemd-analyze", "security", "--offline=true", "--threshold=20", unit)
        self.assertNotIn("tidemark", self.call("systemd-analyze", "verify", unit.with_suffix(".timer")))

    def test_a_reload_needs_no_program_but_the_shell(self):
        for name in "tidemark.service", "tidemark-replica.service":
            unit = (self.prefix / "lib/systemd/system" / name).read_text()
            with subprocess.Popen(["env", "--default-signal=HUP", "cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as service:
                os.write(service.stdin.fileno(), b"x")
                service.stdout.read(1)  # it runs
                words = shlex.split(re.search("^ExecReload=(.*)", unit, re.MULTILINE)[1].replace("${MAINPID}", str(service.pid)))
                self.assertEqual(words[0], "/bin/sh")
                subprocess.run(words, env={"PATH": "/nonexistent"}, check=True)
                self.assertEqual(service.wait(60), -signal.SIGHUP)

    def test_the_archive_has_what_is_installed(self):
        (archive,) = self.dir.glob("dist/*.tar.gz")
        local = self.dir / "local"
        # As on Debian, where one of share/man and man is a link to the other.
        for folder in "bin", "share", "../elsewhere":
            (local / folder).mkdir(parents=True)
        (local / "share/man").symlink_to("../../elsewhere")
        (local / "bin").chmod(0o2775)
        options = re.search(r"tar -C /usr/local (.*) dist/", (TOP / "docs/install.md").read_text())[1]
        # The page uses sudo, and for root that option is the default.
        self.call("tar", "-C", "local", "--same-permissions", *options.split(), archive)
        self.assertEqual((local / "bin").stat().st_mode & 0o7777, 0o2775)
        self.assertTrue((local / "share/man").is_symlink())
        (local / "share/man").unlink()
        (self.dir / "elsewhere").rename(local / "share/man")
        self.assertEqual(files_in(local), files_in(self.prefix))
        self.assertIn("ExecStart=/usr/local/bin/", (self.dir / "local/lib/systemd/system/tidemark.service").read_text())

    def test_the_manual_is_installed_with_its_folders(self):
        installed = files_in(self.prefix / "share/doc/tidemark/docs")
        self.assertLessEqual({"install.md", "internals/design.md", "images/live.png", "images/ratios.svg"}, installed)

    def test_the_installed_manual_has_no_dead_links(self):
        self.assertEqual(broken(self.prefix / "share/doc/tidemark"), [])
        page = (self.prefix / "share/doc/tidemark/docs/operations.md").read_text()
        self.assertIn("[this example](../../../tidemark/tidemark.toml)", page)
        self.assertIn("[monitoring](monitor.md)", page)
        self.assertIn("formats (`node/storage/README.md` in the source tree)", page)

    def test_the_manual_in_the_package_has_no_dead_links(self):
        self.call("dpkg-deb", "--extract", self.package(), "extracted")
        self.assertEqual(broken(self.dir / "extracted/usr/share/doc/tidemark"), [])

    def test_the_configuration_for_nginx_is_installed(self):
        self.assertIn("proxy_next_upstream off;", (self.prefix / "share/tidemark/nginx.conf").read_text())

    def test_the_package_names_its_libraries(self):
        self.assertRegex(self.call("dpkg-deb", "--field", self.package(), "Depends", "Recommends"),
                         r"\ADepends: libc6 \(>= 2\.\d+\), libssl3, passwd\n")

    def test_the_programs_need_no_glibc_after_2_34(self):
        for name in NAMES:
            symbols = re.findall(r"GLIBC_2\.(\d+)\S* +(\S+)", self.call("objdump", "-T", self.prefix / "bin" / name))
            self.assertGreater(len(symbols), 50)
            self.assertEqual([symbol for minor, symbol in symbols if int(minor) > 34], [],
                             f"{name} needs these: replace them in packaging/glibc")

    def test_the_packaged_programs_keep_their_cpp_runtime_from_a_preloaded_library(self):
        self.call("dpkg-deb", "--extract", self.package(), "preloaded")
        libraries = [*pathlib.Path("/usr/lib").glob("*/libstdc++.so.6.*[0-9]"), *pathlib.Path("/usr/lib").glob("*/libjemalloc.so.2")]
        self.assertTrue(libraries)
        for name in NAMES:
            program = self.dir / "preloaded/usr/bin" / name
            # Two runtimes must not share the ids of the locale's facets, but not every version crashes if they do.
            self.assertNotRegex(self.call("nm", "-DC", "--defined-only", program), r"std::.*::id\n")
            for library in libraries:
                self.assertIn("--help", self.call("env", f"LD_PRELOAD={library}", program, "--help"))
        for library in libraries:
            said = self.call("env", f"LD_PRELOAD={library}", "preloaded/usr/bin/tidemark", "--nodes", "3", typed="write x new\nget x\n")
            self.assertIn('"new"', said)

    def test_the_programs_load_no_function_of_openssl_after_3_0(self):
        self.package()
        libraries = self.call("bash", "-c", "objdump -T /usr/lib/$(uname -m)-linux-gnu/lib{ssl,crypto}.so.3")
        versions = {name: version for version, name in re.findall(r"OPENSSL_(3\S*) +(\w+)", libraries.replace(")", ""))}
        used = versions.keys() & self.call("strings", self.prefix / "bin/tidemark-node").split()
        self.assertIn("SSL_new", used)
        self.assertEqual([name for name in used if versions[name] != "3.0.0"], [])

    def image(self):
        self.package()
        (file,) = self.dir.glob("dist/*-image-*.tar")
        with tarfile.open(file) as archive, tarfile.open(fileobj=archive.extractfile("layer.tar.gz")) as layer:
            return file, layer.getmembers()

    def test_the_image_is_small_and_has_only_two_programs(self):
        file, entries = self.image()
        self.assertLess(file.stat().st_size, 15_000_000)
        self.assertEqual([entry.name for entry in entries if entry.isfile() and entry.mode & 0o111 and ".so." not in entry.name],
                         ["usr/bin/tidemark", "usr/bin/tidemark-node"])
        self.assertEqual([entry.name for entry in entries if entry.uid or entry.mode & 0o022], ["tmp", "var/lib/tidemark"])

    def test_each_package_with_programs_has_the_licences_of_their_libraries(self):
        image = " ".join(entry.name for entry in self.image()[1])
        with zipfile.ZipFile(*self.dir.glob("dist/tidemark_server-*.whl")) as wheel:
            listings = [image, " ".join(wheel.namelist()), self.call("dpkg-deb", "--contents", self.package()),
                        self.call("tar", "-tf", *self.dir.glob("dist/tidemark-server-*.tgz"))]
        for listing in listings:
            for name in ("NOTICE", "libabsl", "libboost", "libcli11", "libjemalloc", "libstdc++", "libtomlplusplus",
                         "libxxhash", "libzstd", "nlohmann-json", "common-licenses/GPL"):
                self.assertIn(f"libraries/{name}", listing)
        for name in "libc6", "libssl3", "common-licenses/LGPL-2.1":
            self.assertIn(f"libraries/{name}", image)

    def test_processors_are_not_mixed(self):
        mixed = self.dir / "mixed"
        shutil.copytree(self.prefix / "bin", mixed)
        with (mixed / "tidemark-node").open("r+b") as program:
            program.seek(18)  # the processor in the ELF header
            program.write(bytes([183 if os.uname().machine == "x86_64" else 62]))
        self.assertRegex(self.call(TOP / "tools/package", "--programs", mixed, "place", status=1),
                         r"tidemark-node is for \w+, not for")

    def test_only_portable_files_have_no_processor_in_their_name(self):
        names = [re.sub(r"\d+\.\d+\.\d+", "V", name) for name in files_in(self.dir / "dist")]
        self.assertCountEqual([name for name in names if not re.search("x86_64|amd64|aarch64|arm64", name)],
                              ["SHA256SUMS", "tidemark-V.tgz", "tidemark-V-py3-none-any.whl", "tidemark-chart-V.tgz"])

    def test_the_checksums_cover_both_processors_and_no_other_version(self):
        both, version = self.dir / "both", self.call("tidemark", "--version").split()[-1]
        both.mkdir()
        other = f"tidemark-{version}-linux-other.tar.gz"
        for name in other, f"{other}.asc", f"tidemark-{version}1.tgz":
            (both / name).touch()
        self.call(TOP / "tools/package", "--programs", TOP, "both")
        checked = self.call("env", "-C", both, "sha256sum", "--check", "--strict", "SHA256SUMS")
        self.assertCountEqual(re.findall(r"(.*): OK", checked), files_in(self.dir / "dist") - {"SHA256SUMS"} | {other})

    def test_the_archive_of_the_chart_has_all_its_files(self):
        self.assertCountEqual(self.call("tar", "-tf", *self.dir.glob("dist/tidemark-chart-*.tgz")).split(),
                              [f"tidemark/{name}" for name in files_in(TOP / "packaging/helm/tidemark") | {"LICENSE"}])

    def test_the_image_names_its_version_and_processor(self):
        version = self.call("tidemark", "--version").split()[-1]
        with tarfile.open(self.image()[0]) as archive:
            (manifest,) = json.load(archive.extractfile("manifest.json"))
            image = json.load(archive.extractfile(manifest["Config"]))
        self.assertEqual(image["config"]["Labels"]["org.opencontainers.image.version"], version)
        self.assertIn(f"tidemark:{version}-{image['architecture']}", manifest["RepoTags"])

    def test_install_builds_once_and_a_release_twice(self):
        checkout = self.dir / "checkout"
        for name in "tools", "packaging":
            shutil.copytree(TOP / name, checkout / name)
        for name in "docs", "README.md", "LICENSE":
            (checkout / name).symlink_to(TOP / name)
        bazel = f'[ "$1" != info ] || exec echo "{TOP}"; echo "bazel $*"; mkdir -p ~/.cache/tidemark/release-counts'
        for name, text in {"setup": "", "bazel": bazel}.items():
            (checkout / "tools" / name).write_text(f"#!/bin/sh\n{text}\n")
        for tool, profiles in ("install", [[]]), ("release", [["generate"], ["use"]]):
            builds = re.findall(r"^bazel .*--config=opt.*", self.call(checkout / "tools" / tool, "built"), re.MULTILINE)
            self.assertEqual([re.findall(r"profile-(generate|use)=", build) for build in builds], profiles)

    def test_lintian_finds_no_error(self):
        self.need("lintian")
        self.call("lintian", "--fail-on=error", self.package())

    def test_a_node_that_runs_is_replaced(self):
        with subprocess.Popen([self.prefix / "bin/tidemark-node"], stdin=subprocess.PIPE) as node:
            self.call(TOP / "tools/install", "--programs", TOP, self.prefix)
            self.assertIsNone(node.poll())

    def test_wrong_arguments_install_nothing(self):
        (self.dir / "file").touch()
        for words, status, text in [
            (["file/below"], 1, "cannot write to"),
            (["~/place"], 1, "has not expanded"),
            (["--programs", "nowhere", "place"], 1, "nowhere has no tidemark"),
            (["--arch", "vax", "place"], 2, 'cannot build for "vax"'),
            (["one", "two"], 2, "--programs"),
            (["--prefix=place"], 2, "--programs"),
        ]:
            for tool in "install", "package":
                with self.subTest(tool=tool, words=words):
                    self.assertIn(text, self.call(TOP / "tools" / tool, *words, status=status))
                    self.assertEqual(files_in(self.dir / "place"), set())


if __name__ == "__main__":
    unittest.main()
