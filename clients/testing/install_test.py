"""Builds both packages, installs them outside the source tree, and runs their examples there."""

import os
import pathlib
import shutil
import subprocess
import sys
import unittest

from languages import has_node
from stack import Cluster, Stack

CLIENTS = pathlib.Path(__file__).absolute().parents[1]
PIP = [sys.executable, "-m", "pip", "--isolated", "--disable-pip-version-check", "--no-cache-dir"]
OFFLINE = ["--no-build-isolation", "--no-index"]


class Install(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = cls.enterClassContext(Stack())
        cluster = Cluster(stack, os.environ["NODE_PROGRAM"], size=1)
        cluster.settle()
        cls.dir, cls.endpoint = stack.dir, cluster.endpoints[0]
        cls.checkout = cls.dir / "checkout"
        for package in "python", "js":
            shutil.copytree(CLIENTS / package, cls.checkout / "clients" / package)

    def run_in(self, folder, *command, **variables):
        folder.mkdir(exist_ok=True)
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.dir), **variables}
        done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def tour_python(self, name, source):
        folder = self.dir / name
        self.run_in(folder, *PIP, "install", *OFFLINE, "--target", "site", source)
        self.assertTrue((folder / "site/tidemark/py.typed").exists())
        shutil.copy(CLIENTS / "python/examples/tour.py", folder)
        self.assertEqual(
            self.run_in(folder, sys.executable, "tour.py", self.endpoint, PYTHONPATH="site"),
            "changes: dark light\nscan: [('tour/theme', 'light')]\nmirror: light\nelsewhere: light\n")

    def test_python_from_a_wheel(self):
        self.run_in(self.dir / "built", *PIP, "wheel", *OFFLINE, self.checkout / "clients/python")
        wheel, = (self.dir / "built").glob("tidemark-*-py3-none-any.whl")
        self.tour_python("wheel", wheel)

    def test_python_from_git(self):
        for words in ["init"], ["add", "."], ["commit", "-m."]:
            self.run_in(self.checkout, "git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words)
        self.tour_python("git", f"git+file://{self.checkout}#subdirectory=clients/python")

    @unittest.skipUnless(has_node() and shutil.which("npm"), "there is no Node.js or no npm here")
    def test_javascript_from_an_archive(self):
        folder = self.dir / "npm"
        npm = ["npm", "--offline", "--no-audit", "--no-fund", "--no-update-notifier"]
        archive = self.run_in(folder, *npm, "pack", self.checkout / "clients/js").split()[-1]
        (folder / "package.json").write_text("{}")
        self.run_in(folder, *npm, "install", f"./{archive}")
        self.assertEqual({file.name for file in (folder / "node_modules/tidemark").glob("*.d.ts")},
                         {"index.d.ts", "express.d.ts", "fastify.d.ts", "next.d.ts", "openfeature.d.ts", "web.d.ts"})
        shutil.copy(CLIENTS / "js/examples/tour.mjs", folder)
        self.assertEqual(self.run_in(folder, "node", "tour.mjs", self.endpoint),
                         "changes: dark light\nscan: tour/theme light\nmirror: light\nelsewhere: light\n")
        both = """for (const name of ["", "/express", "/fastify", "/next", "/openfeature", "/web"]
        .map((end) => `tidemark${end}`))
        import(name).then((imported) => {
          const required = Object.entries(require(name));
          console.log(required.length > 0 && required.every(([key, value]) => imported[key] === value));
        })"""
        self.assertEqual(self.run_in(folder, "node", "-e", both), "true\n" * 6)


if __name__ == "__main__":
    unittest.main()
