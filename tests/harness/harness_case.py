"""A test case that runs the harness with Tidemark's node, in a temporary folder."""

import unittest

from rig.programs import HARNESS, NODE, run, temporary_folder


class HarnessCase(unittest.TestCase):
    def setUp(self):
        self.folder = temporary_folder(self)
        self.file = self.folder / "t.jsonl"

    def harness(self, status, *words, **variables):
        """Returns stdout, and keeps stderr in `errors`."""
        done = run(HARNESS, *words, status=status, cwd=self.file.parent, env={"HARNESS_NODE": NODE, **variables},
                   timeout=None)
        self.errors = done.stderr
        return done.stdout
