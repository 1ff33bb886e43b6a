"""How the tools run Bazel: progress, the number of jobs, and the disk cache. Bazel and the compiler are stand-ins."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import unittest

from progress import Progress
from rig.programs import temporary_folder, write_program

GIB = 1 << 30
THREE_TESTS_AND_A_LIBRARY = '{"configured": {"testSize": "SMALL"}}\n' * 3 + '{"configured": {}}\n'


def finished(status):
    """Returns the events of a test with two shards."""
    return '{"testResult": {}}\n' * 2 + json.dumps({"testSummary": {"overallStatus": status}}) + "\n"


class InFolder(unittest.TestCase):
    def setUp(self):
        self.dir = temporary_folder(self)

    def write(self, name, text):
        path = self.dir / name
        write_program(path, f"{text}\n")
        return path

    def write_bazel(self, commands):
        self.write("bin/bazel", f'#!/bin/sh\n[ "$1" != --version ] || exec echo bazel 8.7.0\n{commands}')

    def shell(self, command):
        environment = {"PATH": f"{self.dir}/bin:{os.environ['PATH']}", "HOME": self.dir}
        return subprocess.run(["bash", "-euo", "pipefail", "-c", f"root=$PWD; . tools/build.sh; {command}"],
                              env=environment, capture_output=True, text=True, check=False)


class WithoutATerminal(InFolder):
    def test_the_latest_progress_is_shown_twice_a_minute_even_while_bazel_is_silent(self):
        progress = Progress()
        self.assertEqual(progress.feed(b"Loading: \n[1 / 1,200] Compiling a.cc\n[2 / 1,2", 1), b"")
        self.assertEqual(progress.feed(b"00] Compiling b.cc; 7s linux-sandbox\n", 29), b"")
        self.assertEqual([progress.feed(b"", second) for second in (30, 59, 60)],
                         [b"0:30 [2 / 1,200] Compiling b.cc\n", b"",
                          b"1:00 still running; Bazel's last report, at 0:29: [2 / 1,200] Compiling b.cc\n"])

    def test_finished_tests_are_counted_while_bazel_is_silent(self):
        events = self.enterContext((self.dir / "events").open("wb", buffering=0))
        progress, last = Progress(events.name), finished("PASSED")
        for second, written, said, shown in [
            (30, THREE_TESTS_AND_A_LIBRARY, b"[1 / 9] Compiling a.cc\n", b"0:30 [1 / 9] Compiling a.cc\n"),
            (59, finished("PASSED"), b"[7 / 9] 1 / 3 tests; Testing //a; 7s linux-sandbox\n", b""),
            (60, finished("TIMEOUT"), b"", b"1:00 2 of 3 tests finished (1 failed); [7 / 9] Testing //a\n"),
            (90, last[:-5], b"", b"1:30 2 of 3 tests finished (1 failed)\n"),
            (120, last[-5:], b"", b"2:00 3 of 3 tests finished (1 failed)\n"),
        ]:
            events.write(written.encode())
            self.assertEqual(progress.feed(said, second), shown)

    def test_tests_that_are_only_built_are_left_out_of_the_total(self):
        (self.dir / "events").write_text(THREE_TESTS_AND_A_LIBRARY + finished("PASSED"))
        shown = Progress(self.dir / "events").feed(b"INFO: Found 12 targets and 2 test targets...\n", 30)
        self.assertIn(b"0:30 1 of 2 tests finished", shown)

    def test_the_tests_are_counted_in_the_file_that_bazel_is_given(self):
        (self.dir / "events").write_text(THREE_TESTS_AND_A_LIBRARY + finished("PASSED"))
        self.write_bazel("echo '[7 / 9] Testing //a' >&2")
        self.write("sitecustomize.py", "import itertools, time\ntime.monotonic = itertools.count(step=30).__next__")
        done = self.shell('PYTHONPATH=$HOME run_bazel test --build_event_json_file="$HOME/events" -- //a')
        self.assertIn(" 1 of 3 tests finished; [7 / 9] Testing //a\n", done.stderr)

    def test_a_start_with_nothing_to_build_is_silent(self):
        said = (b"Starting local Bazel server and connecting to it...\nLoading: 0 packages loaded\n    currently loading: a\n"
                b"Analyzing: target //a\n[0 / 1] [Prepa] stable-status.txt\nINFO: Build completed successfully, 1 total action\n")
        self.assertEqual(Progress().feed(said, 5), b"")

    def test_errors_and_the_exit_status_pass_through(self):
        self.write_bazel("echo result; printf 'Loading: \\nERROR: a.cc\\nno newline' >&2; exit 3")
        done = self.shell("run_bazel test")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (3, "result\n", "ERROR: a.cc\nno newline"))


class FailedBuild(InFolder):
    def last_line_of(self, tool, status):
        """Runs a tool whose Bazel ends each build with this status."""
        checkout = self.dir / "checkout"
        shutil.copytree("tools", checkout / "tools", dirs_exist_ok=True)
        self.write("checkout/tools/setup", "#!/bin/sh")
        self.write_bazel(f"echo ERROR >&2; exit {status}")
        done = self.shell(f"cd {checkout}; tools/{tool} 2>&1")
        self.assertNotEqual(done.returncode, 0)
        return done.stdout.splitlines()[-1]

    def test_the_last_line_names_the_way_to_the_tools_from_conda_forge(self):
        for tool in "run", "test", "release --no-profile programs":
            self.assertIn("tools/setup --conda", self.last_line_of(tool, 1), tool)

    def test_an_interruption_gets_no_such_advice(self):
        self.assertRegex(self.last_line_of("test", 8), r"^0 passed, \d+ failed$")
        self.assertEqual(self.last_line_of("run", 8), "ERROR")

    def test_the_advice_is_not_given_to_somebody_who_has_taken_it(self):
        self.shell('mkdir -p "$conda_toolchain" && touch "$conda_toolchain/installed-by-tools-setup"')
        self.assertEqual(self.last_line_of("run", 1), "The build has failed, and the errors are above.")


class Jobs(InFolder):
    def test_jobs_are_limited_only_if_the_memory_is_too_small_for_the_cores(self):
        for cores, mib, option in (16, 8000, "--jobs=5"), (16, 300, "--jobs=1"), (16, 32000, ""), (2, 4000, ""):
            self.assertEqual(self.shell(f"job_limit {cores} {mib}").stdout.strip(), option)

    def test_the_limit_gives_way_to_the_users_own(self):
        self.write_bazel('echo "$@"')
        self.write("bin/nproc", "#!/bin/sh\necho 100000")
        self.assertRegex(self.shell("run_bazel build --jobs=auto").stdout, r"^build --jobs=\d+ .*--jobs=auto$")
        self.write(".bazelrc", "build --jobs=1")
        self.assertEqual(self.shell("run_bazel build").stdout, "build --color=no --curses=no\n")

    def test_the_variables_of_openmp_hide_no_cores(self):
        self.write_bazel('echo "$@"')
        self.write("bin/nproc", '#!/bin/sh\necho "${OMP_NUM_THREADS:-${OMP_THREAD_LIMIT:-100000}}"')
        self.assertIn("--jobs=", self.shell("export OMP_NUM_THREADS=1 OMP_THREAD_LIMIT=1; run_bazel build").stdout)

    def test_the_smallest_limit_of_the_machine_and_the_cgroups_counts(self):
        self.write("proc/meminfo", "MemTotal: 16777216 kB\nMemAvailable: 8388608 kB")
        self.write("proc/self/cgroup", "4:memory:/old\n0::/outer/inner")
        for file, limit, mib in [("outer/inner/memory.max", "max", 8192), ("outer/memory.max", 4 * GIB, 4096),
                                 ("memory.max", 3 * GIB, 3072), ("outer/inner/memory.high", 2 * GIB, 2048),
                                 ("memory/old/memory.limit_in_bytes", GIB, 1024)]:
            self.write(f"sys/fs/cgroup/{file}", limit)
            self.assertEqual(self.shell('available_memory_mib "$HOME"').stdout, f"{mib}\n")


class DiskCache(InFolder):
    def options_of(self, compiler, bazel="4.2.3"):
        self.write("bin/bazel", f'#!/bin/sh\nif [ "$1" = --version ]; then echo bazel {bazel}; else cat "${{1#*=}}"; fi')
        self.write("bin/gcc", f"#!/bin/sh\necho {compiler}")
        return self.shell("tools/bazel build --config=ci").stdout

    def cache_of(self, compiler):
        return pathlib.Path(re.search("--disk_cache=(.*)'", self.options_of(compiler))[1])

    def test_each_bazel_guards_the_cache_with_the_flag_that_it_knows(self):
        old, new = " --experimental_guard_against_concurrent_changes\n", " --guard_against_concurrent_changes=full\n"
        for bazel, flag in [("4.2.3", old), ("8.2.1", old), ("8.3.0", new), ("8.10.0", new), ("9.0.0", new)]:
            self.assertIn(flag, self.options_of("12.2.0", bazel), bazel)

    def test_the_users_options_do_not_give_bazel_the_config_ci_a_second_time(self):
        self.write("bin/bazel", '#!/bin/sh\nif [ "$1" = --version ]; then echo bazel 4.2.3; else shift; echo "$@"; fi')
        self.write("bin/gcc", "#!/bin/sh\necho 16.2.0")
        shutil.copytree("tools", self.dir / "tools")
        command = '"$HOME/tools/bazel" build --config=ci //node'
        self.assertEqual(self.shell(command).stdout, "build --config=ci //node\n")
        self.write("user.bazelrc", "build --config=ci")
        self.assertEqual(self.shell(command).stdout, "build //node\n")

    def test_each_compiler_has_a_cache_of_its_own(self):
        self.assertEqual(self.cache_of("12.2.0"), self.cache_of("12.2.0"))
        self.assertNotEqual(self.cache_of("12.2.0"), self.cache_of("14.2.0"))

    def test_the_files_that_were_used_least_recently_are_removed_above_the_bound(self):
        files = [self.write(self.cache_of(compiler) / "cas" / name, "") for compiler, name in ((12, "a"), (14, "b"), (14, "c"))]
        for used, file in enumerate(files):
            os.truncate(file, 3 * GIB)  # sparse
            os.utime(file, (used, 0))
        self.cache_of(14)
        self.assertEqual([file.exists() for file in files], [False, True, True])


if __name__ == "__main__":
    unittest.main()
