"""What tools/test installs and selects, and what it makes of tests that have not run. Bazel and tools/setup are stand-ins."""
import json
import os
import shutil
import subprocess
import unittest
from unittest import mock

from rig.programs import temporary_folder, write_program

STAND_INS = {
    "setup": 'echo "setup $*" >>calls',
    "bazel": '[ "$1" != query ] || case $3 in *"${RENAMED:-none}"*) echo "no such target $RENAMED" >&2; exit 7 ;; esac\n'
             '[ "$1" != query ] || if [ "$3" = //... ]; then exec cat rules; else exec cat tests; fi\n'
             'echo "$*" >arguments; for word; do case $word in --build_event_json_file=*) cp events "${word#*=}" ;; esac; done',
}
SKIPPED_CASES = ["[  SKIPPED ] File.KeepsOwner (2 ms)", "OK (skipped=1)", "# skipped 2", "ℹ skipped 1", "..SKIPPED: no nginx"]


class Summary(unittest.TestCase):
    def setUp(self):
        self.dir = temporary_folder(self)
        (self.dir / "tools").mkdir()
        for name in "build.sh", "progress.py", "summary.py", "test", "toolchain.sh", "unrun_tests.py":
            shutil.copy(f"tools/{name}", self.dir / "tools")
        for name, text in STAND_INS.items():
            write_program(self.dir / "tools" / name, f"#!/bin/sh\n{text}\n")

    def summary(self, log, *arguments, status=0, not_run=(), elsewhere=(), options=(), more_events=()):
        """Returns what tools/test prints if one test passes with this log.

        `not_run` has one tag of each other test among the targets, and `elsewhere` of each test in the rest of the tree.
        """
        rules = ""
        for name, package, tags in ("tests", "a", ("test", *not_run)), ("rules", "b", elsewhere):
            rules += "".join(f'<rule class="sh_test" name="//{package}:{tag}"><list name="tags"><string value="{tag}"/></list></rule>'
                             for tag in tags)
            (self.dir / name).write_text(f'<query>{rules}<rule class="cc_library" name="//{name}:library"/></query>')
        (self.dir / "log").write_text(f"first line\n{log}\n", encoding="utf-8")
        test = {"label": "//a:test"}
        output = {"name": "test.log", "uri": (self.dir / "log").as_uri()}
        events = [{"id": {"optionsParsed": {}}, "optionsParsed": {"cmdLine": options}},
                  {"id": {"testResult": test}, "testResult": {"testActionOutput": [output]}},
                  {"id": {"testSummary": test}, "testSummary": {"overallStatus": "PASSED"}}, *more_events]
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

    def test_the_slow_tests_are_counted_with_a_way_to_run_them(self):
        options = ["--test_tag_filters=-full", "--test_tag_filters=-slow,-extended"]
        self.assertRegex(self.summary("", not_run=["slow", "extended", "replayed-by-suite"], options=options),
                         "^2 tests were left out.*--config=full.*\n1 passed, 0 failed\n$")

    def test_the_tests_beyond_the_main_ones_are_counted_with_the_ways_to_run_them(self):
        said = self.summary("", not_run=["slow"], elsewhere=["small", "full", "replayed-by-suite"], options=["--test_tag_filters=-slow"])
        self.assertEqual(said, "3 tests were left out; `tools/test //...` runs 2 of them, and `tools/test --config=full` runs all "
                               "tests\n1 passed, 0 failed\n")
        self.assertEqual(self.summary("", "//...", not_run=["full"], options=["--test_tag_filters=-full"]),
                         "1 test was left out; `tools/test --config=full` runs all tests\n1 passed, 0 failed\n")

    def selection(self, *arguments):
        """Returns whether Bazel is told to leave out the slow tests, and the targets."""
        self.summary("", *arguments)
        options, _, targets = (self.dir / "arguments").read_text().partition(" -- ")
        return "--test_tag_filters=-extended,-full,-slow" in options, targets.split()

    def test_only_the_main_tests_run_by_default(self):
        for arguments in [], ["--jobs=1"], ["--config=ci", "--test_output=all"]:
            without_slow, targets = self.selection(*arguments)
            self.assertTrue(without_slow)
            self.assertIn("//testdata:transcripts", targets)
            self.assertNotIn("//...", targets)

    def test_a_run_of_all_tests_fails_if_a_main_test_has_been_renamed(self):
        for label in "//tests/docs:typed_test", "//tests/harness:page_test":  # the list adds one, and takes the other away
            with mock.patch.dict(os.environ, RENAMED=label):
                self.assertRegex(self.summary("", "//...", status=1), "(?s)^.*main_tests.*\n1 passed, 1 failed\n$")
                self.assertEqual(self.summary("", "//a:test"), "1 passed, 0 failed\n")

    def test_the_ten_slowest_tests_are_listed_on_request_before_the_last_line(self):
        events = [{"id": {"testSummary": {"label": f"//a:{seconds}"}},
                   "testSummary": {"overallStatus": "FAILED" if seconds == 100 else "PASSED",
                                   "totalRunDurationMillis": str(seconds * 1000)}}
                  for seconds in (3, 100, 1, 9, 20, 4, 5, 6, 7, 8, 2)]
        slowest = [f"{seconds:6} s  //a:{seconds}" for seconds in (100, 20, 9, 8, 7, 6, 5, 4, 3, 2)]
        verdict = ["failed: //a:100", "11 passed, 1 failed"]
        said = self.summary("", "--slowest", "--expected-skips=", status=1, more_events=events)
        self.assertEqual(said.splitlines(), ["The slowest tests:", *slowest, *verdict])
        self.assertNotIn("--slowest", (self.dir / "arguments").read_text())
        self.assertEqual(self.summary("", status=1, more_events=events).splitlines(), verdict)

    def test_options_that_choose_tests_choose_among_all_tests(self):
        for option in ("--clients", "--config=full", "--config full", "--config=asan", "--config=tsan", "--config=hosts",
                       "--test_filter=Log.*", "--test_tag_filters=slow", "--test_size_filters small"):
            self.assertEqual(self.selection("--jobs=1", *option.split()), (True, ["//..."]), option)

    def test_named_targets_run_even_if_they_are_slow(self):
        for targets in ["//..."], ["//a:test", "-//a:other"]:
            self.assertEqual(self.selection(*targets), (False, targets))

    def test_a_test_fails_if_no_tag_explains_why_the_test_did_not_run(self):
        for tag in "external", "manual", "slow":
            said = self.summary("", not_run=[tag], options=["--test_tag_filters=-long"], status=1)
            self.assertRegex(said, f"^did not run.*//a:{tag}\nfailed: //a:{tag}\n1 passed, 1 failed\n$")

    def test_a_file_of_tests_that_no_target_runs_is_a_failure(self):
        (self.dir / "new_test.py").touch()
        self.assertEqual(self.summary("", status=1),
                         "no target runs this file: new_test.py\nfailed: new_test.py\n1 passed, 1 failed\n")
        self.assertEqual(self.summary("", "//a:test"), "1 passed, 0 failed\n")

    def test_tests_that_the_users_filters_leave_out_are_counted(self):
        for option in "--test_size_filters=small", "--test_tag_filters=test", "--test_tag_filters=-external":
            self.assertEqual(self.summary("", not_run=["external"], options=[option]),
                             "1 test was left out by your filters\n1 passed, 0 failed\n")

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
