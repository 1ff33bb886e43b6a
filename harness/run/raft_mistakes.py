#!/usr/bin/env python3
"""Plants classic mistakes in examples/ryw_nodes/raft.py, and reports which of them `harness run` finds.

    harness/run/raft_mistakes.py [--timeout SECONDS] [--replays N] FOLDER [NAME...]

Run it at the top of the tree. FOLDER gets each node, and the results of its run.
"""
import argparse
import concurrent.futures
import os
import re
import subprocess
import sys
import time
from pathlib import Path

RAFT = Path("examples/ryw_nodes/raft.py").absolute()
UP_TO_DATE = 'body["last"] >= self.last_entry()'
CONFLICTS = 'if index == len(self.log) or self.log[index]["term"] != entry["term"]:'
MAY_SERVE = 'self.applied >= read.get("last_write_index", 0)'
APPENDS = "        self.pending[len(self.log)] = request\n"
FORWARDS = 'if self.leader in self.peers and request["asked"] == self.name:'
# These two edits are harmless. One keeps the leader from crashing on an index beyond its log.
BOUNDED = ('max(self.match_index[src], body["index"])', 'max(self.match_index[src], min(body["index"], len(self.log) - 1))')
WINS = "                self.match_index = dict.fromkeys(self.peers, 0)\n"
NO_OP = (WINS, WINS + '                self.log.append({"term": self.term, "request": {"type": "read", "key": None}})\n')
FORGETS_VOTE = ('self.role, self.leader = "follower", src', 'self.role, self.leader, self.voted_for = "follower", src, None')
COMMITS_OLD_TERMS = (' and self.log[index]["term"] == self.term', "")
COUNTS_OLD_REPLIES = (*BOUNDED, 'self.role != "leader" or body["term"] != self.term', 'self.role != "leader"')

# Each is a text of the example, and what replaces it.
MISTAKES = {
    "votes_for_any_log": (UP_TO_DATE, "True"),
    "compares_only_log_lengths": (UP_TO_DATE, 'body["last"][1] >= self.last_entry()[1]'),
    "compares_only_last_terms": (UP_TO_DATE, 'body["last"][0] >= self.last_entry()[0]'),
    "votes_twice": ("self.voted_for in (None, src)", "True"),
    "forgets_its_vote_at_a_heartbeat": FORGETS_VOTE,
    "forgets_its_vote_and_has_a_no_op": (*NO_OP, *FORGETS_VOTE),
    "counts_votes_of_old_terms": ('body["term"] == self.term and body["granted"]', 'body["granted"]'),
    "leader_adopts_a_newer_term": ('        if self.role == "leader":\n            self.reset_timer()\n',
                                   '        if self.role == "leader":\n            self.term = term\n            return\n'),
    "follows_an_old_leader": ('current = body["term"] == self.term', "current = True"),
    "ignores_the_previous_term": (' or self.log[prev]["term"] != body["prev_term"]', ""),
    "always_truncates": (CONFLICTS, "if True:"),
    "never_truncates": (CONFLICTS, "if index == len(self.log):"),
    "applies_before_the_commit": ('min(body["commit"], prev + len(entries))', "prev + len(entries)"),
    "matches_its_own_log_length": ('max(self.match_index[src], body["index"])', "len(self.log) - 1"),
    "acknowledges_its_log_length": (*BOUNDED, "success=True, index=prev + len(entries)", "success=True, index=len(self.log) - 1"),
    "counts_acknowledgements_of_old_terms": COUNTS_OLD_REPLIES,
    "counts_old_replies_and_has_a_no_op": (*NO_OP, *COUNTS_OLD_REPLIES),
    "commits_without_a_majority": ("self.is_majority(copies)", "copies >= (len(self.peers) + 1) // 2"),
    "commits_entries_of_old_terms": COMMITS_OLD_TERMS,
    "commits_a_batch_before_its_no_op": (*NO_OP, *COMMITS_OLD_TERMS),
    "checks_the_term_of_its_last_entry": ('self.log[index]["term"] == self.term', 'self.log[-1]["term"] == self.term'),
    "answers_old_clients_when_it_leads_again": ('if request == entry["request"]:', 'if request and self.role == "leader":'),
    "answers_by_index_alone": ('if request == entry["request"]:', "if request:"),
    "refuses_writes_that_may_commit": ("    def step_down(self, term: int) -> None:\n", """    def step_down(self, term):
        while self.pending:
            self.reply(self.pending.popitem()[1], type="error", code=11)
"""),
    "leader_reads_locally": (APPENDS, """        if request["type"] == "read":
            return self.reply(request, **self.execute(request))
""" + APPENDS),
    "leader_ignores_the_index": (MAY_SERVE, 'self.role == "leader" or ' + MAY_SERVE),
    "compares_before_appending": (APPENDS, """        if request["type"] == "cas" and self.values.get(json.dumps(request["key"])) == request["from"]:
            request["compared"] = True
""" + APPENDS, 'self.values[key] != request["from"]', 'self.values[key] != request["from"] and "compared" not in request'),
}
# These are unhelpful, but correct.
VARIANTS = {
    "correct": (),
    "has_a_no_op": NO_OP,
    "does_not_forward": (FORWARDS, "if False:"),
    "followers_refuse": (FORWARDS, "if False:", MAY_SERVE, 'self.role == "leader" and ' + MAY_SERVE),
    "followers_stay_silent": (FORWARDS, "return\n        if False:", MAY_SERVE, 'self.role == "leader" and ' + MAY_SERVE),
}


def plant(name: str, folder: Path) -> str:
    """Writes the changed node, and returns its command."""
    text, edits = RAFT.read_text(), {**MISTAKES, **VARIANTS}[name]
    for old, new in zip(edits[::2], edits[1::2], strict=True):
        if text.count(old) != 1:
            raise ValueError(f"{name}: the example must contain {old!r} exactly once")
        text = text.replace(old, new)
    path = folder.absolute() / f"{name}.py"
    path.write_text(text)
    return f"'{sys.executable}' -S '{path}'"


def measure(name: str, options: argparse.Namespace) -> str:
    harness = os.environ.get("HARNESS", "bazel-bin/harness/harness")
    node, store = f"{plant(name, options.folder)} {options.timeout}", options.folder / name
    began = time.monotonic()
    run = subprocess.run([harness, "run", "--bin", node, "--store", store], capture_output=True, text=True, check=False)
    (store / "output").write_text(run.stderr + run.stdout)
    row = f"{name:32} status {run.returncode}  {time.monotonic() - began:3.0f} s"
    if (test := store / "failure.jsonl").exists():
        replays = subprocess.run([harness, "replay", "--clock=real", "--jobs=5", "--node", node, *[test] * options.replays],
                                 capture_output=True, text=True, check=False).stdout
        row += f"  its test fails {replays.count('found a wrong reply')} of {options.replays} times"
    return row + "".join(f"  ({scenario})" for scenario in re.findall(r"run --only (\S+)", run.stdout))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--timeout", type=float, default=0.3, help="the shortest election timeout")
    parser.add_argument("--replays", type=int, default=10)
    parser.add_argument("--jobs", type=int, default=1, help="runs at a time")
    parser.add_argument("folder", type=Path)
    parser.add_argument("names", nargs="*", default=[*MISTAKES, *VARIANTS])
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for row in pool.map(lambda name: measure(name, options), options.names):
            print(row, flush=True)


if __name__ == "__main__":
    main()
