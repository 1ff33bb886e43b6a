"""What the tests of this folder share: today's programs, and the samples of the releases."""

import json
import os
import subprocess
import tarfile
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from nodes import TIMEOUT_S, Body

SAMPLES_FOLDER = Path(__file__).absolute().parents[2] / "testdata/released"
# Bazel starts a test in the folder that has the programs. Elsewhere, start it in bazel-bin.
NODE = Path("node/node").absolute()
CLIENT = Path("client_cli/client_cli").absolute()
HARNESS = Path("harness/harness").absolute()
THREE = ["n1", "n2", "n3"]
# The commits of 0.1, 0.2 and so on.
RELEASES = ["2ea0cca", "3293cd5b", "1d17fce3", "ab4b5c65", "b30c5f9d", "426d0031", "fbbc2ba5", "316dc22c", "e8bb32c7",
            "fbb5706c", "79f7e9b0", "4135b40f", "492a44cc", "05b83ef8", "effe706a", "1f85c316", "66259eb1"]
NEWEST_LEVEL = 5


def releases_from(first: str) -> list[str]:
    return RELEASES[RELEASES.index(first):]


def since(first: str) -> Callable[[Callable[[Any, str], None]], Callable[[Any], None]]:
    """Runs a test of InFolder for the release `first` and for each later one, each time in an empty folder."""
    def decorate(test: Callable[[Any, str], None]) -> Callable[[Any], None]:
        def for_each_release(case: InFolder) -> None:
            for release in releases_from(first):
                with case.subTest(release=release):
                    case.setUp()
                    test(case, release)
        return for_each_release
    return decorate


class InFolder(unittest.TestCase):
    """A test with an empty folder of its own."""

    def setUp(self) -> None:
        temporary = tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))
        self.addCleanup(temporary.cleanup)
        self.folder = Path(temporary.name)
        self.data = self.folder / "data"

    def unpack(self, sample: str) -> Body:
        """Puts a sample into the folder, and returns what its clients know."""
        with tarfile.open(SAMPLES_FOLDER / f"{sample}.tar.xz") as archive:
            archive.extraction_filter = getattr(tarfile, "data_filter", None)
            archive.extractall(self.folder)
        return json.loads((self.folder / "known.json").read_text())

    def run_program(self, *words: str | Path, status: int | None = 0, stdin: str = "") -> str:
        """Runs a program in the folder, and returns its stdout and stderr."""
        done = subprocess.run(words, cwd=self.folder, input=stdin, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT_S, check=False)
        if status is not None:
            self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout
