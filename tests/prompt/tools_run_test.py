"""Which arguments tools/run gives the client. Bazel and the programs have stand-ins."""

import os
import shutil
import subprocess
import unittest

from rig.programs import temporary_folder, write_program


class ToolsRun(unittest.TestCase):
    def test_the_small_node_is_added_only_if_the_client_starts_nodes(self):
        top = temporary_folder(self)
        shutil.copytree("tools", top / "tools")
        for name, text in {"tools/setup": "", "tools/which_bazel": f"echo {top}/bazel", "node/without_serve/node": "",
                           "bazel": f'[ "$1" != info ] || echo {top}', "client_cli/client_cli": 'echo "$@"'}.items():
            write_program(top / name, f"#!/bin/sh\n{text}\n")
        starting = ["", "--json", "--nodes 5 --trace", "--nodes=5", "-c ping", "--data-dir d get x", "--timeout-ms"]
        others = ["get x", "--json get x", "--timeout-ms 9 --raw get x", "--session=1 get x", "--json backup check f",
                  "--connect db1", "--node=mine"]
        for words in starting + others:
            given = subprocess.check_output([top / "tools/run", *words.split()], text=True, env={"PATH": os.environ["PATH"]})
            added = [f"--node={top}/node/without_serve/node"] if words in starting else []
            self.assertEqual(given.split(), added + words.split())


if __name__ == "__main__":
    unittest.main()
