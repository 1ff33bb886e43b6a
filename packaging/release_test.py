#!/usr/bin/env python3
"""What git does with a checkout, and what .ci/release builds and refuses."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[1]

# Stands in for tools/package. Its harness prints the command of the node, and fails if that contains the file `broken`.
PACKAGE = r"""#!/bin/sh
mkdir -p dist; echo "$*" | tee -a dist/built
case $* in *arm64*) name=tidemark-1.2.3-linux-aarch64 ;; *) name=tidemark-1.2.3-linux-x86_64 ;; esac
mkdir -p $name/bin
printf '#!/bin/sh\necho "$3"; ! echo "$3" | grep -qsf broken' >$name/bin/tidemark-harness
chmod +x $name/bin/tidemark-harness
tar -czf dist/$name.tar.gz --remove-files $name
"""


class InFolder(unittest.TestCase):
    def copy(self, *names):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in names:
            (self.dir / name).parent.mkdir(exist_ok=True)
            shutil.copy(TOP / name, self.dir / name)

    def call(self, *command, status=0):
        done = subprocess.run(command, cwd=self.dir, env={"PATH": os.environ["PATH"]}, capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return done


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class Checkout(InFolder):
    def test_git_for_windows_changes_no_line_ends(self):
        names = "tools/setup", "tools/toolchain.sh", "Dockerfile", ".bazelrc"
        self.copy(".gitattributes", *names)
        self.call("sh", "-ec", "git init; git add .; git -c core.autocrlf=true checkout-index --all --prefix=windows/")
        self.assertEqual([name for name in names if b"\r" in (self.dir / "windows" / name).read_bytes()], [])

    def test_git_ignores_the_keys_and_tokens_of_the_manual(self):
        manual = "".join(page.read_text(encoding="utf-8") for page in TOP.glob("docs/*.md"))
        files = {file for pair in re.findall(r"node token ([a-z]\S*) .*>([\w.-]+)", manual) for file in pair}
        files |= {f"{folder}/peer-ca.key" for folder in re.findall(r"node certs ([a-z]\S*)", manual)}
        self.assertGreater(len(files), 5)
        self.copy(".gitignore")
        self.call("git", "init")
        self.assertCountEqual(self.call("git", "check-ignore", "tools/certs", "tools/token", *files).stdout.split(), files)


class Release(InFolder):
    def setUp(self):
        self.copy(".ci/release", "tools/version", "tools/package", "tools/toolchain.sh", "tools/cross.sh")
        (self.dir / "tools/version").write_text("#!/bin/sh\necho 1.2.3")
        (self.dir / "tools/package").write_text(PACKAGE)
        (self.dir / "CHANGELOG.md").write_text("## 1.2.30\nlater\n## 1.2.3\nnews\n## 1.2.2\nearlier\n")

    def test_it_builds_for_both_processors_and_prints_only_the_notes(self):
        self.assertEqual(self.call(".ci/release", "v1.2.3").stdout, "news\n")
        self.assertEqual((self.dir / "dist/built").read_text(), "dist\n--arch arm64 dist\n")
        self.assertIn("not empty", self.call(".ci/release", "v1.2.3", status=1).stderr)

    def test_each_published_node_must_replay_the_transcripts(self):
        for processor, emulator in ("x86_64", ""), ("aarch64", "qemu-aarch64 "):
            (self.dir / "broken").write_text(processor)
            done = self.call(".ci/release", "v1.2.3", status=1)
            self.assertRegex(done.stderr, rf"--node={emulator}/\S*-{processor}/bin/tidemark-node\n.*for {processor} does not")
            self.assertEqual(done.stdout, "")
            shutil.rmtree(self.dir / "dist")

    def test_a_wrong_tag_or_missing_notes_build_nothing(self):
        self.assertIn("must be v1.2.3", self.call(".ci/release", "v1.2.4", status=1).stderr)
        (self.dir / "CHANGELOG.md").write_text("## 1.2.2\nearlier\n")
        self.assertIn("no section", self.call(".ci/release", "v1.2.3", status=1).stderr)
        self.assertFalse((self.dir / "dist").exists())


if __name__ == "__main__":
    unittest.main()
