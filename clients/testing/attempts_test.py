"""Tests how a call retries and fails over, with one table of cases for the clients in all languages.

Each case is a script. `read` and `write` begin a call. `0:busy` means that endpoint 0 is asked next, and answers busy.
`0?` means that endpoint 0 is asked, and does not answer until a step such as `0=busy`. `=unknown` checks the call's
result, `@1` checks that the client now uses endpoint 1, and `+31` lets 31 seconds pass. router_world.py lists the
possible answers and results. Pauses between tries differ between the languages, so their lengths are not checked.
"""

import contextlib
import random
import re
import unittest

from router_world import World, commands_by_language, start_line_program

PLAIN = "ordered", 1, 1, 1
SIDECARS = "nearest", ("ready", 1, "-", "replica"), ("ready", 1, "-", "replica"), 60
CASES = {
    "the current endpoint serves the call": (PLAIN, "write 0:served =served @0"),
    "a broken connection makes the client switch endpoints at once": (
        PLAIN, "read 0:unsent @1 1:cut @2 2:served =served @2"),
    "an error makes the client switch if another endpoint serves the call": (
        PLAIN, "write 0:busy @0 1:served =served @1"),
    "the client does not switch if all endpoints return errors": (
        PLAIN, "write 0:busy 1:busy 2:busy +10 =unavailable @0"),
    "the client does not switch to an endpoint that also returned an error": (
        PLAIN, "write 0:busy 1:busy 2:busy 0:busy 1:served @0"),
    "a slow try stays open, and may still serve the call": (PLAIN, "write 0? 1? 0=served =served @0"),
    "the client switches if a later try is served before a slow one": (PLAIN, "read 0? 1:served =served @1"),
    "the client does not switch if no endpoint answers": (PLAIN, "read 0? 1? 2? +10 =unavailable @0"),
    "a write that was never sent had no effect": (PLAIN, "write 0:unsent 1:busy 2:refused =refused"),
    "a write whose connection was cut has an unknown outcome": (PLAIN, "write 0:cut 1:refused +10 =unknown"),
    "an unknown outcome stays unknown after later errors": (PLAIN, "write 0:unknown 1:busy 2:unsent +10 =unknown"),
    "a write without an answer has an unknown outcome": (PLAIN, "write 0? 1:refused +10 =unknown"),
    "a successful retry resolves an unknown outcome": (PLAIN, "write 0:cut 1:unknown 2:served =served"),
    "a read never has an unknown outcome": (PLAIN, "read 0:cut 1:unknown 2? +10 =unavailable"),
    "a refusal does not fail the call while an earlier try is open": (
        PLAIN, "read 0? 1:refused =open 0=served =served @0"),
    "a refusal is reported once the earlier try has failed": (PLAIN, "write 0? 1:refused 0=busy =refused"),
    "each endpoint is asked only once for compacted changes": (PLAIN, "read 0:lacks 1:lacks 2:lacks =lacks @0"),
    "the client does not switch just because its endpoint has compacted the changes": (
        PLAIN, "read 0:lacks 1:served =served @0"),
    "another endpoint is asked after a refusal of access": (PLAIN, "write 0:denied 1:served =served @1"),
    "a refusal of access is final if the endpoint accepted the token before": (
        PLAIN, "write 0:served write 0:denied =refused @0"),
    "another endpoint is asked if access to a key is refused, even by an endpoint that served before": (
        PLAIN, "read 0:served read 0:outside 1:served =served"),
    "a refusal of access to a key is final once a second endpoint confirms it": (
        PLAIN, "read 0:served read 0:cut 1:served read 1:outside 0:outside =refused"),
    "a successful read does not make the refusal of a write final": (
        PLAIN, "read 0:served write 0:denied 1:served =served"),
    "a success with the old access token does not make a refusal final": (
        PLAIN, "write 0:served new_token write 0:denied 1:served =served"),
    "for 30 s after two endpoints refuse access, one refusal is final": (
        PLAIN, "read 0:denied 1:denied =refused @0 +29 read 0:denied =refused +2 read 0:denied 2:served =served"),
    "a refusal of access is reported if the other endpoints are down": (
        PLAIN, "write 0:denied 1:unsent 2:unsent =refused"),
    "after a refusal of access, an endpoint that served before is retried for 5 s": (
        ("ordered", 1, 1),
        "write 0:served write 0:unsent 1:denied 0:unsent 0:served write 0:unsent 1:denied +5 0:unsent =refused"),
    "a write with an unknown outcome is still retried after a refusal of access": (
        ("ordered", 1, 1), "write 0:cut 1:denied 0:unsent 0:unsent 0:served =served"),
    "after a refusal of access, a read waits only briefly for another endpoint that hangs": (
        ("ordered", 1, 1), "read 0:denied 1? +1 =open +2 =refused"),
    "a hung endpoint does not hold up a read that two others have refused": (
        PLAIN, "read 0:denied 1? 2:denied +1 =refused"),
    "a write has an unknown outcome if one endpoint refuses access and the next one hangs": (
        ("ordered", 1, 1), "write 0:denied 1? +6 =open +4 =unknown"),
    "a refusal of access does not fail the call while an earlier try is open": (
        ("ordered", 1, 1), "read 0? 1:denied +3 =open 0=served =served"),
    "after a refusal of access, a busy endpoint is asked again": (
        ("ordered", 1, 1), "write 0:denied 1:busy 1:served =served"),
    "an unknown outcome stays unknown after refusals of access": (PLAIN, "write 0:cut 1:denied 2:denied +10 =unknown"),
    "under overload, a call that has asked a second endpoint may ask a third": (
        ("nearest", 1, 30, 60), "read 0? 1? 0=served =served read 0? 1? 2:served =served"),
    "after a refusal of access, a voter is asked before a replica": (SIDECARS, "write 0:denied 2:served =served"),
}


def wait_for_try(world):
    for _ in range(100):
        if asked := world("next"):
            return asked
        world.now += 100
    return None


def play(world, script):
    for step in script.split():
        at, sign, word = re.fullmatch(r"([0-9]*)([:?=@+]?)(.*)", step).groups()
        if at and sign != "=":
            world.assertEqual(wait_for_try(world), [int(at)], step)
        if at and word:
            world.now += 1
            world("ended", at, word)
        elif sign == "=":
            world.assertEqual((world("next"), world("verdict")), ([], [word]), step)
        elif sign == "@":
            world.assertEqual(world.current_endpoint, int(word), step)
        elif sign == "+":
            world.now += 1000 * int(word)
        elif not at:
            world(*([word] if word == "new_token" else ["call", word, 10_000]))


def random_write(world, draw):
    """Runs one write, and gives each of its attempts a random outcome.

    Returns the result that the client reports, and the list of results that would be correct.
    """
    world("call", "write", 10_000)
    waiting, ends = [], []
    while True:
        waiting += world("next")
        if (verdict := world("verdict")[0]) != "open":
            break
        if waiting and draw.random() < 0.6:
            ends.append(draw.choice(("served", "cut", "unknown", "denied", "refused", *("unsent", "busy") * 3)))
            world("ended", waiting.pop(draw.randrange(len(waiting))), ends[-1])
        else:
            world.now += draw.choice((10, 1000, 4000))
    if "served" in ends:
        return verdict, ["served"]
    return verdict, ["unknown"] if waiting or {"cut", "unknown"} & set(ends) else ["refused", "unavailable"]


def overloaded(world):
    """Makes the client believe that the nodes are overloaded, and starts three reads that get no answer.

    Returns a list with each read's delay in ms before it tries a second endpoint. An item is None if the read tries no
    second endpoint within 9 s.
    """
    world.begin("nearest", 1, 1)
    world("random", 99)
    world.answers[0] = 600
    world.run_probe_rounds()
    began, hedges = world.now, []
    for _ in range(3):
        world.now = began
        world("call", "read", 10_000)
        world("next")
        while not (asked := world("next")) and world.now < began + 9000:
            world.now += 100
        hedges.append(world.now - began if asked else None)
    return hedges


class Attempts(unittest.TestCase):
    def worlds(self):
        for language, words in commands_by_language("router_user").items():
            yield language, World(start_line_program(self.enterContext(contextlib.ExitStack()), words), language)

    def test_each_client_library_retries_and_fails_over_as_specified(self):
        for language, world in self.worlds():
            for name, (endpoints, script) in CASES.items():
                with self.subTest((name, language)):
                    world.begin(*endpoints)
                    play(world, script)

    def test_a_write_that_may_have_been_applied_is_never_reported_as_failed(self):
        for language, world in self.worlds():
            verdicts = set()
            for seed in range(150):
                draw = random.Random(seed)
                world.begin(draw.choice(("ordered", "nearest")), *[1] * draw.randint(1, 4))
                for _ in range(3):
                    verdict, possible = random_write(world, draw)
                    self.assertIn(verdict, possible, f"seed {seed} in {language}")
                    verdicts.add(verdict)
            self.assertEqual(verdicts, {"served", "unknown", "refused", "unavailable"})

    def test_under_overload_only_one_call_at_a_time_tries_a_second_endpoint(self):
        for language, world in self.worlds():
            with self.subTest(language):
                first, *others = overloaded(world)
                self.assertIn(first, (5000, 5100))
                self.assertEqual(others, [None, None])

    def test_a_late_answer_counts_as_overload_for_a_read_but_not_for_a_write(self):
        for language, world in self.worlds():
            for kind, ms in ("write", 1500), ("read", 10_000):
                with self.subTest((kind, language)):
                    world.begin("nearest", 1, 1)
                    play(world, f"{kind} 0? 1? 0=served")
                    self.assertEqual(world("silent_after"), [ms])

    def test_a_call_backs_off_after_five_errors(self):
        for language, world in self.worlds():
            with self.subTest(language):
                world.begin("ordered", *[1] * 8)
                play(world, "write 0:busy 1:busy 2:busy 3:busy")
                self.assertEqual((world("next"), world("ended", 4, "busy"), world("next")), ([4], [], []))
                play(world, "5:served =served")


if __name__ == "__main__":
    unittest.main()
