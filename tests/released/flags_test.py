"""Today's programs accept the flags that the manual of the last release shows, with their values."""

import unittest

from samples import CLIENT, HARNESS, NODE, SAMPLES_FOLDER, InFolder

PROGRAMS = {"node": NODE, "client_cli": CLIENT, "harness": HARNESS}


def uses():
    """Yields each command of flags.txt, alone and with each flag and value."""
    for line in filter(None, (SAMPLES_FOLDER / "lists/flags.txt").read_text().splitlines()):
        if line.startswith("["):
            command = line.strip("[]").split()
            yield command, []
            continue
        flag, _, values = line.partition(" ")
        for value in values.split("|"):
            yield command, [flag, *value.split()]


class Flags(InFolder):
    def complains_of_the_unknown_flag_only(self, command, words):
        """The unknown flag keeps the program from doing anything."""
        said = self.run_program(PROGRAMS[command[0]], *command[1:2], *words, "--unknown",
                                *command[2:], status=2)
        return said.splitlines()[0].endswith(("not expected: --unknown", "unknown flag --unknown"))

    def test_all_are_accepted(self):
        tried = sorted({(tuple(command), tuple(words)) for command, words in uses()})
        self.assertGreater(len(tried), 300)
        refused = [use for use in tried if not self.complains_of_the_unknown_flag_only(*use)]
        self.assertEqual(refused, [])

    def test_a_missing_flag_or_value_would_be_noticed(self):
        for command in {tuple(command) for command, _ in uses()}:
            self.assertFalse(self.complains_of_the_unknown_flag_only(command, ["--gone"]), command)
        self.assertFalse(self.complains_of_the_unknown_flag_only(["node"], ["--clock", "gone"]))


if __name__ == "__main__":
    unittest.main()
