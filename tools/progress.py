"""Copies Bazel's messages from stdin to stdout, but shows its progress only twice a minute.

Bazel's own rate limit does not serve for this, because Bazel also reports progress when there is nothing to build.
"""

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


def clock(seconds: float) -> bytes:
    return b"%d:%02d" % divmod(int(seconds), 60)


class Progress:
    def __init__(self) -> None:
        self.due_s: float = INTERVAL_S
        self._latest = b"starting Bazel"
        self._latest_s = 0.0
        self.incomplete_line = b""

    def feed(self, received: bytes, elapsed_s: float) -> bytes:
        """Returns what to print now."""
        *lines, self.incomplete_line = (self.incomplete_line + received).split(b"\n")
        shown = []
        for line in lines:
            if PROGRESS.match(line):
                self._latest, self._latest_s = re.sub(rb"; \d+s .*", b"", line), elapsed_s
            elif not DETAIL.match(line):
                shown.append(line)
        if elapsed_s >= self.due_s:
            # Without a terminal, Bazel reports ever more rarely. An old report must not look like a test that hangs.
            is_old = self._latest_s < self.due_s - INTERVAL_S
            age = b"still running; Bazel's last report, at %s: " % clock(self._latest_s) if is_old else b""
            shown.append(b"%s %s%s" % (clock(elapsed_s), age, self._latest))
            self.due_s = (elapsed_s // INTERVAL_S + 1) * INTERVAL_S
        return b"".join(line + b"\n" for line in shown)


def main() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Bazel still has something to say after Ctrl-C.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    progress, start = Progress(), time.monotonic()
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
