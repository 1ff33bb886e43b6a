"""A node on stdin: the order of piped requests, long lines, and a stdout that fails."""

import contextlib
import itertools
import json
import random
import subprocess
import threading
import unittest

import loopback
from rig.programs import ENVIRONMENT, NODE, run, temporary_folder

INIT = {"type": "init", "node_id": "n1", "node_ids": ["n1"]}
VIRTUAL = "--clock=virtual"
SMALL_SEGMENTS = ["--segment-bytes=65536", "--max-line-bytes=16384", "--snapshot-log-bytes=200000"]


def line_of(body, msg_id=1):
    return json.dumps({"src": "c1", "dest": "n1", "body": {"msg_id": msg_id, **body}}) + "\n"


class Piped(contextlib.AbstractContextManager):
    """A node whose stdin stays open until the node is killed."""

    def __init__(self, *flags):
        self.process = subprocess.Popen([NODE, "--request-timeout-ms=600000", *flags], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=ENVIRONMENT)
        self.watchdog = threading.Timer(loopback.TIMEOUT, self.process.kill)
        self.watchdog.start()

    def __exit__(self, *_):
        self.watchdog.cancel()
        self.process.kill()
        with contextlib.suppress(BrokenPipeError), self.process:
            pass

    def send(self, bodies):
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write("".join(line_of(body, number) for number, body in enumerate(bodies)).encode())
            self.process.stdin.flush()

    def ask(self, bodies):
        """Sends all requests without waiting, and returns the replies in the order of the requests."""
        sender = threading.Thread(target=self.send, args=[bodies])
        sender.start()
        replies = {}
        while len(replies) < len(bodies):
            line = self.process.stdout.readline()
            assert line, f"only {len(replies)} of {len(bodies)} requests were answered"
            if (message := json.loads(line))["dest"] == "c1":
                replies[message["body"]["in_reply_to"]] = message["body"]
        sender.join()
        return [replies[number] for number in range(len(bodies))]


class Model:
    """Draws requests, and says what a store replies that executes one request after the other."""

    def __init__(self, seed, longest):
        self.random = random.Random(seed)
        self.longest = longest
        self.data = {}
        self.numbers = itertools.count(1)

    def draw(self, count, client):
        """Returns pairs of a request and the fields that its reply must have."""
        steps = []
        while len(steps) < count:
            key = self.random.choice("abc")
            steps.append(self.draw_read(key) if self.random.random() < 0.3 else self.draw_write(key))
            if steps[-1][0]["type"] in ("write", "cas", "delete", "txn") and self.random.random() < 0.4:
                steps[-1][0]["once"] = {"client": client["client"], "key": client["key"], "seq": next(self.numbers)}
                if self.random.random() < 0.3:
                    steps.append(steps[-1])
        return steps

    def draw_read(self, key):
        found = {"value": self.data[key]} if key in self.data else {"code": 20}
        if self.random.random() < 0.9:
            return {"type": "read", "key": key}, found
        return {"type": "ryw_read", "key": key, "last_write_index": 0}, found

    def draw_write(self, key):
        kind = self.random.choice(["write", "write", "write", "delete", "cas", "txn"])
        former = self.data.get(key)
        if kind == "delete":
            self.data.pop(key, None)
            return {"type": kind, "key": key}, {"type": "delete_ok"} if former else {"code": 20}
        value = f"{next(self.numbers)}" + "v" * self.random.choice([0, self.random.randrange(self.longest), self.longest])
        if kind == "cas":
            expected = former if former and len(former) < 100 else "other"
            request = {"type": kind, "key": key, "from": expected, "to": value}
            if expected != former:
                return request, {"code": 22 if former else 20}
            self.data[key] = value
            return request, {"type": "cas_ok"}
        self.data[key] = value
        if kind == "write":
            return {"type": kind, "key": key, "value": value}, {"type": "write_ok"}
        return ({"type": kind, "txn": [["r", key, None], ["w", key, value]]},
                {"txn": [["r", key, former], ["w", key, value]]})


class OrderTest(unittest.TestCase):
    def modes(self):
        for clock, on_disk in itertools.product([[], [VIRTUAL]], [False, True]):
            yield [*clock, *([f"--data-dir={temporary_folder(self)}"] if on_disk else [])], on_disk

    def expect(self, node, steps):
        replies = node.ask([request for request, _ in steps])
        for number, ((request, fields), reply) in enumerate(zip(steps, replies, strict=True)):
            if any(reply.get(name) != value for name, value in fields.items()):
                self.fail(f"request {number}, {request!s:.100}, got {reply!s:.300} instead of {fields!s:.100}")

    def play(self, model, count, flags, starts):
        """Each start but the first follows a kill, and has init in the same pipe as its other requests."""
        with Piped(*flags) as node:
            client = node.ask([INIT, {"type": "open"}])[1]
            self.expect(node, model.draw(count, client))
        for _ in range(starts - 1):
            with Piped(*flags) as node:
                self.expect(node, [(INIT, {"type": "init_ok"}), *model.draw(count, client)])

    def test_piped_requests_get_the_replies_of_a_sequential_store(self):
        for seed in range(3):
            for flags, on_disk in self.modes():
                with self.subTest(seed=seed, flags=flags):
                    self.play(Model(seed, 15_000), 100, [*flags, *SMALL_SEGMENTS], 4 if on_disk else 1)

    def test_a_session_is_judged_after_the_writes_above_its_request(self):
        write = {"type": "write", "key": "x", "value": 1}
        for flags, _ in self.modes():
            with self.subTest(flags=flags), Piped(*flags) as node:
                first = node.ask([INIT, {**write, "session": {}}])[1]
                seen = {"session": first["session"], "last_write_index": first["commit_index"] + 1}
                replies = node.ask([write, {**write, "value": 2, **seen}, {"type": "read", "key": "x", **seen}])
                self.assertEqual([reply["type"] for reply in replies], ["write_ok", "write_ok", "read_ok"])
                self.assertEqual(replies[-1]["value"], 2)

    def test_the_longest_values_keep_their_order_with_the_default_sizes(self):
        for flags, on_disk in self.modes():
            with self.subTest(flags=flags):
                self.play(Model(7, 900_000), 40, flags, 2 if on_disk else 1)

    def test_a_write_with_an_id_does_not_overtake_the_first_write_after_a_start(self):
        for clock in [], [VIRTUAL]:
            flags = [*clock, f"--data-dir={temporary_folder(self)}"]
            with Piped(*flags) as node:
                client = node.ask([INIT, {"type": "open"}])[1]
            with Piped(*flags) as node:
                once = {"client": client["client"], "key": client["key"], "seq": 1}
                replies = node.ask([INIT, {"type": "write", "key": "x", "value": 1},
                                    {"type": "write", "key": "x", "value": 2, "once": once}, {"type": "read", "key": "x"}])
            self.assertEqual(replies[-1].get("value"), 2, clock)

    def test_a_single_node_leads_right_after_init(self):
        for flags, on_disk in self.modes():
            for start in range(3 if on_disk else 1):
                with self.subTest(flags=flags, start=start), Piped(*flags) as node:
                    self.expect(node, [(INIT, {}),
                                       ({"type": "ryw_read", "key": "x", "last_write_index": 0},
                                        {"value": start - 1} if start else {"code": 20}),
                                       ({"type": "status"}, {"role": "leader"}),
                                       ({"type": "write", "key": "x", "value": start}, {"type": "write_ok"})])


class LongLineTest(unittest.TestCase):
    LIMIT = 8192

    def replies_to(self, *lines):
        """Returns what n1 prints for these lines. It is a follower of n2, in a cluster with n3."""
        members = [{"node_id": name, "incarnation": incarnation, "role": "voter"} for name, incarnation in
                   [("n1", "3f4744f2ee20a466"), ("n2", "00000000000000b2"), ("n3", "00000000000000c3")]]
        limits = dict.fromkeys(["max_line_bytes", "max_key_bytes", "max_value_bytes", "max_answer_bytes"], self.LIMIT)
        first = {"term": 1, "index": 1, "configuration": {"cluster": "c0ffee00", "stamp": "5be1c09a", "level": 1,
                                                          "members": members, "limits": limits}}
        given = [line_of({**INIT, "node_ids": ["n1", "n2", "n3"]}), json.dumps(self.append("n2", 1, first)) + "\n",
                 line_of({"type": "advance", "ms": 0}), *(line + "\n" for line in lines)]
        printed = run(NODE, VIRTUAL, "--seed=1", f"--max-line-bytes={self.LIMIT}", given="".join(given)).stdout
        bodies = [json.loads(line)["body"] for line in printed.splitlines()]
        return bodies[[body["type"] for body in bodies].index("advance_ok") + 1:]

    @staticmethod
    def append(sender, term, entry):
        before = entry["index"] - 1
        return {"src": sender, "dest": "n1",
                "body": {"type": "append_entries", "incarnation": "00000000000000b2", "cluster": "c0ffee00", "term": term,
                         "boot_id": "00000000c0ffee02", "prev_term": before, "prev_index": before, "commit_index": 1,
                         "round": 1, "entries": [entry]}}

    def long_append(self, sender, size):
        command = {"writer": 2, "seq": 1, "first_unanswered": 1, "writer_bits": "0000000000160001", "op": "write",
                   "key": "x", "value": "v" * size}
        return self.append(sender, 1 if sender == "n2" else 2, {"term": 1, "index": 2, "command": command})

    @staticmethod
    def in_each_order(message):
        for names, step in itertools.product(itertools.permutations(message), [1, -1]):
            body = dict(list(message["body"].items())[::step])
            yield json.dumps({name: body if name == "body" else message[name] for name in names})

    def test_a_long_entry_is_accepted_from_a_known_or_unknown_leader_in_any_order_of_fields(self):
        for sender in "n2", "n4":
            for line in self.in_each_order(self.long_append(sender, self.LIMIT - 100)):
                self.assertGreater(len(line), self.LIMIT)
                self.assertIn(2, [body.get("match_index") for body in self.replies_to(line)], line.replace("vv", ""))

    def test_a_peer_message_has_a_limit_too(self):
        replies = self.replies_to(*self.in_each_order(self.long_append("n2", 2 << 20)), line_of({"type": "status"}).strip())
        self.assertEqual([(body["last_index"], body["rejected_messages"]) for body in replies], [(1, 12)])

    def test_a_long_request_is_refused_from_any_sender_in_any_order_of_fields(self):
        for sender in "c1", "n2":
            message = {"src": sender, "dest": "n1", "body": {"msg_id": 7, "echo": "v" * self.LIMIT, "type": "echo"}}
            for line in self.in_each_order(message):
                is_addressed = '"src"' in line[:self.LIMIT] and '"msg_id"' in line[:self.LIMIT]
                *refusals, status = self.replies_to(line, line_of({"type": "status"}).strip())
                self.assertEqual([body.get("reason") for body in refusals], ["too_large"] * is_addressed)
                self.assertEqual(status["rejected_messages"], 1)

    def test_blanks_at_the_end_of_a_request_count_towards_the_limit(self):
        line = line_of({"type": "echo", "echo": 1}).strip()
        replies = self.replies_to(line.ljust(self.LIMIT), line.ljust(self.LIMIT + 1))
        self.assertEqual([body.get("reason", body["type"]) for body in replies], ["echo_ok", "too_large"])


class ClosedStdoutTest(unittest.TestCase):
    def test_the_node_exits_with_status_1_whichever_write_fails(self):
        """Each step makes the node print in another place: while it is idle, within a step, or before it awaits the disk."""
        write = {"type": "write", "key": "x", "value": "v" * 300_000}
        steps = [[INIT], [{"type": "echo", "echo": 1}], [write], [{"type": "read", "key": "x"}], [{"type": "unknown"}],
                 [{"type": "echo", "echo": 1}, {"type": "unknown"}, {**write, "value": 1}, {"type": "status"}],
                 [{"type": "add_member", "node": "n2"}], [{"type": "advance", "ms": 3_600_000}]]
        for clock, on_disk, failing in itertools.product([[], [VIRTUAL]], [False, True], range(len(steps))):
            flags = [*clock, *([f"--data-dir={temporary_folder(self)}"] if on_disk else [])]
            with self.subTest(flags=flags, failing=failing), Piped(*flags) as node:
                for step in steps[:failing]:
                    node.ask(step)
                node.process.stdout.close()
                node.send(steps[failing])
                self.assertEqual(node.process.wait(), 1)


if __name__ == "__main__":
    unittest.main()
