"""Simulates many clients in virtual time, with the package's Router and Attempts classes.

    crowd.py FIRST_SEED COUNT [LOAD_PERCENT]

Each seed creates 2 to 10 nodes (50 if the seed is a multiple of 50) in one or two regions. Each node has one queue for
reads and probes. There are 20 to 25 clients per node. Each client reads one to three times a second, whether or not it
gets answers. A node still spends time on reads that have timed out at the client.

Then comes a disturbance: some nodes answer late, stop, hang or are unready for up to 20 s, or new nodes are added.
Reads are measured for a minute, starting 90 s after the fault ends or the nodes are added. Each seed prints a line of
JSON. Two extra clients use the route "ordered"; `strayed` counts how many of the two are not using their first endpoint
at the end.
"""

import heapq
import itertools
import json
import math
import random
import sys

from tidemark._attempts import Attempts
from tidemark._evidence import Answer
from tidemark._router import Router

TIMEOUT, MAX_BACKLOG, NEAR, FAR = 10, 5, 0.001, 0.06
DISTURBED_AT, GRACE, MEASURED = 8, 90, 60


class Node:
    def __init__(self, region, cost=0):
        self.region, self.cost = region, cost
        self.state, self.late, self.busy_until = "well", 0, 0

    def ask(self, client, share, now):
        """Returns the outcome of a request, and the delay until that outcome."""
        way = (NEAR if client.region == self.region else FAR) + self.late
        if self.state != "well":
            return "busy" if self.state == "unready" else "broken", math.inf if self.state == "hung" else way
        if self.busy_until > now + MAX_BACKLOG:
            return "busy", way
        self.busy_until = max(self.busy_until, now) + self.cost * share
        return "served", way + self.busy_until - now


class Client:
    def __init__(self, world, region, is_nearest, nodes):
        self.world, self.region, self.nodes = world, region, list(nodes)
        self.router = Router(len(nodes), is_nearest, world.random)
        self.gap, self.probing = 1 / (1 + 2 * world.random()), set()

    def learn(self, _, node):
        self.router.add(0)
        self.nodes.append(node)

    def tick(self, now):
        world, router = self.world, self.router
        world.at(now + self.gap * (0.5 + world.random()), self.tick)
        if now >= router.probes_at:
            self.probe(now)
        if not router.is_settled:
            world.at(now + 2 * FAR, router.settle)
            return
        outcome, seconds = self.nodes[router.home].ask(self, 1, now)
        if outcome == "served" and seconds < TIMEOUT / 5:
            # A quick success needs no retry logic, so skip the Call object. This speeds up the simulation.
            world.record(now, seconds)
        else:
            Call(self, outcome, seconds, now)

    def probe(self, now):
        limit = self.router.silent_after(now)
        for at in self.router.due(now):
            if at not in self.probing:
                self.probing.add(at)
                outcome, seconds = self.nodes[at].ask(self, 0.01, now)
                answer = Answer("silent") if outcome == "broken" or seconds > limit else \
                    Answer("ready" if outcome == "served" else "unready", seconds, seconds, "1", True)
                self.world.at(now + min(seconds, limit), self.probed, at, answer)

    def probed(self, now, at, answer):
        self.probing.remove(at)
        self.router.probed(at, answer, now)


class Call:
    def __init__(self, client, outcome, seconds, now):
        self.client, self.world, self.began, self.is_over = client, client.world, now, False
        self.attempts = Attempts(client.router, "read", now + TIMEOUT, TIMEOUT / 5, 0, self.world.random)
        self.send(client.router.home, outcome, seconds, now)
        self.go_on(now)

    @property
    def wakes_at(self):
        return min(self.attempts.next_at, self.began + TIMEOUT)

    def send(self, at, outcome, seconds, now):
        one = self.attempts.begin(at, now)
        if seconds < math.inf:
            self.world.at(now + seconds, self.ended, one, outcome)

    def ended(self, now, one, outcome):
        if not self.is_over:
            self.attempts.ended(one, outcome, False, 0.5, now)
            self.go_on(now)

    def wake(self, now):
        if not self.is_over and now >= self.wakes_at:
            self.go_on(now)

    def go_on(self, now):
        attempts = self.attempts
        if not attempts.is_over(now) and now >= attempts.next_at and (at := attempts.choose(now)) is not None:
            self.send(at, *self.client.nodes[at].ask(self.client, 1, now), now)
        self.is_over = attempts.is_over(now)
        if not self.is_over:
            self.world.at(self.wakes_at, self.wake)
        elif attempts.verdict == "served":
            self.world.record(self.began, now - self.began)
        else:
            attempts.abandon(True, now)
            self.world.record(self.began, math.inf)


class World:
    def __init__(self, seed, load):
        self.random = draw = random.Random(seed).random
        self.events, self.order, self.times, self.measured_from = [], itertools.count(), [], math.inf
        count = 50 if seed % 50 == 0 else 2 + int(draw() ** 3 * 9)
        regions = 2 if count % 2 == 0 and draw() < 0.4 else 1
        each = 20 if count == 50 else 20 + int(draw() * 6)
        self.nodes = [Node(i % regions) for i in range(count)]
        self.crowd = [Client(self, i % regions, True, self.nodes) for i in range(count * each)]
        per_second = sum(1 / client.gap for client in self.crowd)
        for node in self.nodes:
            node.cost = load * count / per_second
        self.plain = [Client(self, 0, False, nodes) for nodes in (self.nodes, self.nodes[::-1])]
        for client in self.plain:
            client.gap = 2  # read only every 2 s on average, so that these two clients add little load
        for client in self.crowd + self.plain:
            self.at(draw() * 5, client.tick)

    def at(self, time, action, *arguments):
        heapq.heappush(self.events, (time, next(self.order), action, arguments))

    def run_until(self, end):
        while (event := heapq.heappop(self.events))[0] < end:
            event[2](event[0], *event[3])

    def record(self, began, seconds):
        if self.measured_from <= began < self.measured_from + MEASURED:
            self.times.append(seconds)

    def disturb(self):
        """Schedules a random disturbance (a fault, or added nodes), and returns a description of it.

        Also sets the time at which the measurement of reads starts.
        """
        def change(_, node, state, late):
            node.state, node.late = state, late

        draw, nodes = self.random, self.nodes
        kind = ("hiccup", "hiccup", "down", "hung", "unready", "added")[int(draw() * 6)]
        seconds = 50 if kind == "added" else 2 + draw() * 18
        count = 1 + int(draw() * len(nodes) / (2 if kind == "hiccup" else 4))
        first, late = int(draw() * len(nodes)), 0.05 + draw() ** 2 * 3
        for node in (nodes * 2)[first:first + count]:
            if kind == "added":
                added = Node(node.region, node.cost)
                for client in self.crowd:
                    self.at(DISTURBED_AT + draw() * seconds, client.learn, added)
            else:
                self.at(DISTURBED_AT, change, node, *(("well", late) if kind == "hiccup" else (kind, 0)))
                self.at(DISTURBED_AT + seconds, change, node, "well", 0)
        self.measured_from = DISTURBED_AT + (0 if kind == "added" else seconds) + GRACE
        return f"{kind} {count} of {len(nodes)}"


def run(seed, load):
    world = World(seed, load)
    what = world.disturb()
    world.run_until(world.measured_from + MEASURED + TIMEOUT + 0.001)
    times = sorted(world.times)
    return {"seed": seed, "what": what, "clients": len(world.crowd),
            "p90": round(1000 * min(times[len(times) * 9 // 10], TIMEOUT)), "failed": times.count(math.inf),
            "strayed": sum(client.router.home != 0 for client in world.plain)}


if __name__ == "__main__":
    first, count, percent, *_ = *map(int, sys.argv[1:]), 70
    for seed in range(first, first + count):
        print(json.dumps(run(seed, percent / 100)), flush=True)
