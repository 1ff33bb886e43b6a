"""`harness report` draws whatever messages a node sends, and accuses no read that `harness run` accepts."""
import copy
import json
import re
import unittest

from golden_case import altered
from harness_case import HarnessCase


def message(src, dest, ms, **body):
    return {"src": src, "dest": dest, "body": body, "us": ms * 1000}


def request(client, kind, **body):
    return {"src": client, "dest": "n1", "body": {"type": kind, **body}}


CLIENTS = "c1", "c2"
RUN = [
    message("n1", "n2", 0, type="request_vote", term=1, ballot="vote"),
    message("n2", "n1", 1, type="vote_reply", term=1, granted=True),
    message("c1", "n1", 2, type="write", msg_id=1, key="x", value=1, session={}),
    message("n1", "n2", 3, type="append_entries", term=1, prev_index=0, entries=[{"term": 1}], commit_index=0),
    message("n2", "n1", 4, type="append_reply", term=1, match_index=1),
    message("n1", "c1", 5, type="write_ok", in_reply_to=1, commit_index=1, session={"index": 1}),
    message("n2", "n3", 6, type="commit_notice", term=2, committed_index=1),
    message("n3", "n1", 7, type="install_snapshot", term=3, committed_index=1),
    message("c1", "n2", 20, type="ryw_read", msg_id=2, key="x", last_write_index=1),
    message("n2", "c1", 21, type="ryw_read_ok", in_reply_to=2, value=1, served_by="n2", follower_applied_index=1),
]


class Report(HarnessCase):
    def save(self, lines):
        self.file.write_text("".join(json.dumps(line) + "\n" for line in [{"start": ["n1", "n2", "n3"]}, *lines]))

    def page(self, *words):
        self.harness(0, "report", self.file.name, *words)
        return self.page_data()

    def page_data(self):
        return json.loads(re.search(r'id="run">(.*?)</script>', (self.folder / "run.html").read_text(), re.DOTALL)[1])

    def test_a_run_is_drawn_without_any_one_field(self):
        places = [([number], field) for number, line in enumerate(RUN) for field in line["body"]]
        places += [(range(len(RUN)), field) for field in sorted({field for _, field in places})]
        for numbers, field in places:
            with self.subTest(messages=numbers, field=field):
                lines = copy.deepcopy(RUN)
                for number in numbers:
                    lines[number]["body"].pop(field, None)
                self.save(lines)
                self.assertLessEqual(set(self.page()["states"]["lane"]), {0, 1, 2})
                self.assertLessEqual(set(self.page("--from-ms=10")["states"]["lane"]), {0, 1, 2})
                self.harness(0, "report", self.file.name, "--svg")
                self.harness(0, "report", self.file.name, "--text")

    def test_the_page_of_a_replay_selects_the_read_that_the_checker_has_found_wrong(self):
        write, read = ({"src": "c1", "dest": "n1", "body": {"type": kind, "key": "x"}} for kind in ("write", "ryw_read"))
        writes = [write | {"body": write["body"] | {"value": value}} for value in ("old", "new")]
        self.file.write_text("".join(json.dumps(line) + "\n" for line in [{"start": ["n1"]}, {"check": "ryw"}, *writes, read]))
        self.harness(1, "replay", "t", "--report=run.html", altered("ryw_read_ok is stale"))
        problem = self.page_data()["problems"][0]
        self.assertEqual(problem["operations"], [2, 1])
        self.assertIn("did not read its own write", problem["text"])
        self.assertNotIn("(at ", problem["text"])

    def replayed_page(self, status, lines, *flags):
        self.save(lines)
        self.harness(status, "replay", "t", "--report=run.html", *flags)
        return self.page_data()

    def test_the_page_of_a_replay_marks_every_stale_read(self):
        for check, kind, fields in ("ryw", "ryw_read", {"prefer_follower": False}), ("lin-kv", "read", {}):
            with self.subTest(check):
                old, new = ([request(client, "write", key=client, value=value) for client in CLIENTS] for value in ("old", "new"))
                reads = [request(client, kind, key=client, **fields) | {"dest": "n2"} for client in CLIENTS]
                lines = [{"check": check}, *old, *new, {"advance_ms": 1}, *reads]
                page = self.replayed_page(1, lines, altered(f"{kind}_ok is stale"))
                self.assertEqual(page["operations"]["wrong"][:6], [0] * 4 + [1] * 2)

    def test_the_page_of_a_passing_replay_says_so_in_its_title(self):
        lines = [{"start": ["n1"]}, {"check": "ryw"}, request("c1", "write", key="x", value=1), request("c1", "ryw_read", key="x")]
        for note, title in ("What went wrong in one replay: a stale read.", "t.jsonl"), ("A read.", "A read."):
            self.file.write_text("".join(json.dumps(line) + "\n" for line in [{"note": note}, *lines]))
            self.harness(0, "replay", "t.jsonl", "--report=run.html")
            self.assertRegex(self.page_data()["title"], f"^Passed: [^ ]*{title}$")

    def test_a_message_that_is_still_held_is_told_from_a_lost_one(self):
        page = self.replayed_page(0, [{"check": "ryw"}, {"roles": ["$L", "$A", "$B"]}, {"hold": ["$L", "$A"]}, {"drop": ["$B", "$A"]},
                                      {"drop": ["$A", "$L"]}, request("c1", "write", key="x", value=1), {"advance_ms": 1000},
                                      request("c1", "ryw_read", key="x")])
        events = page["events"]
        fates = {(page["lanes"][sender], held) for sender, took, held in zip(events["from"], events["took"], events["held"]) if took < 0}
        self.assertEqual(sorted(held for _, held in fates)[-2:], [0, 1], fates)

    def test_a_window_after_the_end_of_the_run_is_refused(self):
        self.save(RUN)
        for ms in 22, 2**63 - 1:
            self.harness(2, "report", self.file.name, f"--from-ms={ms}")
            self.assertFalse((self.folder / "run.html").exists())

    def test_a_file_named_svg_gets_an_image(self):
        self.save(RUN)
        self.harness(0, "report", self.file.name, "-o", "x.svg")
        self.assertRegex((self.folder / "x.svg").read_text(), "^<svg ")

    def test_a_file_without_replies_says_so(self):
        self.save([{"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 1, "key": "x"}}])
        self.assertIn("has no replies", self.page()["leftOut"])
        self.save(RUN[2:3])  # a recording, in which the node has really not answered
        self.assertEqual(self.page()["leftOut"], "")

    def test_times_at_the_limits_of_their_type_stay_in_order(self):
        most = 2**63 - 1

        def draw():
            page = self.page()
            for part in page["events"], page["operations"]:
                self.assertGreaterEqual(min(part["at"] + part["took"], default=0), 0)
            for words in ["--svg"], ["--text"], ["--text", "--events=1"], ["--text", "--to-ms=1000000000"]:
                self.harness(0, "report", self.file.name, *words)

        untimed = [{name: value for name, value in line.items() if name != "us"} for line in RUN]
        for late in [RUN[0] | {"us": most}], [RUN[0], {"advance_ms": most // 1000}, {"advance_ms": most}]:
            with self.subTest(late):
                self.save(late + untimed)
                draw()
        self.file = self.folder / "t.history"
        for first, last in (-most, most - 1), (-1, most - 1), (-5 * 10**18, 5 * 10**18):
            for took in 0, 500:
                with self.subTest(first=first, took=took):
                    operation = {"session": 1, "outcome": "ok", "key": "x"}
                    lines = [operation | {"f": "write", "value": 1, "invoked": first, "returned": first + took},
                             operation | {"f": "ryw_read", "invoked": last - took, "returned": last}]
                    self.file.write_text("".join(json.dumps(line) + "\n" for line in lines))
                    draw()
                    self.harness(1, "check", self.file.name, "--report=run.html")

    def test_a_read_is_stale_only_if_its_node_or_its_session_says_so(self):
        behind = {"served_by": "n2", "follower_applied_index": 2}
        for reply, stale in [
            (behind, True),
            (behind | {"proved_index": 2}, True),
            (behind | {"commit_index": 3}, True),
            ({"served_by": "n1", "session": {"index": 2}}, True),
            (behind | {"session": {"index": 3}}, False),
            (behind | {"proved_index": 3}, False),
            (behind | {"proved_index": "<any>"}, False),
            (behind | {"served_by": "n1"}, False),
            (behind | {"reason": "redirected_to_leader"}, False),
            ({"follower_applied_index": 2}, False),
            ({"served_by": "n2", "commit_index": 2}, False),
        ]:
            with self.subTest(reply):
                self.save([message("c1", "n2", 1, type="ryw_read", msg_id=1, key="x", last_write_index=3),
                           message("n2", "c1", 2, type="ryw_read_ok", in_reply_to=1, value=1, **reply)])
                self.assertEqual([problem["check"] for problem in self.page()["problems"]], ["read-your-writes"] * stale)


if __name__ == "__main__":
    unittest.main()
