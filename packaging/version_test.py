#!/usr/bin/env python3
"""All files of the source tree have the version of protocol/version.h, and tools/version sets them all."""
import json
import pathlib
import shutil
import subprocess
import tempfile
import tomllib
import unittest

TOP = pathlib.Path(__file__).resolve().parents[1]
FILES = ("protocol/version.h", "MODULE.bazel", "clients/js/package.json", "clients/python/pyproject.toml",
         "node/net/http/openapi.json", "docs/app-tests.md", "docs/upgrading.md", "docs/containers.md", "Dockerfile")


class Version(unittest.TestCase):
    def tool(self, top, *arguments, status=0):
        done = subprocess.run([top / "tools/version", *arguments], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout + done.stderr

    def copy(self):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in *FILES, "tools/version", "README.md":
            (top / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(TOP / name, top / name)
        return top

    def test_the_source_tree_has_one_version(self):
        self.assertRegex(self.tool(TOP), r"\A\d+\.\d+\.\d+\n\Z")

    def test_one_command_sets_all(self):
        top = self.copy()
        self.tool(top, "7.10.2")
        self.assertEqual(self.tool(top), "7.10.2\n")
        header, module, npm, python, openapi, page, *_ = ((top / name).read_text() for name in FILES)
        self.assertEqual({json.loads(npm)["version"], tomllib.loads(python)["project"]["version"],
                          json.loads(openapi)["info"]["version"]}, {"7.10.2"})
        self.assertIn('kVersion = "7.10.2"', header)
        self.assertEqual(module.count("7.10.2"), 1)
        self.assertIn("dist/tidemark_server-7.10.2-", page)
        self.assertIn("image.tag=7.10.2", (top / "docs/containers.md").read_text())

    def test_a_chart_gets_the_version_for_itself_and_its_image(self):
        top = self.copy()
        chart = top / "packaging/helm/tidemark/Chart.yaml"
        chart.parent.mkdir(parents=True)
        text = 'version: 0.0.1\nappVersion: "0.0.1"\nkubeVersion: "1.30.0"\n'
        chart.write_text(text)
        self.assertIn("Chart.yaml has 0.0.1", self.tool(top, status=1))
        self.tool(top, "7.10.2")
        self.assertEqual(chart.read_text(), text.replace("0.0.1", "7.10.2"))

    def test_each_file_with_another_version_is_named(self):
        top = self.copy()
        self.tool(top, "7.10.2")
        for name in FILES:
            text = (top / name).read_text()
            (top / name).write_text(text.replace("7.10.2", "7.10.3"))
            self.assertIn(f"{name} has 7.10.3", self.tool(top, status=1))
            (top / name).write_text(text)

    def test_what_is_no_version_changes_nothing(self):
        top = self.copy()
        for word in "1.2", "v1.2.3", "1.02.3", "--help":
            self.assertIn("X.Y.Z", self.tool(top, word, status=2))
        self.assertEqual(self.tool(top), self.tool(TOP))


if __name__ == "__main__":
    unittest.main()
