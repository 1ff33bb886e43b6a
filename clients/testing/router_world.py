"""Simulates the endpoints around a client's Router and Attempts classes, on a virtual clock.

In each language, a program `router_user` wraps these two classes. It reads lines of the form `NOW_MS VERB ARGUMENTS`.
The program answers each line with the current endpoint, the reason why that endpoint was chosen, and the verb's result.
Below, AT is an endpoint's number, and TRUTH is 0 or 1.

    new ordered|nearest COUNT    random PERCENT    settle    agree    wrote    lazy AT    stale AT    rescued AT
    add RANK -> AT               remove AT         due -> AT...       order -> AT...
    agreed -> TRUTH              needs_check AT -> TRUTH              silent_after -> MS
    probed AT ANSWER -> the ATs to close                              checked AT ANSWER
    failed AT broken|slow|error BEGAN_MS                              read AT MS WAITED_MS own|forwarded

Python and JavaScript also know these verbs:

    served AT CLUSTER            judged AT successor|unrelated

An ANSWER is `ready|stale|unready|silent MS CLUSTER|-`, followed by any of `leader`, `replica` and `closed`.
The following verbs drive Attempts. All calls use the same router, and a try counts as sent as soon as it begins.

    call read|write TIMEOUT_MS   next -> AT, if an endpoint is to be asked now     new_token
    ended AT served|unsent|cut|busy|unknown|lacks|denied|outside|refused      (ends the oldest open try at AT)
    verdict -> open|served|unknown|refused|lacks|unavailable          (also abandons the open tries if the call failed)
"""

import os
import pathlib
import subprocess
import sys
import unittest

from languages import runnable

HERE = pathlib.Path(__file__).absolute().parent
SILENT = "silent", 0
ROUND_MS = 2010  # a little more than the time between probes


def commands_by_language(name):
    """Returns each language's command for the program `name`. Set $LANGUAGES, e.g. to "python,c++", for a subset."""
    commands = {"python": [sys.executable, HERE / f"{name}.py"], "javascript": ["node", HERE / f"{name}.js"],
                "c++": [f"client/testing/{name}"]}
    return runnable({language: commands[language]
                     for language in os.environ.get("LANGUAGES", ",".join(commands)).split(",")})


def start_line_program(stack, words, **options):
    """Starts the command `words`. Returns a function that sends the process a line and returns the answer."""
    child = stack.enter_context(subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                                 **options))
    stack.callback(child.kill)

    def send_line(line):
        print(line, file=child.stdin, flush=True)
        return child.stdout.readline()

    return send_line


class World(unittest.TestCase):
    """Drives one language's router through simulated probes and calls.

    `answers` holds each endpoint's answer to a probe: either the round trip in ms of a ready endpoint, or a tuple with
    the words of an ANSWER (see above).
    """

    def __init__(self, send_line, language):
        super().__init__()
        self._send_line, self.language, self.now = send_line, language, 0

    def __call__(self, *words):
        current_endpoint, self.reason, *result = self._send_line(" ".join(map(str, (self.now, *words)))).split()
        self.current_endpoint = int(current_endpoint)
        return [int(word) if word.isdecimal() else word for word in result]

    def new(self, route, *answers, random=0):
        self.answers, self.connected, self.opened_connections = list(answers), set(), 0
        self("new", route, len(answers))
        self("random", random)

    def begin(self, route, *answers, random=0):
        self.new(route, *answers, random=random)
        self.run_probe_rounds()
        self("settle")

    def add(self, rank, answer):
        self.answers.append(answer)
        self.assertEqual(self("add", rank), [len(self.answers) - 1])

    def answer_probe(self, endpoint_id):
        words = (self.answers[endpoint_id] if isinstance(self.answers[endpoint_id], tuple)
                 else ("ready", self.answers[endpoint_id]))
        self.opened_connections += endpoint_id not in self.connected
        self.connected.add(endpoint_id)
        self.connected -= set(self("probed", endpoint_id, *words, *["-"] * (len(words) == 2)))
        self.connected -= {endpoint_id} if words[0] == "silent" or "closed" in words else set()

    def run_probe_rounds(self, rounds=1):
        """Runs `rounds` rounds of probes. Returns the endpoints that were probed in the last round."""
        for _ in range(rounds):
            self.now += ROUND_MS
            for endpoint_id in (due := self("due")):
                self.answer_probe(endpoint_id)
        return due

    def fail_at(self, endpoint_id, failure="broken", ago=0):
        self("failed", endpoint_id, failure, self.now - ago)

    def sample_reads(self, count, ms, by="own", waited=0, every=101):
        endpoint_id = self.current_endpoint
        for _ in range(count):
            self.now += every
            self("read", endpoint_id, ms, waited, by)

    def assert_current(self, current_endpoint, reason):
        self.assertEqual((self.current_endpoint, self.reason), (current_endpoint, reason))

    def rounds_until_current(self, current_endpoint):
        return next(rounds for rounds in range(1, 300)
                    if self.run_probe_rounds() is not None and self.current_endpoint == current_endpoint)
