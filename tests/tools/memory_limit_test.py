"""Each tool that builds limits the number of compilers on a machine with many cores. Bazel is a stand-in that fails."""
import os
import shutil
import subprocess
import unittest

from rig.programs import temporary_folder, write_program


class MemoryLimit(unittest.TestCase):
    def test_each_tool_limits_the_jobs_and_ends_if_the_build_fails(self):
        top = temporary_folder(self)
        for name in "tools", "examples/web":
            shutil.copytree(name, top / name)
        for name, text in {"tools/setup": "", "bin/nproc": "echo 100000",
                           "tools/bazel": f"echo \"$@\" >>'{top}/calls'; exit 1"}.items():
            write_program(top / name, f"#!/bin/sh\n{text}\n")
        (top / "tools/functions.py").touch()  # tools/coverage imports this module, and uses it only after the build
        commands = ["tools/run", "tools/demo", "tools/coverage", "examples/web/run"]
        if not shutil.which("tidemark-harness"):  # with an installed harness, this tool builds nothing
            commands.append("tools/like_maelstrom true")
        for command in commands:
            with self.subTest(command):
                (top / "calls").write_text("")
                done = subprocess.run(command.split(), cwd=top, env={"PATH": f"{top}/bin:{os.environ['PATH']}", "HOME": top},
                                      stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
                self.assertRegex((top / "calls").read_text(), r"\Abuild --jobs=\d+ .*\n\Z", done.stderr)
                self.assertEqual(done.returncode, 1)


if __name__ == "__main__":
    unittest.main()
