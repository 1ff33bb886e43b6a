"""Gives the programs flags, variables and files as people type, paste and save them."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

NODE, CLIENT, HARNESS, TOKEN = map(os.path.abspath, ["node/node", "client_cli/client_cli", "harness/harness", "tools/token"])
SERVE = [NODE, "serve", "--id=n1", "--cluster=n1=127.0.0.1", "--client-listen=127.0.0.1:0", "--peer-listen=127.0.0.1:0", "--bootstrap"]
PRINT = [NODE, "serve", "--print-config"]
REQUESTS = "".join(json.dumps({"src": "c1", "dest": "n1", "body": {"msg_id": 1, **body}}) + "\n" for body in [
    {"type": "init", "node_id": "n1", "node_ids": ["n1"]}, {"type": "write", "key": "x", "value": "é"}, {"type": "read", "key": "x"}])


def saved_forms(text):
    return {
        "mark": "\ufeff" + text,
        "CR LF": text.replace("\n", "\r\n"),
        "trailing blanks": text.replace("\n", " \t\n"),
        "empty lines": "\n" + text.replace("\n", "\n\n \n"),
        "no last newline": text.rstrip(),
        "all": "\ufeff\r\n" + text.rstrip().replace("\n", " \r\n\r\n"),
    }.items()


def wide_forms(text):
    return [text.encode("utf-16"), text.encode("utf-16-le"), ("\ufeff" + text).encode("utf-16-be")]


def put(name, text):
    Path(name).write_bytes(text if isinstance(text, bytes) else text.encode())
    return name


def run(*command, stdin=b"", **variables):
    done = subprocess.run(command, input=stdin, capture_output=True, env={**os.environ, **variables}, timeout=120, check=False)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


@contextlib.contextmanager
def serving(*flags):
    """Yields the command of a client of the node, and what the node has logged until it led."""
    with subprocess.Popen([*SERVE, *flags], stderr=subprocess.PIPE, text=True) as node:
        try:
            log = ""
            for line in node.stderr:
                log += line
                if "n1 leads" in log and "listens for" in log:
                    break
            address = re.search(r"for clients on (\S+)", log)
            assert address, log
            yield [CLIENT, "--connect", address[1]], log
        finally:
            node.kill()


class InAFolder(unittest.TestCase):
    def setUp(self):
        os.chdir(tempfile.mkdtemp(dir=os.environ["TEST_TMPDIR"]))
        os.environ["HOME"] = os.getcwd()
        os.umask(0o077)

    def assert_refused(self, ended, cause):
        self.assertEqual(ended[0], 2, ended)
        self.assertIn(cause, ended[2])


class Numbers(InAFolder):
    def test_only_a_prefix_with_a_letter_changes_the_base(self):
        for typed in "100", "0100", "+0100", "0x64", "0X064", "1_00", "0o144", "0b1100100", "100 ":
            config = put("config", f"election-timeout-ms = [{typed}, 0900]\n")
            status, out, _ = run(*PRINT, "--config", config, "--follower-wait-ms", typed, TIDEMARK_MAX_CONNECTIONS=typed)
            self.assertEqual(status, 0, typed)
            for line in 'election-timeout-ms = ["100", "900"]', 'follower-wait-ms = "100"', 'max-connections = "100"':
                self.assertIn(line, out)

    def test_so_it_is_in_the_node_and_the_client(self):
        self.assert_refused(run(NODE, "--heartbeat-ms", "0250"), "--heartbeat-ms must be smaller")
        self.assert_refused(run(NODE, "upgrade", ".", "--max-line-bytes", "020000000"), "20000000 not in range")
        self.assert_refused(run(CLIENT, "--delay-ms", "070000"), "70000 not in range")

    def test_so_it_is_in_the_harness(self):
        self.assert_refused(run(HARNESS, "report", "--from-ms", "010", "--to-ms", "9", "file"), "--to-ms is before --from-ms")

    def test_what_is_no_size_is_refused(self):
        for typed, cause in [("-1", "negative"), ("9" * 20, "too many digits"), ("1e9", "whole number"), ("32M", "whole number"),
                             ("0x", "whole number"), ("+-1", "whole number")]:
            self.assert_refused(run(*PRINT, f"--snapshot-send-bytes-per-s={typed}"), cause)

    def test_a_seed_may_be_any_bits(self):
        for seed in "-1", str(2**64 - 1):
            self.assertEqual(run(NODE, f"--seed={seed}"), (0, "", ""))


class Units(InAFolder):
    def test_flags_variables_and_files_take_them(self):
        sizes = {"2GiB": 2 << 30, "1.5 gib": 3 << 29, "512Mi": 512 << 20, "500MB": 500_000_000, "70_000B": 70_000,
                 "0.1GiB": 107_374_182, "0x1000B": 0x1000B}
        durations = {"200ms": 200, "1.5s": 1_500, "1h30m": 5_400_000, "1d": 86_400_000, "5 m": 300_000,
                     "1h 30min": 5_400_000, "90sec500msec": 90_500}
        for name, forms in ("max-open-bytes", sizes), ("request-timeout-ms", durations), ("snapshot-send-bytes-per-s", {"1MB/s": 10**6}):
            for typed, number in forms.items():
                for status, out, _ in (run(*PRINT, f"--{name}={typed}"), run(*PRINT, "--config", put("config", f'{name} = "{typed}"')),
                                       run(*PRINT, **{"TIDEMARK_" + name.upper().replace("-", "_"): typed})):
                    self.assertEqual(status, 0, typed)
                    self.assertIn(f'{name} = "{number}"', out)

    def test_every_size_and_duration_of_the_servers_takes_them(self):
        for command in "serve", "replica":
            flags = re.findall(r"^  (--\S+-(ms|bytes|guard)) (MIN)?", run(NODE, command, "--help")[1], re.MULTILINE)
            self.assertGreater(len(flags), 5)
            for flag, kind, is_range in flags:
                values = ["1s", "2s"] if is_range else [{"ms": "0.1s", "bytes": "2MiB", "guard": "2GiB"}[kind]]
                self.assertEqual(run(NODE, command, "--print-config", "--http-listen=127.0.0.1", flag, *values)[::2], (0, ""))

    def test_the_election_timeout_range_accepts_spaces_in_environment_and_config_file(self):
        for typed, least, most in [("300 600", 300, 600), ("300 ms 600 ms", 300, 600), ("1s 1500ms", 1000, 1500),
                                   ("1s 500ms 2s", 1500, 2000), ("500ms 1s 500ms", 500, 1500), ("300 1 s 5 ms", 300, 1005),
                                   ("1s 500ms 1600", 1500, 1600), ("'1min 30s' \"2 min\"", 90_000, 120_000)]:
            config = put("config", f"election-timeout-ms = {json.dumps(typed)}")
            for _, out, said in run(*PRINT, TIDEMARK_ELECTION_TIMEOUT_MS=typed), run(*PRINT, "--config", config):
                self.assertIn(f'election-timeout-ms = ["{least}", "{most}"]', out, (typed, said))
        for typed in "300 ms", "300ms 600ms 100ms", "1 2 3", "1,5s 2s", "1s 500ms":
            self.assertEqual(run(*PRINT, TIDEMARK_ELECTION_TIMEOUT_MS=typed)[0], 2, typed)

    def test_a_wrong_or_inexact_one_is_refused(self):
        for typed in "5s", "10Mb", "2G", "GiB", "-1GiB", "1.2.3MB", "1,5GiB", "0.5B", "0.0001kB", "99999999TiB":
            self.assert_refused(run(*PRINT, f"--snapshot-send-bytes-per-s={typed}"), "such as 65536, 500MB or 2GiB")
        for typed in "1MB", "5M", "0.5ms", "-1s", "inf", "1 5s", "9" * 18 + "h":
            self.assert_refused(run(*PRINT, f"--follower-wait-ms={typed}"), "such as 200, 200ms")
        for flag in "--follower-wait-ms", "--stale-if-error-ms":
            self.assert_refused(run(*PRINT, "--http-listen=127.0.0.1", f"{flag}=1y"), "no fixed length")
        self.assert_refused(run(*PRINT, "--follower-wait-ms=2d"), "not in range")
        self.assert_refused(run(*PRINT, "--max-connections=1kB"), "not a whole number")

    def test_the_client_takes_them_and_warns_of_a_limit_below_the_data(self):
        with serving("--in-memory") as (client, _):
            status, out, said = run(*client, "--timeout-ms=1m", "--stale-if-error-ms=1h", "-c", "write x 1; get x --max-wait 1s; limit 2GiB; limit")
            self.assertEqual(status, 0)
            self.assertIn(str(2 << 30), out)
            self.assertNotIn("warning", said)
            status, _, said = run(*client, "limit", "2")
            self.assertEqual(status, 0)
            self.assertRegex(said, r"warning: the data already has \d+ bytes, and the limit is 2 bytes")

    def test_a_time_may_have_a_blank_but_needs_its_zone(self):
        self.assertEqual(run(*PRINT, "--config", put("config", "bootstrap-until = 2020-01-31 12:00:00+01:00"))[::2], (0, ""))
        self.assertEqual(run(*PRINT, "--bootstrap-until=2020-01-31 12:00:00 +0100")[::2], (0, ""))
        self.assert_refused(run(*PRINT, "--bootstrap-until=2020-01-31 12:00:00"), "a zone")


class Addresses(InAFolder):
    def printed(self, command, name, typed):
        """Gives a setting by flag, environment variable and config file, and yields what --print-config shows each time."""
        base = NODE, command, "--print-config", *(["--http-listen=127.0.0.1"] if name == "http-hosts" else [])
        for status, out, said in (run(*base, f"--{name}", typed), run(*base, f"--{name}={typed}"),
                                  run(*base, **{"TIDEMARK_" + name.upper().replace("-", "_"): typed}),
                                  run(*base, "--config", put("config", f'{name} = "{typed}"')),
                                  run(*base, "--config", put("config", f"{name} = {typed}"))):
            self.assertEqual(status, 0, (name, typed, said))
            yield json.loads(re.search(rf"^{name} = (.*)  #", out, re.MULTILINE)[1])

    def test_every_address_setting_accepts_ipv6_with_or_without_a_port(self):
        for command in "serve", "replica":
            names = re.findall(r"^  --(\S+) HOST", run(NODE, command, "--help")[1], re.MULTILINE)
            self.assertGreater(len(names), 3)
            for name in {*names, "http-hosts"}:
                for typed in "[::1]", "[::1]:7500":
                    self.assertEqual(list(self.printed(command, name, typed)), [typed] * 5, name)

    def test_parsing_an_address_list_keeps_the_brackets_of_ipv6_addresses(self):
        for typed, meant in [("[::1],[::2]", ["[::1]", "[::2]"]), ("[::1]:1,[fe80::2%lo]", ["[::1]:1", "[fe80::2%lo]"]),
                             ("[[::1],[::2]]", ["[::1]", "[::2]"]), ("[a:1,b:2]", ["a:1", "b:2"]), ("[a:1]", "a:1")]:
            self.assertEqual(list(self.printed("replica", "from", typed)), [meant] * 5)
        replica = NODE, "replica", "--print-config"
        for _, out, _ in run(*replica, "--from", "[::1]", "[::2]"), run(*replica, TIDEMARK_FROM="[::1] [::2]"):
            self.assertIn('from = ["[::1]", "[::2]"]', out)
            self.assertIn('from = ["[::1]", "[::2]"]', run(*replica, "--config", put("config", out))[1])
        self.assertIn('prefix = "[::1]"', run(*replica, "--from", "[::1]", "--prefix", "[::1]")[1])
        self.assert_refused(run(*replica, "--from", "::1"), "must be in brackets")


class PrintConfig(InAFolder):
    def test_it_refuses_what_a_start_refuses_in_the_same_words(self):
        node, dev = [*SERVE, "--in-memory"], [NODE, "serve", "--dev", "--in-memory"]
        replica = [NODE, "replica", "--from=127.0.0.1:1", "--client-listen=127.0.0.1:0"]
        for command in (SERVE, [NODE, "serve", "--id=n1"], [*node, "--heartbeat-ms=1s"], [*node, "--memory-guard=much"],
                        [*node, "--client-cert=missing", "--client-key=missing"], [*dev, "--id=n1"],
                        [*replica, "--ca=missing"], [*replica, "--tokens=missing", "--insecure-network"]):
            started = run(*command)
            self.assertEqual(started[0], 2, command)
            self.assert_refused(run(*command, "--print-config"), started[2].partition("error: ")[2])
        self.assert_refused(run(*dev, "--heartbeat-ms=1s", "--print-config"), "must be smaller")
        for port in "client", "peer", "http":
            self.assert_refused(run(*PRINT, f"--{port}-listen=0.0.0.0"), "unencrypted")

    def test_it_refuses_one_port_for_two_listeners_and_a_file_as_the_data_directory(self):
        self.assert_refused(run(*PRINT, "--client-listen=127.0.0.1:8411", "--http-listen=127.0.0.1:8411"), "port 8411")
        for path in put("file", ""), "file/db":
            self.assert_refused(run(*SERVE, "--print-config", "--data-dir", path), "is not a directory")

    def test_a_saved_copy_leaves_the_wait_at_a_follower_unset(self):
        # Setting the flag, even to its default, replaces the usual wait with a fixed timer.
        for command in "serve", "replica":
            saved = put("saved.toml", run(NODE, command, "--print-config")[1])
            self.assertIn('\n# follower-wait-ms = "100"  # default\n', run(NODE, command, "--config", saved, "--print-config")[1])
            self.assertIn('\nfollower-wait-ms = "100"', run(NODE, command, "--follower-wait-ms=100", "--print-config")[1])

    def test_print_config_comments_out_the_sizes_that_follow_the_memory(self):
        for command in "serve", "replica":
            self.assertIn('\n# change-history-bytes = "16777216"', run(NODE, command, "--print-config")[1])
            self.assertIn('\n# max-open-bytes = "67108864"', run(NODE, command, "--print-config")[1])

    def test_it_shows_the_bound_that_a_lazy_replica_has(self):
        for flags, bound in ([], 1000), (["--lazy"], 3600000), (["--lazy", "--http-max-staleness-ms=2s"], 2000):
            self.assertIn(f'\nhttp-max-staleness-ms = "{bound}"', run(NODE, "replica", *flags, "--print-config")[1])

    def test_it_needs_neither_the_ports_nor_the_data(self):
        with serving("--data-dir=db") as (client, _):
            for flags in ["--dev"], ["--id=n1", "--cluster=n1=127.0.0.1", "--data-dir=db"]:
                self.assertEqual(run(*PRINT, *flags, "--client-listen", client[-1])[::2], (0, ""))
        self.assertEqual(os.listdir(), ["db"])
        self.assertIn("# A start also needs --id, --cluster and --data-dir.", run(*PRINT)[1])


class Paths(InAFolder):
    ODD = (("~/db", "a ~"), ("~root", "a ~"), ("$HOME/db", "a variable"), ("db/${NAME}", "a variable"), ("$(pwd)", "a variable"),
           ("\u00a0/db", "no-break space"), ("“/db”", "curly quote"), ("\u200bdb", "invisible"), ("db\r", "control character"),
           ('"/db"', "beginning"), (" /db", "beginning"), ("db ", "end"), ("s3://db", "only local paths"))

    def test_one_that_would_lead_elsewhere_is_refused_with_the_cause(self):
        for path, cause in self.ODD:
            with self.subTest(path):
                self.assert_refused(run(*PRINT, "--data-dir", path), cause)
                self.assert_refused(run(*PRINT, TIDEMARK_PEER_CA=path), cause)
                self.assert_refused(run(*PRINT, "--config", put("config", f"record = {json.dumps(path)}")), cause)
                self.assert_refused(run(*PRINT, "--config", path), cause)
                self.assert_refused(run(NODE, "--data-dir", path), cause)
                self.assert_refused(run(CLIENT, "--nodes=1", TIDEMARK_SESSION_FILE=path), cause)
        self.assertEqual(os.listdir(), ["config"])

    def test_a_name_that_exists_is_used_with_a_warning(self):
        for path, cause in self.ODD:
            os.makedirs(path)
            _, _, log = run(NODE, "--data-dir", path, stdin=REQUESTS.encode())
            self.assertRegex(log, f"warning: --data-dir: .*{cause}")
            self.assertEqual(os.listdir(path)[:1], ["n1"])
            os.rename(path, tempfile.mkdtemp(dir="."))

    def test_pasted_lines_of_the_configuration_are_held_to_the_same(self):
        for value, cause in ("“db”", "curly quote"), ('\u00a0"db"', "no-break space"):
            config = put("config", f"data-dir ={value}\n")
            self.assert_refused(run(*PRINT, "--config", config), cause)
            os.mkdir(value)
            with serving("--config", config) as (_, log):
                self.assertRegex(log, f"warning: --data-dir: .*{cause}")
                self.assertIn(f"n1 keeps its data in {os.getcwd()}/{value}/n1\n", log)

    def test_ordinary_ones_pass_in_silence(self):
        for path in "my data/é/db~", "a/~b", "c$/$1", "it's here":
            self.assertEqual(run(*PRINT, "--data-dir", path)[::2], (0, ""))

    def test_the_start_says_where_the_data_is_unless_it_is_a_replay(self):
        said = f"n1 keeps its data in {os.getcwd()}/db/n1\n"
        self.assertIn(said, run(NODE, "--data-dir=db", stdin=REQUESTS.encode())[2])
        self.assertNotIn(said, run(NODE, "--data-dir=db", "--clock=virtual", stdin=REQUESTS.encode())[2])


class Variables(InAFolder):
    def test_an_unknown_one_is_named_with_the_nearest(self):
        for command, typed, nearest in [(PRINT, "DATADIR", "DATA_DIR"), (SERVE, "data_dir", "DATA_DIR"), ([NODE], "TOKEN", "TOKENS"),
                                        ([CLIENT, "--help"], "TOKEN", "TOKEN_FILE"), ([CLIENT, "--help"], "CONECT", "CONNECT")]:
            _, _, said = run(*command, **{f"TIDEMARK_{typed}": "secret"})
            self.assertRegex(said, f"warning: .*TIDEMARK_{typed} .* TIDEMARK_{nearest}\n")
            self.assertNotIn("secret", said)

    def test_neither_program_warns_of_those_of_the_other_or_of_kubernetes(self):
        flags = set(re.findall(r"^ +--([a-z-]+)", run(NODE, "serve", "--help")[1], re.MULTILINE))
        of_node = ["TIDEMARK_" + flag.upper().replace("-", "_") for flag in flags]
        of_client = re.findall(r"TIDEMARK_\w+", run(CLIENT, "--help")[1])
        self.assertIn("TIDEMARK_DATA_DIR", of_node)
        self.assertIn("TIDEMARK_CONNECT", of_client)
        of_services = [service + end for service in ("TIDEMARK_", "TIDEMARK_PEERS_") for end in (
            "SERVICE_HOST", "SERVICE_PORT", "SERVICE_PORT_CLIENT", "PORT", "PORT_7411_TCP", "PORT_7411_TCP_ADDR", "PORT_53_UDP_PORT")]
        for command, names in (PRINT, of_client), ([NODE], of_client + of_node), ([CLIENT, "--help"], of_node):
            variables = dict.fromkeys(names + of_services, "x") | {"TIDEMARK_INSECURE_NETWORK": "false"}  # both read it
            self.assertEqual(run(*command, TIDEMARK_EMPTY="", **variables)[::2], (0, ""))

    def test_warnings_are_lines_of_the_log(self):
        for command in PRINT, [NODE]:
            self.assertEqual(json.loads(run(*command, "--log-format=json", TIDEMARK_X="1")[2])["level"], "warning")
            self.assertEqual(run(*command, "--log-level=error", TIDEMARK_X="1")[2], "")


class Help(InAFolder):
    def test_no_program_shows_the_notation_of_its_library(self):
        for command in [NODE], [NODE, "serve"], [NODE, "upgrade"], [CLIENT], [HARNESS, "run"], [HARNESS, "simulate"]:
            self.assertNotRegex(run(*command, "--help")[1], r"INT\b|FLOAT|TEXT:|Env:| in \[\d|NONNEGATIVE| x 2")

    def test_serve_has_groups_with_the_essential_flags_first(self):
        text = run(NODE, "serve", "--help")[1]
        groups = [re.findall(r"^  (--[a-z-]+)", group, re.MULTILINE) for group in re.split(r"\n\n+", text)[1:]]
        self.assertEqual(groups[0], ["--dev", "--nodes", "--replicas", "--lazy-replicas"])
        self.assertEqual(groups[1][:4], ["--id", "--cluster", "--data-dir", "--bootstrap"])
        self.assertLessEqual(max(map(len, groups)), 12)
        self.assertLessEqual(max(map(len, text.splitlines())), 100)
        for entry in (r"--election-timeout-ms MIN MAX how [^(]*\(from 1 to 86400000; default 150 300\)",
                      r"--readmit auto\|ask what [^(]*\(default auto\)", r"--max-connections N how"):
            self.assertRegex(" ".join(text.split()), entry)

    def test_h_prints_the_complete_help_where_the_short_one_does_not_apply(self):
        for words in ["upgrade"], ["--help"], ["serve", "--dev"]:
            self.assertEqual(run(NODE, *words, "-h")[:2], (0, run(NODE, *words, "--help")[1]), words)
            self.assertNotIn("Everyday options", run(NODE, *words, "-h")[1])

    def test_a_flag_of_serve_without_serve_names_the_command(self):
        for flags in ["--dev"], ["--id", "n1", "--data-dir=db"], ["--dev", "serve"]:
            self.assert_refused(run(NODE, *flags), f"{flags[0]} is a flag of serve: begin with `node serve`")


class Terminal(InAFolder):
    def test_no_name_or_value_reaches_the_terminal_as_it_is(self):
        odd = "\x1b[2J"
        for command in [*PRINT, "--id", odd], [*PRINT, "--join", odd], [NODE, odd], [CLIENT, "-" + odd]:
            _, out, said = run(*command, **{"TIDEMARK_" + odd: "1"})
            self.assertIn("[2J", out + said)
            self.assertNotIn("\x1b", out + said)

    def test_no_stored_value_reaches_the_terminal_as_it_is(self):
        run(NODE, "--data-dir=db", stdin=REQUESTS.replace("u00e9", "u009b2J").encode())
        out = run(NODE, "dump", "db")[1]
        self.assertIn('"\\u009b2J"', out)
        self.assertNotIn("\x9b", out)


class SavedFiles(InAFolder):
    def test_the_configuration(self):
        text = 'id = "n1"\ndata-dir = db\nrequest-timeout-ms = 10_001\ncluster = "n1=127.0.0.1"\n'
        status, clean, said = run(*PRINT, "--config", put("config", text))
        self.assertEqual(status, 0)
        self.assertIn('data-dir = "db"', clean)
        self.assertRegex(said, r"\A.*warning: .*line 2: this value needs quotes.*\n\Z")
        for name, form in saved_forms(text):
            self.assertEqual(run(*PRINT, "--config", put("config", form))[:2], (0, clean), name)
        for form in wide_forms(text):
            self.assert_refused(run(*PRINT, "--config", put("config", form)), "UTF-16")

    def test_the_stdin_of_the_node(self):
        clean = run(NODE, "--clock=virtual", stdin=REQUESTS.encode())
        self.assertIn("read_ok", clean[1])
        for name, form in saved_forms(REQUESTS):
            self.assertEqual(run(NODE, "--clock=virtual", stdin=form.encode()), clean, name)
        for form in wide_forms(REQUESTS):
            self.assertIn("UTF-16", run(NODE, stdin=form)[2])

    GUARDED = ("--in-memory", "--insecure-network", "--tokens=tokens")

    def test_the_access_tokens_of_the_node(self):
        tokens = [put(name, run(TOKEN, "tokens", name, "write")[1]) for name in ("first", "last")]
        text = Path("tokens").read_text()
        for name, form in *saved_forms(text), ("no-break spaces", "\u00a0" + text.replace(" ", "\u00a0")):
            put("tokens", form)
            added = put("added", run(TOKEN, "tokens", "added", "write")[1])
            with serving(*self.GUARDED) as (client, _):
                for token in *tokens, added:
                    self.assertEqual(run(*client, "--insecure-network", "--token-file", token, "write", "x", "1")[::2], (0, ""), (name, token))
        for form in wide_forms(text):
            put("tokens", form)
            self.assert_refused(run(*SERVE, *self.GUARDED), "UTF-16")

    def test_the_access_token_of_the_client(self):
        text = run(TOKEN, "tokens", "app", "write")[1]
        with serving(*self.GUARDED) as (client, _):
            for name, form in saved_forms(text):
                self.assertEqual(run(*client, "--insecure-network", "--token-file", put("token", form), "write", "x", "1")[::2], (0, ""), name)
            for form in wide_forms(text):
                self.assert_refused(run(*client, "--insecure-network", "--token-file", put("token", form), "write", "x", "1"), "UTF-16")


if __name__ == "__main__":
    unittest.main()
