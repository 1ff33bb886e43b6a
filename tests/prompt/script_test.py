"""Gives the client commands as scripts do: to real nodes, and to nodes for which the test answers."""

import json
import random
import re
import socket
import subprocess
import unittest
from collections.abc import Callable

from rig.child_clock import CLOCKED_CLIENT, ChildClock
from rig.programs import CLIENT, temporary_folder

TIMEOUT_S = 90
GO_ON = "--stop-on-error=false"


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = temporary_folder(self)

    def local(self, *words: str, given: str = "", status: int = 0) -> str:
        node = "patient" if "--data-dir" in words else "steady"  # a cluster that starts again needs an election
        program = [] if "--connect" in words else [f"--node=client_cli/testing/{node}_node.sh"]
        command = [CLIENT, *program, "--timeout-ms=60000", *words]
        done = subprocess.run(command, input=given.encode(), capture_output=True, check=False)
        self.errors = re.sub(r"\Anote: this cluster is temporary.*\n", "", done.stderr.decode())
        self.assertEqual(done.returncode, status, done)
        return done.stdout.decode()

    def kept(self, *words: str, given: str = "", status: int = 0) -> str:
        return self.local("--data-dir", str(self.folder / "data"), "--nodes=1", *words, given=given, status=status)


class Commands(Case):
    def test_any_letter_case(self) -> None:
        shown = self.local("--nodes=1", given="SET Key Value\nRyw_Read Key\nTXN R Key\nSESSION RESET\nget key")
        self.assertRegex(shown, r'^ok .*\n"Value" .*\nr "Key" = "Value" .*\nno token yet.*\n.*\nline 5: error 20')

    def test_a_guess_is_not_on_stdout(self) -> None:
        shown = self.local("--nodes=1", given="gte x\nclear\nls", status=1)
        self.assertRegex(shown, r"^line 1: there is no command gte; `help` lists all commands\nline 3: [^\x1b]*$")
        self.assertEqual(self.errors, "line 1: did you mean get?\nline 3: did you mean keys?\n")

    def test_commands_on_one_line_of_stdin_get_advice(self) -> None:
        self.local("--nodes=1", given="write x 1; get x", status=1)
        self.assertIn("put each command on a line of its own", self.errors)

    def test_flags_behind_the_last_argument(self) -> None:
        self.kept("write", "a", "--json", status=2)
        self.kept("write", "a", '"--json"')
        self.assertEqual(self.kept("GET", "a"), '"--json"\n')
        self.assertEqual(json.loads(self.kept("write", "--raw", '"--json"', "--json"))["type"], "write_ok")
        self.assertEqual(self.kept("read", "--raw", "--raw", "--delay-ms", "2"), "--json\n")
        self.assertEqual(json.loads(self.kept("get", "a", "--json", "--meta"))["value"], "--json")
        self.assertEqual(json.loads(self.kept("status", "--json"))["node_id"], "n1")
        self.kept("write", "a", "--json", "b", status=2)
        self.kept("keys", f"--session-file={self.folder}/planted", status=2)
        self.assertFalse((self.folder / "planted").exists())

    def test_help_and_version_do_not_take_the_place_of_a_command(self) -> None:
        for command in "cas k 1 --help", "get --version", "write k 1 --help", "get k --version":
            self.assertEqual(self.kept(*command.split(), status=2), "")

    def test_each_command_explains_itself_without_a_cluster(self) -> None:
        listed = self.local("--nodes=1", "-c", "help")
        self.assertRegex(listed, r"^Everyday commands:\n  write .*\n  get ")
        for command in *re.findall(r"^  ([a-z-]+) ", listed, re.MULTILINE), "members add", "backup check":
            self.assertRegex(self.local(*command.split(), "--help"), rf"^{command.split()[0]}\b.*\n  [A-Z]")
        self.assertEqual(self.local("--nodes=1", "-c", "DEL --help"), self.local("delete", "--help"))

    def test_help_can_still_be_a_quoted_value_or_key(self) -> None:
        self.kept("write", "--help", '"--help"')
        self.assertEqual(self.kept("read", '"--help"'), '"--help"\n')

    def test_a_flag_among_the_arguments(self) -> None:
        self.kept("get", "--json", "k", status=2)
        self.assertIn("did you mean --json after the last argument?", self.errors)

    def test_long_lists_do_not_take_quadratic_time(self) -> None:
        """Each of these lines would exceed the test's timeout."""
        shown = self.local("--nodes=1", given=f"mget{' k' * 500_000}\nget k{' --json' * 100_000}", status=1)
        self.assertRegex(shown, r'at once, not 500000; .*\n\{"type": "error"')

    def test_they_hold_for_one_line(self) -> None:
        shown = self.local("--nodes=1", given="txn w a '--json'\nget a --json\nget a --raw\nget a")
        self.assertRegex(shown, r'\n\{"type": "ryw_read_ok".*\n--json\n"--json"   served.*\n$')

    def test_pasted_requests_belong_to_the_session(self) -> None:
        shown = self.local("--json", given="""hold n2
            {"type": "write", "msg_id": 7, "key": "x", "value": 1}
            {"src": "c1", "dest": "n2", "body": {"type": "ryw_read", "key": "x", "last_write_index": 0}}
            {"type": "cas", "key": "none", "from": 1, "to": 2}
            {"type": "advance", "ms": 1}
            {"key": "x"}
            {"dest": "n9", "body": {"type": "status"}}""", status=1)
        _, write, read, cas, *refused = map(json.loads, shown.splitlines())
        self.assertEqual((write["type"], read["value"], cas["code"]), ("write_ok", 1, 20))
        self.assertEqual(read["reason"], "follower_behind_redirected_to_leader")
        self.assertEqual([one["reason"] for one in refused], ["syntax", "syntax", "unknown_node"])

    def test_help_lists_what_works(self) -> None:
        def listed(*flags: str) -> set[str]:
            names = re.findall(r"^  ([a-z]+) ", self.local(*flags, "-c", "help"), re.MULTILINE)
            return set(names) & {"get", "kill", "hold", "record", "diagram"}

        self.assertEqual(listed("--nodes=1"), {"get", "kill", "hold", "record"})
        self.assertEqual(listed("--nodes=1", "--replayable"), {"get", "kill", "hold", "record", "diagram"})
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            self.assertEqual(listed("--connect", f"127.0.0.1:{closed.getsockname()[1]}"), {"get"})

    def test_only_a_list_of_commands_with_real_clocks_suggests_recording(self) -> None:
        hint = self.local("--nodes=1", "-c", "help").splitlines()[-1]
        self.assertIn("--replayable", hint)
        self.assertIn(hint, self.local("--nodes=1", "-c", "help all"))
        self.assertNotIn(hint, self.local("--nodes=1", "-c", "help get"))
        self.assertNotIn(hint, self.local("--nodes=1", "--replayable", "-c", "help"))

    def test_a_guess_works_in_this_mode(self) -> None:
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            self.local("--connect", f"127.0.0.1:{closed.getsockname()[1]}", GO_ON, "-c", "kil n1; help kil; gte", status=1)
        self.assertEqual(self.errors, "line 3: did you mean get?\n")


class Scripts(Case):
    def test_semicolons_separate_only_behind_c(self) -> None:
        script = """write a "x;y";write b 'p;q' ; write c ["];"]; # no; get a\nscan"""
        shown = self.local("--nodes=1", "--raw", "-c", script, "-c", "get none;get a;")
        self.assertEqual(shown.splitlines()[3:], ["a\tx;y", "b\tp;q", 'c\t["];"]', "", "x;y"])
        self.assertRegex(self.local("--nodes=1", "--raw", given="write a x;y\nget a"), "\nx;y\n$")

    def test_a_value_from_a_file_or_stdin(self) -> None:
        text = '1\r\n\t"é"\0\x1b\n'
        self.kept("write", "a", "--file", "-", "--ttl", "1h", given=text)
        self.assertEqual(self.kept("get", "a", "--raw"), text + "\n")
        file = self.folder / "value"
        file.write_bytes(b'\xef\xbb\xbf{"a":\r\n 1}\r\n')
        self.assertRegex(self.kept("--raw", given=f"write a --json-file {file}\nget a"), '\n{"a": 1}\n$')
        file.write_bytes(b"\xff")
        refused = [f"--file {file}", f"--json-file {file}", f"--file {self.folder}", f"--file {file}2", "--file -"]
        shown = self.kept("--raw", GO_ON, given="".join(f"write a {one}\n" for one in refused) + "get a", status=1)
        self.assertEqual((shown, len(self.errors.splitlines())), ('{"a": 1}\n', len(refused)))
        self.assertRegex(self.kept("--raw", "-c", "write a '--file'; get a"), "\n--file\n$")

    def test_raw_has_a_line_for_each_read(self) -> None:
        script = "write a 1; get a --max-wait 86400000; get; get none; get a; kill n1; read a; count"
        lines = self.local("--nodes=1", "--raw", "-c", script, status=3).splitlines()
        self.assertEqual(lines[1:5] + lines[6:], ["", "", "", "1", "", ""])

    def test_what_stops_a_script(self) -> None:
        script = "write a 1\n" + "get a\n" * 20 + "get none\n" + "get a\n" * 20 + "write a 2"
        self.assertEqual(len(self.kept("--stop-on-error", given=script).splitlines()), 43)
        self.assertEqual(len(self.kept("--fail-on-missing", GO_ON, given=script, status=1).splitlines()), 43)
        stopped = self.kept("--fail-on-missing", given=script, status=1)
        self.assertEqual(len(stopped.splitlines()), 22)
        self.assertEqual(self.kept("get", "a"), "1\n")

    def test_reads_see_the_writes_before_them_and_no_later_one(self) -> None:
        script = "".join(f"use n{i % 3 + 1}\nwrite a {i}\n" + "get a\n\nread a\n" * 15 for i in range(9))
        values = re.findall(r"^\d+(?=   )", self.local(given=script), re.MULTILINE)
        self.assertEqual(values, [str(i) for i in range(9) for _ in range(30)])


class KeptCluster(Case):
    def test_it_goes_on_with_its_data_and_its_members(self) -> None:
        data = ["--data-dir", str(self.folder)]
        self.local(*data, "--nodes=2", "-c", "members add later --wait; write a 1")
        shown = self.local(*data, "-c", "session; use later; get a; members")
        self.assertRegex(shown, r"^[0-9a-f]{8}:.*\n.*\nusing later\n1   served .*\n(\w+ +voter.*\n){3}$")
        self.local(*data, "--nodes=3", status=3)
        self.assertIn("--nodes 2", self.errors)

    def test_a_node_that_was_left_behind_serves_nothing_old(self) -> None:
        data = ["--data-dir", str(self.folder / "data"), "--raw"]
        old = ["--session-file", str(self.folder / "old")]
        self.local(*data, *old, "--nodes=2", "-c", "write x old; write y 1")
        self.local(*data, "-c", "members remove n1 --wait; use n2; write x new")
        self.assertEqual(self.local(*data, *old, "get", "x"), "new\n")
        self.assertEqual(self.local(*data, "get", "x"), "new\n")
        foreign = ["--session", "9f3a1c20:10:2:00000002"]
        shown = self.local(*data, *foreign, GO_ON, "-c", "get x; session reset; get x", status=1)
        self.assertEqual(shown, "\n\nnew\n")

    def test_nothing_is_read_before_there_is_a_leader(self) -> None:
        data = ["--data-dir", str(self.folder / "data")]
        self.local(*data, "--nodes=2", "-c", "write x old; write x new")
        reads = ["get x", "scan", "count", "watch --for 1ms", "export -", '{"type": "ryw_read", "key": "x"}', "session"]
        hasty = [CLIENT, "--node=node/node", *data, "--delay-ms=60000", "--timeout-ms=100", "--json"]
        done = subprocess.run([*hasty, GO_ON, "-c", ";".join(reads)], capture_output=True, check=False)
        reasons = [json.loads(line).get("reason") for line in done.stdout.splitlines()]
        self.assertEqual((reasons, done.returncode), (["not_caught_up"] * len(reads), 1))

    def test_it_needs_a_name(self) -> None:
        self.local("--data-dir", "", "-c", "write a 1", status=2)
        self.assertIn("--data-dir needs", self.errors)

    def test_it_does_not_advise_what_it_refuses(self) -> None:
        shown = self.kept(GO_ON, "-c", f"help; help record; record {self.folder}/r; diagram {self.folder}/d", status=1)
        self.assertNotIn("--replayable", shown)
        self.assertEqual(shown.count("--data-dir has no transcript"), 3)

    def test_node_check_knows_its_files(self) -> None:
        self.kept("write", "a", "1")
        done = subprocess.run(["node/node", "check", self.folder / "data"], capture_output=True, check=True)
        self.assertNotIn(b"cluster.json", done.stderr)

    def test_it_leaves_other_folders_alone(self) -> None:
        (self.folder / "data/docs").mkdir(parents=True)
        self.assertIn("docs exists", self.kept(GO_ON, "-c", "members add docs; restart docs --wipe", status=1))
        self.assertTrue((self.folder / "data/docs").exists())
        (self.folder / "data/cluster.json").write_text("{}")
        self.kept(status=3)
        self.assertIn("does not describe a cluster", self.errors)
        (self.folder / "data/cluster.json").unlink()
        self.kept(status=3)
        self.assertIn("n1 exists", self.errors)
        self.kept("--replayable", status=2)


class PlayedNode:
    """Answers when and what the test says."""

    def __init__(self, case: Case) -> None:
        self.case = case
        self.server = case.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.server.settimeout(TIMEOUT_S)
        self.endpoint = f"127.0.0.1:{self.server.getsockname()[1]}"

    def accept(self, name: str) -> None:
        self.connection = self.case.enterContext(self.server.accept()[0])
        self.connection.settimeout(TIMEOUT_S)
        self.lines = self.case.enterContext(self.connection.makefile())
        self.reply(self.receive(), {"type": "status_ok", "node_id": name})

    def names_its_cluster(self) -> None:
        """A client asks for that before it fails over."""
        self.reply(self.receive(), {"type": "status_ok", "node_id": "n2", "cluster": "9f3a1c20"})

    def receive(self) -> dict:
        return json.loads(self.lines.readline())["body"]

    def reads(self, keys: str, since: int | None = None) -> list[dict]:
        requests = [self.receive() for _ in keys]
        self.case.assertEqual("".join(one["key"] for one in requests), keys)
        self.case.assertEqual({one["session"].get("index") for one in requests}, {since})
        return requests

    def reply(self, request: dict, body: dict) -> None:
        self.connection.sendall(json.dumps({"body": {**body, "in_reply_to": request["msg_id"]}}).encode() + b"\n")

    def serve(self, request: dict, index: int, term: int = 2) -> None:
        token = {"cluster": "9f3a1c20", "index": index, "term": term, "stamp": f"{term:08}"}
        value = f"{request['key']}{index}"
        self.reply(request, {"type": "ryw_read_ok", "value": value, "served_by": "n1", "session": token})


def random_script(chance: random.Random, count: int) -> list[tuple[str, str | None]]:
    """Returns lines that are mostly reads, each with the pattern of its answer. No value is written twice."""
    values: dict[str, str] = {}
    script = []
    for number in range(count):
        key = f"k{chance.randrange(12)}"
        read = f'"{values[key]}" ' if key in values else "{line} error 20: "
        if chance.random() < 0.08:
            values[key] = f"{key}-{number}"
            script.append((f"write {key} {values[key]}", "ok "))
        elif chance.random() < 0.8:
            script.append((chance.choice([f"get {key}", f"read {key}", f"get {key} --max-wait 5000"]), read))
        else:
            script.append(chance.choice([
                (f"get {key} --max-wait 9000000", "{line} these nodes answer within .* not 9000000"),
                (f"cas {key} other new", "{line} error 2[02]: "),
                (f"gte {key}", "{line} there is no command gte"),
                (f"get {key} --max-wait soon", "{line} .*soon"),
                ("", None),
                (f"# get {key}", None),
            ]))
    return script


class ReadAhead(Case):
    def start(self, keys: str, *flags: str) -> None:
        """Sends a read of each key, and answers the first one, which goes alone, at index 10."""
        self.node, self.other = PlayedNode(self), PlayedNode(self)
        self.clock = ChildClock(self.folder, slowdown=60)
        goes_on = [] if "--stop-on-error" in flags else [GO_ON]
        command = [CLOCKED_CLIENT, "--connect", f"{self.node.endpoint},{self.other.endpoint}", "--raw", *goes_on, *flags]
        timeout_flags = [] if "--timeout-ms" in flags else ["--timeout-ms", "600000"]
        client = subprocess.Popen([*command, *timeout_flags], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  env=self.clock.env)
        self.client = self.enterContext(client)
        self.addCleanup(self.client.kill)
        self.send(keys)
        self.node.accept("n1")
        self.other.accept("n2")
        self.node.serve(*self.node.reads(keys[0]), 10)

    def send(self, keys: str) -> None:
        self.client.stdin.write("".join(f"get {key}\n" for key in keys).encode())
        self.client.stdin.flush()

    def shows(self, values: str) -> None:
        self.assertEqual([self.client.stdout.readline().decode().strip() for _ in values.split()], values.split())

    def test_answers_are_printed_in_order_and_as_soon_as_they_can(self) -> None:
        self.start("abcdefg")
        b, c = self.node.reads("bc", since=10)
        self.node.serve(c, 12)
        self.node.serve(b, 11)
        d, e, f, g = self.node.reads("defg", since=12)
        for request in g, e, d:
            self.node.serve(request, 12)
        self.shows("a10 b11 c12 d12 e12")
        self.node.serve(f, 12)
        self.shows("f12 g12")
        self.send("h")
        self.node.serve(*self.node.reads("h", since=12), 12)
        self.shows("h12")

    def asks_again_after(self, answer: Callable[[dict], None]) -> None:
        self.start("abc")
        b, c = self.node.reads("bc", since=10)
        answer(c)
        self.node.serve(b, 12)
        self.node.serve(*self.node.reads("c", since=12), 14)
        self.shows("a10 b12 c14")

    def test_an_older_state_is_not_shown_after_a_newer_one(self) -> None:
        self.asks_again_after(lambda request: self.node.serve(request, 11))

    def test_a_larger_index_of_another_term_proves_nothing(self) -> None:
        self.asks_again_after(lambda request: self.node.serve(request, 13, term=3))

    def test_a_mistyped_line_among_reads_fails_alone(self) -> None:
        shown = self.local("--nodes=1", "--raw", "-c", "write a 1; get a; get a; gte a; get a", status=1)
        self.assertEqual(shown.splitlines()[1:], ["1"] * 3)

    def test_each_line_of_a_long_pipe_gets_its_own_answer(self) -> None:
        for seed in range(3):
            with self.subTest(seed=seed):
                script = random_script(random.Random(seed), 600)
                given = "".join(f"{line}\n" for line, _ in script)
                shown = self.local("--nodes=1", given=given, status=1).splitlines()
                answered = [(number, line, answer) for number, (line, answer) in enumerate(script, 1) if answer]
                for (number, line, answer), text in zip(answered, shown, strict=True):
                    self.assertRegex(text, "^" + answer.format(line=f"line {number}:"), f"line {number}: {line}")

    def test_a_refusal_may_be_due_to_the_others(self) -> None:
        self.asks_again_after(lambda request: self.node.reply(request, {"type": "error", "code": 12, "text": "no"}))

    def test_the_next_endpoint_may_be_behind_the_one_that_failed(self) -> None:
        self.start("abc")
        b, _ = self.node.reads("bc", since=10)
        self.node.serve(b, 12)
        self.shows("a10 b12")
        self.node.server.close()
        self.node.connection.shutdown(socket.SHUT_RDWR)
        self.other.names_its_cluster()
        self.other.serve(*self.other.reads("c", since=10), 10)
        self.other.serve(*self.other.reads("c", since=12), 12)
        self.shows("c12")

    def test_the_session_file_has_only_what_was_shown(self) -> None:
        file = self.folder / "session"
        self.start("abc", "--session-file", str(file), "--stop-on-error")
        b, c = self.node.reads("bc", since=10)
        self.node.serve(c, 12)
        self.node.reply(b, {"type": "error", "code": 12, "text": "no"})
        self.assertEqual((self.client.communicate()[0], self.client.returncode), (b"a10\n\n", 1))
        self.assertEqual(file.read_text(), "9f3a1c20:10:2:00000002\n")

    def test_what_another_client_of_the_file_has_seen_counts(self) -> None:
        file = self.folder / "session"
        self.start("abc", "--session-file", str(file))
        b, c = self.node.reads("bc", since=10)
        file.write_text("9f3a1c20:20:2:00000002\n")
        self.node.serve(b, 10)
        self.node.serve(c, 10)
        self.node.serve(*self.node.reads("c", since=20), 20)
        self.shows("a10 b10 c20")

    def test_a_silent_endpoint_is_not_asked_first_again(self) -> None:
        self.start("a", "--timeout-ms", "6000")
        self.send("b")
        self.node.reads("b", since=10)
        self.clock.skip(3)  # the first endpoint's share of the timeout
        self.other.names_its_cluster()
        self.other.serve(*self.other.reads("b", since=10), 10)
        self.send("c")
        self.other.serve(*self.other.reads("c", since=10), 10)
        self.assertEqual(self.client.communicate()[0], b"a10\nb10\nc10\n")
        self.assertNotIn("ryw_read", self.node.lines.read())


if __name__ == "__main__":
    unittest.main()
