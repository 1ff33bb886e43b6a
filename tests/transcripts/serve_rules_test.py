#!/usr/bin/env python3
"""Replays the topics' transcripts with the flags that make a node on stdin follow the rules of `serve`."""
import os
import pathlib
import re
import sys
import unittest

from rig.programs import run, temporary_folder

HARNESS, NODE = map(os.path.abspath, sys.argv[1:3])
FLAGS = "--fast-reads --wait-from-reply"

DESCRIBES_ITS_LOG = "with --fast-reads, a follower's request to the leader has the field `follower`"
SAVES_A_ROUND = "with --fast-reads, the leader confirms a read without a round, so waited_ms is lower"
KEEPS_WAITING = "with --wait-from-reply, a follower that has not heard the leader keeps waiting, and serves the read itself"

# The transcripts that hold only without the flags.
EXCEPTIONS = {
    "election/an_answer_to_a_former_boot": DESCRIBES_ITS_LOG,
    "peers/a_read_index_of_another_cluster": DESCRIBES_ITS_LOG,
    "protocol/bounds": SAVES_A_ROUND,
    "protocol/peers_forward_scan": DESCRIBES_ITS_LOG,
    "protocol/peers_read_index_request": DESCRIBES_ITS_LOG,
    "protocol/stale_if_error": SAVES_A_ROUND,
    "ryw/deposed_leader_refuses_no_index": KEEPS_WAITING,
    "ryw/redirects_once_a_leader_is_known": KEEPS_WAITING,
    "ryw/redirects_when_the_wait_is_over": KEEPS_WAITING,
    "ryw/waits_for_follower_wait_ms_by_default": KEEPS_WAITING,
    "sessions/catch_up_reply_of_a_former_leader":
        "with --wait-from-reply, a former leader's late reply counts, and the faked leader has confirmed too low an index",
    "sessions/patience_is_four_round_trips": KEEPS_WAITING,
    "watching/a_watcher_outlives_its_leader": "with --fast-reads, the timing differs, and another node wins the election",
    "watching/pages_at_three_nodes": SAVES_A_ROUND,
}


class ServeRules(unittest.TestCase):
    def replay(self, status, names):
        """Replays copies, because a failure leaves its pending changes beside the transcript."""
        folder = temporary_folder(self)
        for name in names:
            copy = folder / f"{name}.jsonl"
            copy.parent.mkdir(exist_ok=True)
            copy.write_bytes(pathlib.Path(f"testdata/{name}.jsonl").read_bytes())
        said = run(HARNESS, "replay", "--jobs=1", "--match=bytes", "--fail-on-warning", f"--node='{NODE}' {FLAGS}", ".",
                   status=status, cwd=folder, timeout=None).stdout
        return re.findall(r"^FAILED +(?:\./)?(\S+)\.jsonl", said, re.MULTILINE)

    def test_all_other_transcripts_pass(self):
        names = {f"{file.parent.name}/{file.stem}" for file in pathlib.Path("testdata").glob("*/*.jsonl")}
        self.assertIn("ryw/protocol_exchanges", names - EXCEPTIONS.keys())
        self.replay(0, names - EXCEPTIONS.keys())

    def test_each_exception_is_needed(self):
        self.assertCountEqual(self.replay(1, EXCEPTIONS), EXCEPTIONS)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
