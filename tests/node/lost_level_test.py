"""A follower on stdin whose cluster loses the entry that raised its level. The test plays the other two nodes."""

import json
import subprocess
import threading
import unittest

import loopback
from rig.programs import ENVIRONMENT, NODE

LIMITS = {"max_line_bytes": 1 << 20, "max_key_bytes": 1 << 20, "max_value_bytes": 1 << 20, "max_answer_bytes": 2 << 20}


class LostLevel(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(subprocess.Popen(
            [NODE, "--clock=virtual", "--election-timeout-ms", "60000", "60000"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=ENVIRONMENT, text=True))
        watchdog = threading.Timer(loopback.TIMEOUT, self.node.kill)
        watchdog.start()
        self.addCleanup(watchdog.cancel)
        self.addCleanup(self.node.kill)
        self.incarnations = {"n2": "00000000000000b2", "n3": "00000000000000c3"}
        self.answered = set()

    def send(self, src, **body):
        """Returns the bodies of what the node sends in response."""
        self.node.stdin.write(json.dumps({"src": src, "dest": "n1", "body": body}) + "\n")
        return self.advance(0)

    def advance(self, ms):
        print(json.dumps({"src": "harness", "dest": "n1", "body": {"type": "advance", "msg_id": 1, "ms": ms}}),
              file=self.node.stdin, flush=True)
        sent = []
        for message in map(json.loads, self.node.stdout):
            if message["dest"] == "harness":
                return sent
            sent.append(message["body"])
            if message["dest"] == "c1":
                self.answered.add(message["body"]["in_reply_to"])
        return self.fail("the node does not respond")

    def append(self, leader, term, prev, entries):
        return self.send(leader, type="append_entries", incarnation=self.incarnations[leader], cluster="c0ffee00", term=term,
                         boot_id=self.incarnations[leader], prev_term=min(prev, 1), prev_index=prev, commit_index=1, round=1,
                         entries=entries)

    def configuration(self, level, stamp):
        members = [{"node_id": name, "incarnation": incarnation, "role": "voter"}
                   for name, incarnation in sorted(self.incarnations.items())]
        return {"term": 1, "index": level,
                "configuration": {"cluster": "c0ffee00", "level": level, "members": members, "limits": LIMITS, "stamp": stamp}}

    def write(self, msg_id, seq):
        self.send("c1", type="write", msg_id=msg_id, key="k", value="v" * 950_000, ttl_ms=1000,
                  once={"client": 1, "key": "00000000000000aa", "seq": seq})

    def test_writes_that_wait_to_be_forwarded_are_still_answered(self):
        self.send("c0", type="init", msg_id=0, node_id="n1", node_ids=["n1", "n2", "n3"])
        self.incarnations["n1"] = self.append("n2", 1, 0, [])[0]["incarnation"]
        raised = self.append("n2", 1, 0, [self.configuration(1, "5be1c09a"), self.configuration(2, "00000000")])
        self.assertEqual(raised[0]["match_index"], 2)
        # These fill the window of forwarded writes, so that the retry of the first one has to wait.
        for seq in range(1, 10):
            self.write(seq, seq)
        self.advance(100)
        self.write(10, seq=1)
        replaced = self.append("n3", 2, 1, [{"term": 2, "index": 2, "no_op": {"stamp": "0badcafe"}}])
        self.assertIn(2, [body.get("match_index") for body in replaced])
        self.advance(11_000)
        self.assertEqual(self.answered, set(range(1, 11)))


if __name__ == "__main__":
    unittest.main()
