"""The client without --connect. The test runs in a network namespace, where the default ports are its own."""

import os
import re
import shutil
import subprocess
import unittest

from loopback import NODE, TIMEOUT, Stack
from rig import namespaces
from rig.programs import CLIENT, run, temporary_folder
from rig.terminal import Terminal

LOCALES = "/usr/lib/locale"


class Newcomer(unittest.TestCase):
    def client(self, *words, given="", status=0, **variables):
        done = run(CLIENT, *words, given=given, status=status, env=variables)
        return done.stdout, done.stderr

    def test_without_a_node(self):
        for words, status in (["get", "x"], 3), (["write", "x", "1"], 3), (["status"], 1), (["--timeout-ms=100", "lock", "l", "--", "true"], 3):
            self.assertIn("tidemark-node serve --dev", self.client(*words, status=status)[1])
        self.assertNotIn("--dev", self.client("gte", "x", status=2)[1])
        self.assertRegex(self.client("--nodes=1", given="write x 1")[1], r"^note: this cluster is temporary[^-]*$")

    def test_with_a_node(self):
        stack = self.enterContext(Stack())
        dev = stack.start([NODE, "serve", "--dev", "--data-dir", stack.dir / "data"], 7411)
        # The node is a child process. It would outlive a SIGKILL for a moment, and hold the next test's port.
        stack.callback(dev.wait, TIMEOUT)
        stack.callback(dev.terminate)
        self.client("write", "x", "kept", "--timeout-ms=60000")
        self.assertRegex(self.client("--nodes=1", given="write x lost")[1], "temporary.*--connect localhost")
        self.assertEqual(self.client("read", "x"), ('"kept"\n', ""))
        self.assertNotIn("--dev", self.client("delete", "none", status=1)[1])
        self.assertIn("set TIDEMARK_CONNECT", self.client("get", "x", status=2, TIDEMARK_URL="db1")[1])

    def copy_of_client(self):
        """Returns a folder with the client, which has no harness beside it."""
        folder = temporary_folder(self)
        shutil.copy(CLIENT, folder / "client")
        return folder

    def prompt(self, folder, *lines, hidden=None, **variables):
        """Types each line at its prompt, while the folder `hidden` looks empty. Returns all that is shown."""
        hide = ["unshare", "-m", "sh", "-c", 'mount -n -t tmpfs none "$0" && exec "$@"', hidden] if hidden else []
        terminal = self.enterContext(Terminal(
            [*hide, folder / "client", "--node=node/node", "--nodes=1", "--timeout-ms=60000"],
            env={"PATH": os.environ["PATH"], "TMPDIR": str(folder), "LD_LIBRARY_PATH": str(folder), "TERM": "dumb",
                 **variables}))
        shown = ""
        for line in *lines, "exit":
            shown += terminal.until(r"@\d+> \Z")
            terminal.press(f"{line}\n")
        return shown + terminal.until_closed()

    def test_a_system_without_a_shell_is_not_told_to_install_anything(self):
        folder = self.copy_of_client()
        shown = self.prompt(folder, "help", f"diagram {folder}/saved", hidden="/bin")
        self.assertIn("which this system does not have", shown)
        self.assertNotRegex(shown, "(?i)install|bazel|--replayable")

    def test_recording_is_suggested_where_the_harness_exists_or_can_be_built(self):
        folder = self.copy_of_client()
        self.assertIn("--replayable", self.prompt(folder))
        (folder / "tidemark-harness").touch(0o755)
        self.assertIn("--replayable", self.prompt(folder, hidden="/bin"))

    def refuses_all_but_ascii(self, folder, **variables):
        shown = self.prompt(folder, "write k plain", "write k é", "write k\té", "get k", hidden=LOCALES, **variables)
        self.assertEqual(shown.count("nothing was done, because the line has other characters than ASCII"), 2, shown)
        self.assertIn('"plain"', shown)

    @unittest.skipUnless(os.path.isdir(LOCALES), "this system has its locales elsewhere")
    def test_without_a_utf8_locale_only_ascii_can_be_typed(self):
        self.refuses_all_but_ascii(self.copy_of_client())

    @unittest.skipUnless(os.path.isdir(LOCALES) and shutil.which("localedef"), "no locale can be compiled here")
    def test_a_latin1_locale_is_no_substitute_for_utf8(self):
        folder = self.copy_of_client()
        characters = "".join(f"<U{code:04X}> \\x{code:02x}\n" for code in range(256))
        (folder / "charmap").write_text(f"<code_set_name> ISO-8859-1\nCHARMAP\n{characters}END CHARMAP\n")
        # The missing categories cause warnings and the status 1.
        subprocess.run(["localedef", "-c", "-f", folder / "charmap", folder / "latin"],
                       input=b"LC_CTYPE\nprint <U0020>..<U007E>\nEND LC_CTYPE\n", capture_output=True, check=False)
        self.assertTrue((folder / "latin/LC_CTYPE").exists())
        self.refuses_all_but_ascii(folder, LOCPATH=str(folder), LC_CTYPE="latin")

    def test_help_lists_the_commands_for_a_real_cluster(self):
        listed = set(re.findall(r"^  ([a-z][a-z-]*) ", self.client("--help")[0], re.MULTILINE))
        self.assertLessEqual({"get", "scan", "lock", "delete-prefix", "backup", "health"}, listed)
        self.assertNotIn("heal", listed)

    def test_a_real_cluster_gets_one_piece_of_advice_that_fits(self):
        stack = self.enterContext(Stack())
        stack.start([NODE, "serve", "--id=n1", "--cluster=n1=127.0.0.1:7412,n2=127.0.0.1:7422", "--in-memory", "--bootstrap",
                     "--request-timeout-ms=100"], 7411)
        self.assertRegex(self.client("read", "x", status=1)[1], r"nothing was done; a new cluster begins [^;`]*$")


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
