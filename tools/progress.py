"""Copies Bazel's messages from stdin to stdout, but shows its progress only twice a minute.

    progress.py [ARGUMENT OF BAZEL]...

If the arguments name a file for Bazel's build events, the progress includes the number of finished tests.
Bazel's own rate limit does not serve for this, because Bazel also reports progress when there is nothing to build.
"""

import json
import os
import re
import select
import signal
import sys
import time

INTERVAL_S = 30
PROGRESS = re.compile(
    rb"\[[\d,]+ / [\d,]+\] |(Loading|Analyzing|Computing main repo mapping):|Starting local Bazel server"
    rb"|Extracting Bazel installation|\.\.\. still trying to connect|INFO: Build completed successfully")
DETAIL = re.compile(rb"    (currently loading:|Fetching) ")
TESTS_TO_RUN = re.compile(rb"INFO: Found (?:.* and )?(\d+) test target")
BAZELS_TEST_COUNT = re.compile(rb"[\d,]+ / [\d,]+ tests[^;]*; +")


def clock(seconds: float) -> bytes:
    return b"%d:%02d" % divmod(int(seconds), 60)


class TestCounts:
    """Counts the tests in a file of build events while Bazel appends to the file."""

    def __init__(self, events_path: str) -> None:
        self._events_path = events_path
        self._offset = 0
        self.selected = self.finished = self.failed = 0

    def update(self) -> None:
        with open(self._events_path, "rb") as events:
            events.seek(self._offset)
            while (line := events.readline()).endswith(b"\n"):
                self._offset += len(line)
                event = json.loads(line)
                self.selected += "testSize" in event.get("configured", {})
                if "testSummary" in event:
                    self.finished += 1
                    self.failed += event["testSummary"].get("overallStatus") not in ("PASSED", "FLAKY")


class Progress:
    def __init__(self, events_path: str = os.devnull) -> None:
        self._tests = TestCounts(events_path)
        self._tests_to_run = 0  # The events also name the tests that --nobuild_tests_only builds and a filter leaves out.
        self.due_s: float = INTERVAL_S
        self._latest = b"starting Bazel"
        self._latest_s = 0.0
        self.incomplete_line = b""

    def feed(self, received: bytes, elapsed_s: float) -> bytes:
        """Returns what to print now."""
        *lines, self.incomplete_line = (self.incomplete_line + received).split(b"\n")
        shown = []
        for line in lines:
            if found := TESTS_TO_RUN.match(line):
                self._tests_to_run = int(found[1])
            if PROGRESS.match(line):
                self._latest, self._latest_s = re.sub(rb"; \d+s .*", b"", line), elapsed_s
            elif not DETAIL.match(line):
                shown.append(line)
        if elapsed_s >= self.due_s:
            shown.append(b"%s %s" % (clock(elapsed_s), self._describe()))
            self.due_s = (elapsed_s // INTERVAL_S + 1) * INTERVAL_S
        return b"".join(line + b"\n" for line in shown)

    def _describe(self) -> bytes:
        # Without a terminal, Bazel reports ever more rarely. An old report must not look like a test that hangs.
        is_old = self._latest_s < self.due_s - INTERVAL_S
        tests = self._tests
        tests.update()
        if not tests.finished:
            age = b"still running; Bazel's last report, at %s: " % clock(self._latest_s) if is_old else b""
            return age + self._latest
        failures = b" (%d failed)" % tests.failed if tests.failed else b""
        report = b"" if is_old else b"; " + BAZELS_TEST_COUNT.sub(b"", self._latest)
        return b"%d of %d tests finished%s%s" % (tests.finished, self._tests_to_run or tests.selected, failures, report)


def main() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Bazel still has something to say after Ctrl-C.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    options = dict(word.split("=", 1) for word in sys.argv[1:] if "=" in word)
    progress, start = Progress(options.get("--build_event_json_file", os.devnull)), time.monotonic()
    while True:
        readable, _, _ = select.select([0], [], [], max(0, start + progress.due_s - time.monotonic()))
        received = os.read(0, 65536) if readable else b""
        if readable and not received:
            break
        sys.stdout.buffer.write(progress.feed(received, time.monotonic() - start))
        sys.stdout.buffer.flush()
    sys.stdout.buffer.write(progress.incomplete_line)


if __name__ == "__main__":
    main()
