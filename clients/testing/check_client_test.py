"""Checks that our clients pass tidemark_server.check_client, and that deliberately faulty clients fail it."""

import pathlib
import re
import sys
import unittest

from checking import SERVER, check_client

HERE = pathlib.Path(__file__).absolute().parent
PAGE = (HERE.parents[1] / "docs/any-language.md").read_text()
# Maps each deliberate bug in faulty_driver.py to the scenario that must catch it and the expected failure message.
MISTAKES = {
    "drops the token": ("own-write", "carried no token"),
    "lets the token go back": ("late-reply", "but its `get` carried"),
    "lets the token go back to an earlier term": ("late-reply-of-old-leader", "but its `get` carried"),
    "compares indexes as text": ("own-write", "higher only as text"),
    "compares indexes as text when calls overlap": ("late-reply", "higher only as text"),
    "waits for ever for a body": ("half-a-value", "waited for the rest of a body"),
    "takes a timeout for a failure": ("unknown-at-timeout", '"failed" instead of "unknown"'),
    "retries without an id": ("lost-reply", "no header Tidemark-Once, and one `add` counted [2-9] times"),
    "reuses an id": ("new-ids", r"gave \[1, 1, 1, 1\]"),
    "forgets open writes": ("first-unanswered", "while write 2 was open"),
    "reports an unknown outcome as a failure": ("unknown-at-refusal", '"failed" instead of "unknown"'),
    "trusts its token after an unknown outcome": ("unknown-at-refusal", "missed the write"),
    "hides a loss": ("swapped-cluster", 'null instead of "lost"'),
    "does not fail over": ("dead-endpoints", "`get` should have succeeded"),
    "accepts any signature": ("forged-cookie", "carried the token"),
}


def answering(answer):
    return sys.executable, "-uc", f"import sys\nfor _ in sys.stdin: print({answer!r})"


class CheckClient(unittest.TestCase):
    def assert_passes(self, *arguments):
        status, said = check_client(*arguments)
        self.assertEqual(status, 0, said)
        self.assertRegex(said, r"\n\d\d passed, 0 failed, 0 skipped\n$")

    def test_the_python_package_passes(self):
        self.assert_passes(sys.executable, HERE / "check_driver.py")

    def test_the_javascript_package_passes(self):
        self.assert_passes("node", HERE / "check_driver.js")

    def test_each_deliberate_client_mistake_is_caught_by_its_scenario(self):
        for mistake, (scenario, words) in MISTAKES.items():
            with self.subTest(mistake):
                status, said = check_client("--only", scenario, sys.executable, HERE / "faulty_driver.py", mistake)
                self.assertRegex(said, rf"^FAILED  {scenario}: .*{words}.* See docs/any-language\.md#[\w-]+\n")
                self.assertEqual((status, said.splitlines()[-1]), (1, "0 passed, 1 failed, 0 skipped"))

    def test_the_faulty_client_passes_when_its_deliberate_mistakes_are_disabled(self):
        scenarios = ",".join(scenario for scenario, _ in MISTAKES.values())
        self.assert_passes("--only", scenarios, sys.executable, HERE / "faulty_driver.py", "none")

    def test_a_client_need_not_take_the_token_of_a_hedged_attempt_that_lost(self):
        status, said = check_client("--only", "own-write,killed-leader", sys.executable, HERE / "faulty_driver.py",
                                    "none, but it hedges")
        self.assertEqual((status, said.splitlines()[-1]), (0, "2 passed, 0 failed, 0 skipped"), said)

    def test_each_scenario_refers_to_an_existing_section_of_the_manual(self):
        source = (SERVER / "python/tidemark_server/check_client/_scenarios.py").read_text()
        named = set(re.findall(r'^@_scenario\("([^"]+)"', source, re.MULTILINE))
        headings = {line.lower().replace(" ", "-") for line in re.findall("^#+ (.*)", PAGE, re.MULTILINE)}
        self.assertTrue(named and named <= headings, named - headings)

    def test_a_scenario_is_skipped_if_the_driver_lacks_the_feature_that_it_needs(self):
        status, said = check_client("--only", "late-reply,signed-cookie", *answering('{"id": 1, "value": []}'))
        self.assertEqual((status, said.splitlines()[-1]), (0, "0 passed, 0 failed, 2 skipped"))

    def test_a_broken_driver_or_command_is_reported_with_exit_status_2(self):
        for arguments, reason in [((), "give the command"), (("--only", "nothing", "true"), "no scenario 'nothing'"),
                                  ((HERE / "missing",), "cannot start"), (("true",), "has ended"),
                                  (answering("Notice: hello"), "printed 'Notice: hello'"),
                                  (answering('{"id": 1}'), "must be a list")]:
            with self.subTest(reason):
                status, said = check_client(*arguments)
                self.assertIn(reason, said)
                self.assertEqual(status, 2)


if __name__ == "__main__":
    unittest.main()
