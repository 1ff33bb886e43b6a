"""Which arguments tools/run gives the client. Bazel and the programs have stand-ins."""

import os
import shutil
import subprocess
import unittest

from rig.programs import temporary_folder, write_program


class ToolsRun(unittest.TestCase):
    def setUp(self):
        self.top = top = temporary_folder(self)
        shutil.copytree("tools", top / "tools")
        for name, text in {"tools/setup": "", "node/without_serve/node": "",
                           "tools/bazel": f'if [ "$1" = info ]; then echo {top}; else echo "$@" >{top}/built; fi',
                           "client_cli/client_cli": 'echo "$@"', "client_cli/replayable/client_cli": 'echo replayable "$@"'}.items():
            write_program(top / name, f"#!/bin/sh\n{text}\n")

    def given(self, words):
        return subprocess.check_output([self.top / "tools/run", *words.split()], text=True, env={"PATH": os.environ["PATH"]}).split()

    def test_a_replayable_session_builds_the_small_harness_unless_it_has_other_nodes(self):
        for words, added, target in [("--replayable", ["replayable", f"--node={self.top}/node/without_serve/node"], "//client_cli:for_recording"),
                                     ("--replayable --node=mine", [], "//client_cli")]:
            self.assertEqual(self.given(words), added + words.split())
            self.assertEqual((self.top / "built").read_text().split()[-1], target)

    def test_the_small_node_is_added_only_if_the_client_starts_nodes(self):
        starting = ["", "--json", "--nodes 5 --trace", "--nodes=5", "-c ping", "--data-dir d get x", "--timeout-ms"]
        others = ["get x", "--json get x", "--insecure-network get x", "--timeout-ms 9 --raw get x", "--session=1 get x", "--json backup check f",
                  "--connect db1", "--node=mine"]
        for words in starting + others:
            added = [f"--node={self.top}/node/without_serve/node"] if words in starting else []
            self.assertEqual(self.given(words), added + words.split())


if __name__ == "__main__":
    unittest.main()
