"""What tools/test installs, and what it makes of skipped tests. Bazel and tools/setup are stand-ins."""
import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

STAND_INS = {
    "setup": 'echo "setup $*" >>calls',
    "which_bazel": "echo tools/bazel",
    "bazel": 'echo "$*" >arguments; for word; do case $word in --build_event_json_file=*) cp events "${word#*=}" ;; esac; done',
}
SKIPPED_CASES = ["[  SKIPPED ] File.KeepsOwner (2 ms)", "OK (skipped=1)", "# skipped 2", "ℹ skipped 1", "..SKIPPED: no nginx"]


class Summary(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.dir / "tools").mkdir()
        for name in "test", "toolchain.sh":
            shutil.copy(f"tools/{name}", self.dir / "tools")
        for name, text in STAND_INS.items():
            (self.dir / "tools" / name).write_text(f"#!/bin/sh\n{text}\n")
            (self.dir / "tools" / name).chmod(0o755)

    def summary(self, log, *arguments, status=0):
        """Returns what tools/test prints if the only test passes and has this log."""
        (self.dir / "log").write_text(f"first line\n{log}\n", encoding="utf-8")
        test = {"label": "//a:test"}
        output = {"name": "test.log", "uri": (self.dir / "log").as_uri()}
        events = [{"id": {"testResult": test}, "testResult": {"testActionOutput": [output]}},
                  {"id": {"testSummary": test}, "testSummary": {"overallStatus": "PASSED"}}]
        (self.dir / "events").write_text("\n".join(map(json.dumps, events)))
        done = subprocess.run(["tools/test", *arguments], cwd=self.dir, capture_output=True, encoding="utf-8", check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def test_it_installs_more_than_build_tools_only_on_request(self):
        self.summary("")
        self.summary("", "//clients/...")
        self.assertEqual((self.dir / "calls").read_text(), "setup \n" * 2)
        self.summary("", "--clients")
        self.assertIn("setup --clients", (self.dir / "calls").read_text())
        self.assertNotIn("--clients", (self.dir / "arguments").read_text())

    def test_a_skipped_test_is_listed_with_a_way_to_run_it(self):
        self.assertRegex(self.summary("SKIPPED: no Django"),
                         "(?s)^skipped: //a:test: no Django\n.*tools/test --clients.*\n1 skipped\n0 passed, 0 failed\n$")

    def test_a_test_with_a_skipped_case_passes(self):
        self.assertEqual(self.summary("\n".join(SKIPPED_CASES)), "1 passed, 0 failed\n")

    def test_an_unexpected_skip_fails(self):
        for line in ["SKIPPED: no Django", *SKIPPED_CASES]:
            self.assertEqual(self.summary(f"SKIPPED: no nft\n{line}", "--expected-skips=nft", status=1).splitlines()[0],
                             f"unexpected skip: //a:test: {line}")
        self.assertIn("0 passed, 1 failed", self.summary("SKIPPED: no nft", "--expected-skips=", status=1))

    def test_an_expected_skip_passes(self):
        log = f"{SKIPPED_CASES[0]}\n[  SKIPPED ] 1 test, listed below:\n[  SKIPPED ] File.KeepsOwner\n# skipped 0\nOK"
        self.assertEqual(self.summary(log, "--expected-skips=//a:test: .*KeepsOwner"), "1 passed, 0 failed\n")


if __name__ == "__main__":
    unittest.main()
