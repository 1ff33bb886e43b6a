"""Runs small nodes under tools/like_maelstrom. Some do what Maelstrom does not accept, and some answer wrongly."""
import json
import os
import re
import subprocess
import tempfile
import unittest

NODE = '''#!/usr/bin/env python3
import json, sys

mode, asked, values, old = sys.argv[1], 0, {}, {}


def answer(body):
    key = body["key"]
    if mode == "cas_misses_keys" and body["type"] == "cas":
        return {"type": "error", "code": 20}
    if mode == "forgets_writes" and body["type"] == "write":
        return {"type": "write_ok", "version": 7}
    if body["type"] == "write":
        old[key], values[key] = values.get(key), body["value"]
        return {"type": "write_ok"}
    if key not in values:
        return {"type": "error", "code": 20}
    if body["type"] == "read":
        stale = mode == "stale" and asked % 5 == 0 and old[key] is not None
        return {"type": "read_ok", "value": old[key] if stale else values[key]}
    if values[key] != body["from"] or mode == "no_cas":
        return {"type": "error", "code": 22}
    old[key], values[key] = values[key], body["to"]
    return {"type": "cas_ok"}


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "init":
        me = body["node_id"]
        reply = {"type": "init_ok"}
    else:
        asked += 1
        reply = answer(body)
        if mode == "chatty":
            reply["served_by"] = me
        if mode == "prints":
            print("got " + body["type"], flush=True)
        if mode == "crashes":
            sys.exit("no more memory")
    reply["in_reply_to"] = body["msg_id"]
    print(json.dumps({"src": me, "dest": message["src"], "body": reply}), flush=True)
'''

# Greets n0, which is mostly launched last, as soon as it has its own init.
EARLY = r'''#!/bin/sh
read -r init
me=${init#*'"node_id": "'}
printf '{"src": "%s", "dest": "n0", "body": {"type": "hello"}}\n' "${me%%'"'*}"
while read -r line; do :; done
'''


# Leaves all work to the service lin-kv.
PROXY = '''#!/usr/bin/env python3
import json, sys

asked = []
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    dest = message["src"]
    if body["type"] == "init":
        me = body["node_id"]
        body = {"type": "init_ok", "in_reply_to": body["msg_id"]}
    elif "in_reply_to" in body:
        dest, body["in_reply_to"] = asked[body["in_reply_to"]]
    else:
        asked.append((dest, body["msg_id"]))
        dest, body["msg_id"] = "lin-kv", len(asked) - 1
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
'''


class LikeMaelstrom(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.node = self.program("node.py", NODE)

    def program(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(path, 0o755)
        return path

    def run_node(self, mode, *flags):
        command = ["tools/like_maelstrom", "--nodes=1", "--seconds=0.5", "--init-seconds=120", "--nemesis=",
                   "--store", self.folder, *flags]
        return subprocess.run([*command, "--", self.node, mode], capture_output=True, text=True, timeout=280)

    def check(self):
        command = ["harness/harness", "check", os.path.join(self.folder, "run.history")]
        checked = subprocess.run(command, capture_output=True, text=True, timeout=280)
        if "nothing to judge" in checked.stdout:  # the run was too short for a busy machine
            checked.returncode = None
        return checked

    def longer_and_longer(self):
        """On a busy machine, a short run may end before the node has answered enough requests."""
        for doublings in range(8):
            yield "--seconds=%g" % (0.5 * 2**doublings)
        self.fail("even the longest run did not show it")

    def has_a_correct_history(self, run):
        """Every run must be correct. A longer one follows only if there was no read or no write to judge."""
        for seconds in self.longer_and_longer():
            run(seconds)
            checked = self.check()
            self.assertNotEqual(checked.returncode, 1, checked.stdout)
            if re.search("(?s)read: [1-9][0-9]* ok.*write: [1-9][0-9]* ok", checked.stdout):
                return self.assertEqual(checked.returncode, 0, checked.stdout)

    def has_a_wrong_history(self, run):
        for seconds in self.longer_and_longer():
            run(seconds)
            checked = self.check()
            if checked.returncode == 1:
                return self.assertIn("linearizability", checked.stdout)

    def accepted(self, mode, *flags):
        done = self.run_node(mode, *flags)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_correct_node_is_found_correct(self):
        self.has_a_correct_history(lambda seconds: self.accepted("correct", seconds))

    def test_nodes_may_use_services(self):
        self.node = self.program("proxy.py", PROXY)
        self.has_a_correct_history(lambda seconds: self.accepted("", "--nodes=3", seconds))

    def test_stale_reads_are_found(self):
        self.has_a_wrong_history(lambda seconds: self.accepted("stale", "--rate=400", seconds))

    def test_failures_of_cas_are_judged(self):
        for mode in ["no_cas", "cas_misses_keys"]:
            self.has_a_wrong_history(lambda seconds: self.accepted(mode, "--rate=400", seconds))

    def test_what_was_acknowledged_with_other_fields_counts(self):
        self.assertRegex(self.refused("forgets_writes", "--rate=400"), '"version": 7.*: it must have exactly')
        self.has_a_wrong_history(lambda seconds: self.run_node("forgets_writes", "--rate=400", seconds))
        self.has_a_correct_history(lambda seconds: self.run_node("chatty", "--rate=400", seconds))

    def test_a_node_that_loses_everything_when_it_is_killed_is_found(self):
        flags = ["--nemesis=kill", "--nemesis-interval=0.3", "--seconds=2", "--rate=300"]
        for seed in range(50):  # a write that arrives after the restart can hide the loss
            self.assertEqual(self.run_node("correct", "--seed=%d" % seed, *flags).returncode, 0)
            if self.check().returncode == 1:
                return
        self.fail("the checker found no lost write")

    def refused(self, mode, *flags):
        for seconds in self.longer_and_longer():
            done = self.run_node(mode, seconds, *flags)
            if done.returncode != 0:
                self.assertEqual(done.returncode, 1, done.stderr)
                return done.stderr

    def test_what_maelstrom_does_not_accept_is_named(self):
        self.assertRegex(self.refused("chatty"), '"served_by": "n0".*: it must have exactly')
        self.assertRegex(self.refused("prints"), "n0 is ignored from now on, because it printed: got (read|write|cas)")
        self.assertRegex(self.refused("crashes"), r"(?s)n0 exited with status 1\..*no more memory")

    def test_a_node_that_a_script_starts_is_paused_and_ended(self):
        os.mkfifo(os.path.join(self.folder, "alive"))
        script = "#!/bin/sh\nexec 3>'%s/alive'\nsleep 1000 &\n'%s' correct\nexit $?\n" % (self.folder, self.node)
        self.node = self.program("node.sh", script)
        alive = os.open(os.path.join(self.folder, "alive"), os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, alive)
        flags = ["--nemesis=pause", "--nemesis-interval=0.5", "--seconds=4", "--rate=200"]
        done = self.run_node("", *flags)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertGreater(json.loads(done.stdout)["longest_gap_ms"], 200)
        os.set_blocking(alive, True)
        self.assertEqual(os.read(alive, 1), b"")  # returns when the last process has ended

    def test_programs_are_found_as_in_a_shell(self):
        self.program("name", "#!/bin/sh\nexec '%s' \"$1\"\n" % self.node)
        os.environ["PATH"] += ":" + self.folder
        self.node = "name"
        self.assertEqual(self.run_node("correct").returncode, 0)
        link = os.path.join(self.folder, "link")
        os.symlink(self.program("says.sh", '#!/bin/sh\necho "I am $0" >&2\n'), link)
        self.node = link
        self.assertIn("I am " + link, self.refused(""))

    def test_a_node_that_speaks_to_one_that_is_not_launched_is_ignored(self):
        self.node = self.program("early.sh", EARLY)
        for seed in range(100):  # on a busy machine a node may speak too late for this
            done = self.run_node("", "--nodes=3", "--seed=%d" % seed, "--init-seconds=0.3")
            self.assertEqual(done.returncode, 1, done.stdout)
            if "n0 is not launched yet" in done.stderr:
                return
        self.fail(done.stderr)


if __name__ == "__main__":
    unittest.main()
