#!/usr/bin/env python3
"""A program that may not enter a directory says so, and does not guess what is in it."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

PROGRAMS = {name: os.path.abspath(f"{name}/{name}") for name in ("node", "client_cli", "harness")}
AS_USER = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.getuid() == 0 else []
SERVE = "node serve --id n1 --cluster n1=127.0.0.1:0 --client-listen 127.0.0.1:0"
COMMANDS = [
    f"{SERVE} --data-dir data", f"{SERVE} --data-dir data --bootstrap", f"{SERVE} --data-dir data/n1", f"{SERVE} --data-dir data/n1/$x",
    "node serve --dev --client-listen 127.0.0.1:0 --http-listen 127.0.0.1:0 --data-dir data/n1",
    "node check data", "node dump data/n1", "node upgrade data", "node upgrade data/n1",
    "node certs data/n1 n1", "node token data/n1/tokens app read",
    "client_cli --data-dir data/n1 -c status",
    "harness replay data/n1/a.jsonl", "harness replay data/n1", "harness rerun data/n1/a", "harness new data/n1/b",
    "harness run --bin data/n1/program",
]


class Permissions(unittest.TestCase):
    def test_the_real_error_is_reported(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))))
        closed = folder / "data/n1"
        closed.mkdir(parents=True)
        for name in "a.jsonl", "identity":
            (closed / name).touch()
        self.addCleanup(closed.chmod, 0o700)
        closed.chmod(0)
        if AS_USER and not (shutil.which("setpriv") and subprocess.call([*AS_USER, "test", "!", "-x", closed]) == 0):
            self.skipTest("root cannot give up its rights here")
        for mode in 0, 0o400:  # with the second one, the directory can be listed
            closed.chmod(mode)
            for command in COMMANDS:
                program, *words = command.split()
                with self.subTest(command=command, mode=mode):
                    done = subprocess.run([*AS_USER, PROGRAMS[program], *words], cwd=folder, stdin=subprocess.DEVNULL,
                                          capture_output=True, text=True, timeout=120, check=False)
                    self.assertGreater(done.returncode, 0)
                    self.assertIn("Permission denied", done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
