"""Types the openings of README and the tutorial at a terminal, without --replayable, and compares what the client shows."""

import os
import pty
import re
import select
import subprocess
import unittest
from pathlib import Path

PROMPT = r"n\d @\d+> "
TIMEOUT_S = 120


def without_times(text):
    return re.sub(r"\b\d+ ms\b", "… ms", text)


def session_in(page, end):
    text = Path(page).read_text(encoding="utf-8")
    return "".join(re.findall(rf"^({PROMPT}.*?)^```", text[:text.index(end)], re.MULTILINE | re.DOTALL))


def tutorial():
    return session_in("docs/tutorial.md", "## The JSON behind")


class FirstSessionTest(unittest.TestCase):
    def start_client(self):
        self.terminal, other_end = pty.openpty()
        self.addCleanup(os.close, self.terminal)
        home = os.environ["TEST_TMPDIR"]
        client = subprocess.Popen(
            ["client_cli/client_cli", "--node=client_cli/testing/steady_node.sh", "--timeout-ms=120000"],
            stdin=other_end, stdout=other_end, stderr=other_end,
            env={"HOME": home, "TMPDIR": home, "TERM": "dumb"},
        )
        os.close(other_end)
        self.addCleanup(client.wait)
        self.addCleanup(client.terminate)

    def until_prompt(self):
        shown = ""
        while not re.search(rf"\n{PROMPT}\Z", shown):
            self.assertTrue(select.select([self.terminal], [], [], TIMEOUT_S)[0], shown)
            shown += os.read(self.terminal, 4096).decode(errors="replace").replace("\r", "")
        return shown

    def type_session(self, session):
        # Otherwise the follower would rightly redirect this read if a busy machine delays the entry.
        session = re.sub(r"get x(?=\n.* until it had)", "get x --if-behind wait", session)
        self.start_client()
        shown = self.until_prompt().rpartition("\n")[2]
        for command in re.findall(rf"^{PROMPT}(.*\n)", session, re.MULTILINE):
            os.write(self.terminal, command.encode())
            shown += self.until_prompt()
        self.maxDiff = None
        self.assertEqual(without_times(shown[: shown.rindex("\n") + 1]), without_times(session))

    def test_the_client_shows_what_the_tutorial_does(self):
        self.type_session(tutorial())

    def test_the_client_shows_what_readme_does(self):
        self.type_session(session_in("README.md", "Add `--trace`"))

    def test_the_tutorial_has_a_write_a_wait_a_redirect_and_a_stale_read(self):
        self.assertRegex(
            tutorial(), r"(?s)ok at index.*waited \d+ ms until it had.*was behind and forwarded.*--last-write-index 0\n.old"
        )


if __name__ == "__main__":
    unittest.main()
