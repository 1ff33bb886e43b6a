"""Drives the Router and Attempts classes without I/O, on a virtual clock. router_world.py describes the protocol."""

import math
import sys

from tidemark._attempts import Attempts
from tidemark._evidence import Answer
from tidemark._router import Router

OUTCOMES = {"unsent": "broken", "cut": "broken", "unknown": "busy"}


def answer_of(health, ms, cluster, *flags):
    seconds = math.inf if health == "silent" else ms / 1000
    return Answer(health, seconds, seconds, None if cluster == "-" else cluster,
                  *(flag in flags for flag in ("leader", "replica", "closed")))


class User:
    def new(self, _, route, count):
        self.chance = 0
        self.router = Router(count, route == "nearest", lambda: self.chance)

    def call(self, now, kind, ms):
        self.attempts = Attempts(self.router, kind, now + ms / 1000, ms / 5000, 0, lambda: self.chance)

    def next(self, now):
        is_due = not self.attempts.is_over(now) and now >= self.attempts.next_at
        return [self.attempts.begin(at, now).at] if is_due and (at := self.attempts.choose(now)) is not None else []

    def ended(self, now, at, word):
        one = next(one for one in self.attempts.open if one.at == at)
        self.attempts.ended(one, OUTCOMES.get(word, word), word in ("cut", "unknown"), 0, now)

    def verdict(self, now):
        if not self.attempts.is_over(now):
            return ["open"]
        if self.attempts.verdict != "served":
            self.attempts.abandon(bool(self.attempts.open), now)
        return [self.attempts.verdict]


user = User()
VERBS = {
    "random": lambda _, percent: setattr(user, "chance", percent / 100),
    "add": lambda _, rank: [user.router.add(rank)],
    "remove": lambda now, at: user.router.remove(at, now),
    "due": lambda now: user.router.due(now),
    "order": lambda now: user.router.order(now),
    "probed": lambda now, at, *words: user.router.probed(at, answer_of(*words), now),
    "checked": lambda now, at, *words: user.router.checked(at, answer_of(*words), now),
    "needs_check": lambda now, at: [int(user.router.needs_check(at, now))],
    "served": lambda now, at, cluster: user.router.served(at, cluster, now),
    "judged": lambda now, at, word: user.router.judged(at, word == "successor", now),
    "silent_after": lambda now: [round(user.router.silent_after(now) * 1000)],
    "settle": lambda now: user.router.settle(now),
    "agree": lambda _: user.router.agree(),
    "agreed": lambda _: [int(user.router.is_agreed)],
    "failed": lambda now, at, how, began: user.router.failed(at, began / 1000, how, now),
    "rescued": lambda now, at: user.router.rescued(at, now),
    "wrote": lambda now: setattr(user.router, "wrote_at", now),
    "lazy": lambda _, at: user.router.found_lazy(at),
    "stale": lambda now, at: user.router.found_stale(at, now),
    "read": lambda now, at, ms, waited, by: user.router.sampled(at, ms / 1000, waited / 1000, by == "forwarded", now),
    "new_token": lambda _: user.router.forget_access(),
}
for line in sys.stdin:
    ms, verb, *words = (int(word) if word.isdecimal() else word for word in line.split())
    result = (VERBS.get(verb) or getattr(user, verb))(ms / 1000, *words)
    print(user.router.home, user.router.reason, *result or (), flush=True)
