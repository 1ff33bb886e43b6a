"""Checks that `merge --golden` succeeds only if its transcript keeps the waits and redirects of the recorded run."""
import json
import sys
import unittest

from harness_case import HarnessCase

NODES = ["n1", "n2"]
# Answers every ryw_read with the fields of its argument.
NODE = """
import json, sys
for message in map(json.loads, sys.stdin):
    kind = message["body"]["type"]
    body = {"type": kind + "_ok", "in_reply_to": message["body"]["msg_id"]}
    body |= json.loads(sys.argv[1]) if kind == "ryw_read" else {}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"""
AT_ONCE = {"served_by": "n2", "waited_ms": 0}
WAITED = {"served_by": "n2", "waited_ms": 50}
REDIRECTED = {"served_by": "n1", "reason": "follower_behind_redirected_to_leader"}


class MergedReads(HarnessCase):
    def merge(self, status, recorded, replayed, **request):
        """n2 has answered one read with the fields `recorded`, and now answers it with `replayed`."""
        for node in NODES:
            messages = [("c0", node, {"type": "init", "msg_id": 1, "node_id": node, "node_ids": NODES}),
                        (node, "c0", {"type": "init_ok", "in_reply_to": 1})]
            if node == "n2":
                messages += [("c1", node, {"type": "ryw_read", "msg_id": 1, "key": "x", **request}),
                             (node, "c1", {"type": "ryw_read_ok", "in_reply_to": 1, **recorded})]
            (self.folder / f"{node}.jsonl").write_text("".join(
                json.dumps({"src": src, "dest": dest, "body": body, "us": 5_000_000 + 100 * i}) + "\n"
                for i, (src, dest, body) in enumerate(messages)))
        (self.folder / "node.py").write_text(NODE)
        return self.harness(status, "merge", "--golden", "--repeat=1", "--timeout-ms=60000", "n1.jsonl", "n2.jsonl",
                            "--node", f"'{sys.executable}' -S node.py '{json.dumps(replayed)}'")

    def test_a_lost_wait_or_redirect_fails_and_the_transcript_says_so(self):
        for recorded, replayed in (WAITED, AT_ONCE), (REDIRECTED, WAITED):
            transcript = self.merge(3, recorded, replayed)
            self.assertIn("hold_entries", self.errors)
            self.assertIn("waited or were redirected in the run, but not here: 1.", transcript.splitlines()[0])

    def test_the_advice_names_the_retry_that_would_hide_a_stale_answer(self):
        self.assertIn('{"retry_ms": ', self.merge(3, WAITED, AT_ONCE))
        self.assertIn("Delete any retry_ms above the read", self.errors)

    def test_a_wait_may_take_another_time_and_a_redirect_may_meet_another_leader(self):
        self.merge(0, WAITED, WAITED | {"waited_ms": 20})
        self.merge(0, REDIRECTED, REDIRECTED | {"served_by": "n3"})

    def test_a_slow_reply_or_a_read_that_asks_for_the_leader_has_nothing_to_lose(self):
        self.merge(0, AT_ONCE | {"waited_ms": 1}, AT_ONCE)
        self.merge(0, {"served_by": "n1"}, AT_ONCE, prefer_follower=False)


if __name__ == "__main__":
    unittest.main()
