"""What the tests of this folder share: today's programs, and the samples of the releases."""

import json
import os
import subprocess
import tarfile
import tempfile
import unittest
from pathlib import Path

from nodes import TIMEOUT_S, Body

HERE = Path(__file__).absolute().parent
# Bazel starts a test in the folder that has the programs. Elsewhere, start it in bazel-bin.
NODE = Path("node/node").absolute()
CLIENT = Path("client_cli/client_cli").absolute()
HARNESS = Path("harness/harness").absolute()
EXAMPLE = Path("testdata/released/example").absolute()
ROUTE_EXAMPLE = Path("testdata/released/route_example").absolute()
THREE = ["n1", "n2", "n3"]


class InFolder(unittest.TestCase):
    """A test with an empty folder of its own."""

    def setUp(self) -> None:
        temporary = tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))
        self.addCleanup(temporary.cleanup)
        self.folder = Path(temporary.name)
        self.data = self.folder / "data"

    def unpack(self, sample: str) -> Body:
        """Puts a sample into the folder, and returns what its clients know."""
        with tarfile.open(HERE / f"{sample}.tar.xz") as archive:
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
