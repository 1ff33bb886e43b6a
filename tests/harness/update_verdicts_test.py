"""Checks that an update records every harmless change of a node, and no wrong result."""
import json
import re
import subprocess
import unittest

from altered_node import HARMFUL, HARMLESS
from golden_case import ONE, THREE, VARIANT, GoldenCase, altered, ask, reply
from rig.programs import CLIENT, HARNESS, NODE, run
from rig.terminal import Terminal

SESSION = ("write x old; write x new; get x; read x; txn r x w y 1 add n 2; mget x y; scan; cas x old wrong; cas x new last; read x; "
           "delete x; get x; write t 1 --ttl 1h; write y 2; "
           '{"type": "changes", "key": "z", "max_wait_ms": 200}; read t')
REQUESTS = [
    ("write", {"key": "x", "value": "old"}), ("write", {"key": "x", "value": "new"}),
    ("ryw_read", {"key": "x", "last_write_index": 4}), ("read", {"key": "x"}),
    ("txn", {"txn": [["r", "x", None], ["w", "y", 1], ["add", "n", 2]]}),
    ("batch_read", {"keys": ["x", "y"], "last_write_index": 5}), ("scan", {}),
    ("cas", {"key": "x", "from": "old", "to": "wrong"}), ("cas", {"key": "x", "from": "new", "to": "last"}), ("read", {"key": "x"}),
    ("delete", {"key": "x"}), ("ryw_read", {"key": "x", "last_write_index": 8}),
    ("write", {"key": "t", "value": 1, "ttl_ms": 3600000}), ("write", {"key": "y", "value": 2}), ("read", {"key": "t"}),
]
WAIT = {"advance_ms": 200}


def in_turn(*requests):
    return [ONE, {"in_turn": True}, *(ask(kind, i + 1, **body) for i, (kind, body) in enumerate(requests))]


class Table(GoldenCase):
    def goldens(self):
        lines = in_turn(*REQUESTS)
        self.replay(0, [*lines[:-1], WAIT, lines[-1]], "--update")
        yield "typed", self.file.read_text()
        self.file.unlink()
        # The first cas fails on purpose.
        run(CLIENT, "--replayable", "--nodes=1", "--node", NODE, "-c", f"record t.jsonl; {SESSION}", status=1, cwd=self.folder)
        yield "recorded", self.file.read_text()

    def update(self, golden, change):
        self.file.write_text(golden)
        return subprocess.run([HARNESS, "replay", "--update", altered(change), "t.jsonl"], cwd=self.folder, capture_output=True,
                              text=True, check=False)

    def test_a_harmless_change_needs_no_flag(self):
        for kind, golden in self.goldens():
            for change in HARMLESS:
                with self.subTest(change, golden=kind):
                    done = self.update(golden, change)
                    self.assertEqual(done.returncode, 0, done.stdout)
                    self.assertNotEqual(self.file.read_text(), golden)

    def test_a_harmful_change_is_not_written(self):
        for kind, golden in self.goldens():
            for change in HARMFUL:
                with self.subTest(change, golden=kind):
                    done = self.update(golden, change)
                    self.assertEqual(done.returncode, 1, done.stdout)
                    self.assertIn("the change records a", done.stdout)
                    self.assertEqual(self.file.read_text(), golden)


class Updates(GoldenCase):
    OLD, NEW, _, READ = REQUESTS[:4]

    def test_an_edited_request_needs_no_flag(self):
        self.replay(0, in_turn(*REQUESTS), "--update")
        self.file.write_text(self.file.read_text().replace('"key": "x", "value": "new"', '"key": "x", "value": "old"', 1)
                             .replace('"from": "new"', '"from": "wrong"'))
        self.harness(0, "replay", "--update", "t")
        self.assertIn('"value": "old"', self.file.read_text().split("read_ok")[1].splitlines()[0])

    def test_a_request_that_is_not_understood_excuses_only_its_keys_until_they_are_written(self):
        def touch(key):
            return "write", {"key": key, "value": "new", "mode": "unknown"}

        stale = altered("read_ok is stale")
        self.replay(1, in_turn(self.OLD, self.NEW, touch("y"), self.READ), "--update", stale)
        self.replay(1, in_turn(self.OLD, touch("x"), self.NEW, self.READ), "--update", stale)
        self.replay(0, in_turn(self.OLD, touch("x"), self.READ), "--update", stale)

    def test_a_wipe_excuses_only_the_replies_after_it(self):
        lines = [*in_turn(self.OLD, self.NEW, self.READ), {"restart": "n1", "wipe": True}, ask("read", 9, key="x")]
        self.replay(0, lines, "--update")
        self.replay(1, lines, "--update", altered("read_ok is stale"))
        lines[-1:] = [ask("write", 8, key="x", value=1), lines[-1]]
        self.assertIn("a read that could not be judged", self.replay(0, lines, "--update"))

    def test_a_retry_has_no_second_effect(self):
        self.replay(0, in_turn(("open", {})), "--update")
        once = {name: self.lines()[-1]["body"][name] for name in ("client", "key")} | {"seq": 1}
        first = "write", self.OLD[1] | {"once": once}
        lines = in_turn(("open", {}), first, self.NEW, first, self.READ)
        self.replay(0, lines, "--update")
        self.replay(1, lines, "--update", altered("read_ok is stale"))

    def test_a_stale_read_is_found_however_the_request_asks_for_fresh_data(self):
        self.replay(0, in_turn(self.OLD, ("write", self.NEW[1] | {"session": {}})), "--update")
        session = self.lines()[-1]["body"]["session"]
        token = "{cluster}:{index}:{term}:{stamp}".format(**session)
        older_token_with_index = "{cluster}:2-{index}:{term}:{stamp}".format(**session)
        for fields in ({"max_staleness_ms": 0}, {"linearizable": True, "last_write_index": 0}, {"session": token},
                       {"session": older_token_with_index}):
            with self.subTest(fields):
                lines = in_turn(self.OLD, self.NEW, ("ryw_read", {"key": "x"} | fields))
                self.replay(0, lines, "--update")
                self.assertIn("a stale read", self.replay(1, lines, "--update", altered("ryw_read_ok is stale")))

    def test_a_followers_index_is_compared_with_a_token_in_either_form(self):
        self.replay(0, in_turn(self.OLD, ("write", self.NEW[1] | {"session": {}})), "--update")
        token = self.lines()[-1]["body"]["session"]
        for session in token, "{cluster}:{index}:{term}:{stamp}".format(**token):
            with self.subTest(session):
                lines = in_turn(self.OLD, self.NEW, ("ryw_read", {"key": "x", "session": session}))
                self.replay(0, lines, "--update")
                said = self.replay(1, lines, "--update", altered("a follower reports too low an index"))
                self.assertIn("had not applied the index", " ".join(said.split()))
                any_value = reply(in_reply_to=3, value="<any>", follower_applied_index=9)
                self.replay(1, [*lines, any_value], "--update", "--accept-weaker", altered("a follower reports too low an index"))

    def test_a_page_of_a_scan_may_end_at_the_key_null(self):
        writes = [("write", {"key": key, "value": 1}) for key in (None, True, "a")]
        pages = [("scan", {"limit": 2}), ("scan", {"after": None}), ("scan", {"end": None})]
        self.replay(0, in_turn(*writes, *pages), "--update")

    def test_a_stale_read_is_found_in_a_long_transcript(self):
        lines = in_turn(*[self.OLD, self.READ] * 300, self.NEW, self.READ)
        self.assertIn(f":{len(lines)}: warning: the change records a stale", self.replay(1, lines, "--update", altered("read_ok is stale")))

    def test_a_typed_stale_read_may_gain_a_field_with_a_flag_but_hides_no_other(self):
        lines = [*in_turn(self.OLD, self.NEW, self.READ), {"src": "n1", "dest": "c1", "body": {"type": "read_ok", "in_reply_to": 3, "value": "old"}}]
        self.replay(0, lines, "--update", "--accept-weaker", altered("read_ok is stale"))
        self.assertIn("msg_id", self.lines()[-1]["body"])
        self.replay(1, [*lines, ask("read", 4, key="x")], "--update", "--accept-weaker", altered("read_ok is stale"))

    def test_only_a_second_reply_without_a_wrong_value_can_be_accepted(self):
        for status, change in (0, "a write is acknowledged and then refused"), (1, "read_ok comes again, stale"):
            self.replay(status, in_turn(self.OLD, self.NEW, self.READ), "--update", "--accept-weaker", altered(change))

    def test_a_review_does_not_accept_a_second_reply_that_is_stale(self):
        self.replay(0, in_turn(self.OLD, self.NEW, self.READ), "--update")
        lines = self.lines()
        self.harness(1, "replay", "t", altered("read_ok comes again, stale"))
        self.harness(1, "review", "--accept-weaker", "t")
        with Terminal([HARNESS, "review"], cwd=self.folder) as terminal:
            terminal.until("q quit")
            terminal.press("A")
            terminal.until_closed()
        self.assertEqual(self.lines(), lines)

    def test_a_success_is_not_recorded_if_a_read_that_stays_contradicts_it(self):
        lines = in_turn(self.OLD, ("write", {"key": "x", "value": "new", "if_index": 99}), self.READ)
        self.replay(0, lines, "--update")
        said = self.harness(1, "replay", "--update", "--accept-weaker", "t", altered("a refused write is acknowledged"))
        self.assertRegex(said, "records a wrong result.*write_ok")

    def test_a_typed_stale_read_lets_the_other_replies_be_filled_in(self):
        for value, *flags in ("old", "--accept-weaker"), ("<any>",):
            lines = [*in_turn(self.OLD, self.NEW, self.READ), reply(in_reply_to=3, value=value)]
            self.replay(0, lines, "--update", *flags, altered("read_ok is stale"))

    def test_a_stale_reply_needs_no_flag_if_its_line_accepts_any_data(self):
        writes = [ask("write", 1, **self.OLD[1]), reply(), ask("write", 2, **self.NEW[1]), reply()]
        read, scan, txn = ask("read", 3, key="x"), ask("scan", 3), ask("txn", 3, txn=[["r", "x", None]])
        for status, change, *lines in [
            (0, "read_ok is stale", read, reply(type="read_ok")),
            (0, "read_ok is stale", read, reply() | {"body": "<any>"}),
            (0, "read_ok loses its value", read, reply(type="read_ok")),
            (0, "txn_ok is stale", txn, reply(txn="<any>")),
            (0, "scan_ok is stale", scan, reply(items="<any>")),
            (1, "read_ok is stale", read, reply(type="<any>", value="old")),
            (1, "read_ok loses its value", read, reply(value=None)),
            (1, "a read finds no key", read, reply(code=20)),
            (1, "scan_ok is stale", scan, reply(items=[{"value": "old", "...": "<any>"}])),
            (1, "a refused cas is acknowledged", ask("cas", 3, **REQUESTS[7][1]), reply(type="cas_ok")),
        ]:
            with self.subTest(change=change, line=lines[1]):
                said = self.replay(status, [ONE, *writes, *lines], "--update", altered(change))
                self.assertEqual("already accepts" in said, bool(status))

    def test_a_read_that_an_edit_has_made_stale_stays_only_with_a_flag(self):
        stale = altered("read_ok is stale")
        old, new = ([ask("write", i, **write[1]), reply(type="write_ok")] for i, write in ((1, self.OLD), (2, self.NEW)))
        read = [ask("read", 3, key="x"), reply(value="old")]
        self.replay(0, [ONE, *old, *read], "--update", stale)
        for inserted in new, [new[0], WAIT]:  # the first leaves the update nothing to change
            with self.subTest(inserted):
                lines = [ONE, *old, *inserted, *read]
                self.assertRegex(self.replay(1, lines, "--update", stale), ":6: warning: .*a stale read.*--accept-weaker")
                self.assertEqual(self.lines(), lines)
                self.replay(0, lines, "--update", "--accept-weaker", stale)
        self.replay(1, lines, stale)
        self.assertIn("a stale read", self.harness(1, "review", "--accept", "t"))
        self.assertEqual(self.lines(), lines)
        self.harness(0, "review", "--accept-weaker", "t")
        self.harness(0, "replay", "t", stale)

    def test_an_empty_string_may_stand_for_a_missing_key_but_not_the_reverse(self):
        empty = "write", {"key": "x", "value": ""}
        self.replay(0, in_turn(self.READ, empty, self.READ, ("delete", {"key": "x"}), self.READ), "--update", altered("a read finds an empty string"))
        for change in "an empty string is null", "an empty string is missing":
            self.assertIn("rule out", self.replay(1, in_turn(empty, self.READ), "--update", altered(change)))

    def test_a_typed_default_value_lets_the_later_replies_of_its_key_be_filled_in(self):
        node, read = altered("a missing key is 0"), ask("read", 2, key="x")
        self.replay(1, [*in_turn(self.READ), read], "--update", node)
        typed = {"src": "n1", "dest": "c1", "body": {"type": "read_ok", "in_reply_to": 1, "value": 0}}
        self.replay(0, [*in_turn(self.READ), typed, read], "--update", node)
        self.replay(1, [*in_turn(self.READ), typed, ask("read", 2, key="y")], "--update", node)

    def test_a_scan_may_list_the_keys_that_the_harness_has_written(self):
        self.replay(0, [ONE, {"roles": ["$L"]}, ask("scan")], "--update")
        self.assertIn("-probe-", self.file.read_text())
        self.replay(0, [ONE, {"check": "ryw"}, ask("write", key="x", value=1), ask("ryw_read", 2, key="x"), WAIT,
                        ask("batch_read", 3, keys=["x"]) | {"src": "c2"}], "--update")

    def test_many_writes_at_once_to_several_nodes_need_no_flag(self):
        writes = [ask("write", i, f"n{3 - i % 3}", key=f"k{i % 4}", value=i) for i in range(1, 100)]
        reads = [ask("read", 100 + i, key=f"k{i}") for i in range(4)]
        self.replay(0, [THREE, ask("read", 0, key="x"), {"advance_ms": 2000}, *writes, WAIT, *reads, ask("scan", 200)], "--update")

    def test_replies_that_cannot_be_judged_need_a_flag(self):
        writes = [ask("write", i, key="x", value=i % 20) | {"src": f"c{i + 2}"} for i in range(40)]
        lines = [THREE, *writes, {"advance_ms": 2000}, ask("write", key="x", value="new"), WAIT, ask("read", 2, key="x")]
        self.replay(0, lines, "--update")
        self.assertIn("could not be judged", self.replay(1, lines, "--update", altered("read_ok is stale")))

    def test_a_line_with_only_another_order_is_not_marked(self):
        self.replay(0, in_turn(self.NEW, self.READ), "--update")
        said = self.harness(0, "replay", "--update", "t", altered("read_ok has another order"))
        self.assertIn("order of fields is new: 1 line.", said)
        self.assertNotIn("^", said)


class Numbers(GoldenCase):
    def update(self, status, requests, *flags):
        """Each string that begins with # stands for a number with that spelling."""
        self.file.write_text(re.sub(r'"#(.*?)"', r"\1", "".join(json.dumps(line) + "\n" for line in in_turn(*requests))))
        return self.harness(status, "replay", "--update", "t", *flags)

    def test_a_node_may_return_a_number_in_its_own_spelling(self):
        prices = ["#19.90", "#1e3", "#-0", {"item": "tea", "prices": ["#2.50"]}, "#19.900", "#19.9"]
        requests = [request for price in prices for request in (("write", {"key": "x", "value": price}), REQUESTS[3])]
        self.update(0, requests, altered("read_ok gains a field"))
        self.assertIn('"prices": [2.5]', self.file.read_text())
        self.update(0, [("txn", {"txn": [["append", "x", "#2.50"], ["r", "x", None]]})], altered("txn_ok gains a field"))
        self.update(0, [requests[0], ("scan", {})], altered("scan_ok gains a field"))

    def test_a_node_that_respells_numbers_is_still_judged(self):
        requests = [("write", {"key": "x", "value": ["#19.90", value]}) for value in ("old", "new")]
        self.assertIn("a stale read", self.update(1, [*requests, REQUESTS[3]], altered("read_ok is stale")))

    def test_a_node_may_tell_spellings_apart(self):
        writes = [("write", {"key": "x", "value": value}) for value in (1, "#1.0")]
        self.update(0, [*writes, ("cas", {"key": "x", "from": 1, "to": 2}), ("txn", {"txn": [["add", "n", 1]]}), REQUESTS[3]])
        self.assertIn("a stale read", self.update(1, [*writes, REQUESTS[3]], altered("1.0 is 1")))


class OwnRequests(GoldenCase):
    """The node answers each request that it does not know with `pong`, and its reads return a given value."""
    OLD, NEW = REQUESTS[:2]
    READ = "ryw_read", {"key": "x", "last_write_index": 2}
    PING = "ping", {}

    def update(self, status, value, requests, *flags):
        node = self.node(VARIANT % f"""def reply(self, request, **body):
        if body.get("code") == 10:
            body = {{"type": "pong"}}
        super().reply(request, **body | ({{"value": {value!r}}} if "value" in body else {{}}))""")
        return self.replay(status, in_turn(*requests), "--update", node, *flags)

    def test_a_request_that_has_been_answered_excuses_no_read_of_a_later_write(self):
        for request in self.PING, ("touch", {"key": "x"}), ("put", {"key": "x", "value": "other"}):
            with self.subTest(request):
                requests = [request, self.OLD, self.NEW, self.READ]
                self.assertNotIn("warning", self.update(0, "new", requests))
                self.assertIn("records a stale read", self.update(1, "old", requests, "--accept-weaker"))

    def test_a_read_that_only_a_request_without_keys_could_explain_needs_a_flag(self):
        requests = [self.OLD, self.NEW, self.PING, self.READ]
        self.assertNotIn("warning", self.update(0, "new", requests))
        self.assertIn("records a stale read", self.update(1, "old", requests, "--accept-weaker"))
        self.assertRegex(self.update(1, "other", requests), ":6: warning: .*could not be judged.* line 5 ")
        self.update(0, None, requests, "--accept-weaker")
        self.harness(0, "replay", "--update", "t", self.node((self.folder / "node.py").read_text()))

    def test_a_read_of_a_key_that_a_request_names_is_said_not_to_be_judged(self):
        for request in ("increment", {"key": "x"}), ("increment", {"name": "x"}):
            said = self.update(0, "other", [self.OLD, self.NEW, request, self.READ])
            self.assertRegex(said, r"warning: .*a read that could not be judged, because line \d")

    def test_a_write_may_take_effect_after_its_custom_reply(self):
        self.update(0, "late", [("put_later", {"key": "x", "value": "late"}), self.OLD, self.NEW, self.READ], "--accept-weaker")


class Replays(GoldenCase):
    def test_a_follower_that_is_cut_off_may_serve_a_read(self):
        lines = [THREE, ask("write", key="x", value=1), reply(commit_index="$index"), {"advance_ms": 500}, {"partition": [["n2"]]},
                 ask("ryw_read", 2, "n2", key="x", last_write_index="$index"), reply("n2", value=1, served_by="n2")]
        self.assertIn("touched nothing", self.replay(0, lines))

    def test_a_checked_transcript_may_write_an_empty_string_but_no_null(self):
        def lines(value):
            return [ONE, {"check": "ryw"}, ask("write", key="x", value=value), ask("ryw_read", 2, key="x")]

        self.replay(0, lines(""))
        self.replay(1, lines(""), self.node(VARIANT % """def reply(self, request, **body):
        super().reply(request, **{name: value for name, value in body.items() if value != ""})"""))
        self.replay(2, lines(None))

    def test_a_shrunk_transcript_passes_a_repaired_node(self):
        self.harness(0, "new", "t", "--template", "ryw")
        (self.folder / "node").write_text(f"""#!/bin/sh\nsed -u '/^{{"src": "c1"/s/"last_write_index": [0-9]*/"last_write_index": 0/' | '{NODE}' "$@"\n""")
        (self.folder / "node").chmod(0o755)
        self.assert_shrinks("--node=./node")
        self.replay(0, in_turn(*REQUESTS[:2], REQUESTS[-2], ("delete", {"key": "x"}), REQUESTS[3]), "--update")
        self.assert_shrinks(altered("a delete does nothing"))

    def assert_shrinks(self, node):
        self.harness(0, "shrink", node, "t.jsonl", "--output", "small.jsonl")
        self.harness(1, "replay", node, "small.jsonl")
        self.harness(0, "replay", "small.jsonl")
        (self.folder / "small.jsonl").unlink()


if __name__ == "__main__":
    unittest.main()
