#!/usr/bin/env python3
"""Replays checked transcripts in which `read_back` meets a write that has no commit_index."""
import json
import unittest

from harness_case import HarnessCase

STOCK = {"start": ["n1"], "args": ["--stock-replies"]}  # sends a commit_index only in a session
PLAIN = {"start": ["n1"]}
RYW = {"check": "ryw"}
WIPE = {"restart": "n1", "wipe": True}
READ_BACK = {"read_back": True}


def write(client="c1", key="x", **more):
    return {"src": client, "dest": "n1", "body": {"type": "write", "key": key, "value": f"of {client}", **more}}


class ReadBack(HarnessCase):
    def replay(self, status, lines, *flags):
        self.file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        return self.harness(status, "replay", "--strict", *flags, self.file.name)

    def test_a_write_that_is_not_read_back_fails_with_a_warning(self):
        for steps in ([write()], [write(), WIPE], [write("c2", "y", session={}), write()],
                      [write("c2", session={}), write()]):
            with self.subTest(steps):
                lines = [STOCK, RYW, *steps, READ_BACK]
                said = self.replay(1, lines)
                self.assertIn(f"t.jsonl:{len(lines)}: warning: a write of c1 was not read back", said)
                self.assertTrue(said.endswith("0 passed, 1 failed, 1 warning\n"), said)

    def test_a_write_that_is_read_back_gets_no_warning_and_its_loss_fails(self):
        for begin in ([PLAIN, RYW, write()], [STOCK, RYW, write(session={})], [STOCK, RYW, {"roles": ["$L"]}, write()],
                      [STOCK, {"check": "lin-kv"}, write()]):
            with self.subTest(begin):
                self.replay(0, [*begin, READ_BACK], "--fail-on-warning")
                self.replay(1, [*begin, WIPE, READ_BACK])


if __name__ == "__main__":
    unittest.main()
