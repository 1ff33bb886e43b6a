"""The reads with stale-if-error that are served in each outage, for each route and kind of cancelled call.

Prints "." for each read that was served, and "x" for each other one. To compare releases, let $PACKAGES list their
folders `clients`, separated by colons, and limit the reads with $MOST_READS.
"""

import concurrent.futures
import json
import os
import pathlib
import signal
import subprocess
import sys
import unittest

import nodes
from languages import runnable
from stack import Cluster, Stack

HERE = pathlib.Path(__file__).absolute().parent
PACKAGES = os.environ.get("PACKAGES", str(HERE.parent)).split(":")
STREAK, MOST = 30, os.environ.get("MOST_READS", "400")  # a streak lasts longer than several cancelled calls


def signalled(number, *places):
    return lambda cluster: [cluster._nodes[place].process.send_signal(number) for place in places]


# The clients list the nodes from last to first.
OUTAGES = {
    "the first hangs": signalled(signal.SIGSTOP, 2),
    "the first is cut off": lambda cluster: cluster.link.flows.clear(),
    "only the first answers": signalled(signal.SIGSTOP, 0, 1),
    "only the first lives": signalled(signal.SIGKILL, 0, 1),
    "only the last answers": signalled(signal.SIGSTOP, 1, 2),
}


def play(outage):
    with Stack() as stack:
        cluster, users = Cluster(stack, nodes.NODE, flags=["--election-timeout-ms", "1000", "2000"]), {}
        cluster.settle()
        for folder in PACKAGES:
            words = [",".join(reversed(cluster.endpoints)), str(STREAK), MOST]
            programs = {"python": [sys.executable, HERE / "cancelling_user.py", *words],
                        "javascript": ["node", HERE / "cancelling_user.js", *words, f"{folder}/js"]}
            for language, program in runnable(programs).items():
                user = users[folder, language] = stack.enter_context(subprocess.Popen(
                    program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                    env=os.environ | {"PYTHONPATH": f"{folder}/python"}))
                stack.callback(user.kill)
                assert user.stdout.readline() == "ready\n"
        cluster.settle()
        OUTAGES[outage](cluster)
        for user in users.values():
            print(file=user.stdin, flush=True)
        table = {(f"{outage}, {language}, {cell}", folder): served for (folder, language), user in users.items()
                 for cell, served in json.loads(user.stdout.readline()).items()}
        for node in range(3):
            cluster.kill(node)
        return table


class CancelledCalls(unittest.TestCase):
    def test_reads_find_a_node_that_answers_and_stay_there(self):
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            table = {cell: served for part in pool.map(play, OUTAGES) for cell, served in part.items()}
        for (cell, folder), served in sorted(table.items()):
            print(f"{cell:66} {PACKAGES.index(folder)} {served}")
        self.assertEqual([cell for cell, served in table.items() if "." * STREAK not in served], [])


if __name__ == "__main__":
    unittest.main()
