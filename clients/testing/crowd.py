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
from tidemark._endpoint_stats import ProbeResult
from tidemark._router import Router

TIMEOUT_SECONDS, MAX_BACKLOG_SECONDS, NEAR_RTT, FAR_RTT = 10, 5, 0.001, 0.06
DISTURBED_AT, GRACE_SECONDS, MEASURED_SECONDS = 8, 90, 60


class Node:
    def __init__(self, region, seconds_per_read=0):
        self.region, self.seconds_per_read = region, seconds_per_read
        self.state, self.extra_delay, self.busy_until = "well", 0, 0

    def serve_request(self, client, cost_share, now):
        """Returns the outcome of a request, and the delay until that outcome."""
        round_trip = (NEAR_RTT if client.region == self.region else FAR_RTT) + self.extra_delay
        if self.state != "well":
            return "busy" if self.state == "unready" else "broken", math.inf if self.state == "hung" else round_trip
        if self.busy_until > now + MAX_BACKLOG_SECONDS:
            return "busy", round_trip
        self.busy_until = max(self.busy_until, now) + self.seconds_per_read * cost_share
        return "served", round_trip + self.busy_until - now


class Client:
    def __init__(self, world, region, prefers_nearest, nodes):
        self.world, self.region, self.nodes = world, region, list(nodes)
        self.router = Router(len(nodes), prefers_nearest, world.random)
        self.read_interval, self.pending_probes = 1 / (1 + 2 * world.random()), set()

    def add_node(self, _, node):
        self.router.add_endpoint(0)
        self.nodes.append(node)

    def tick(self, now):
        world, router = self.world, self.router
        world.schedule(now + self.read_interval * (0.5 + world.random()), self.tick)
        if now >= router.next_probe_round_at:
            self.probe(now)
        if not router.has_initial_endpoint:
            world.schedule(now + 2 * FAR_RTT, router.choose_initial_endpoint)
            return
        outcome, seconds = self.nodes[router.current_endpoint].serve_request(self, 1, now)
        if outcome == "served" and seconds < TIMEOUT_SECONDS / 5:
            # A quick success needs no retry logic, so skip the Call object. This speeds up the simulation.
            world.record_latency(now, seconds)
        else:
            Call(self, outcome, seconds, now)

    def probe(self, now):
        timeout = self.router.probe_timeout(now)
        for endpoint_id in self.router.take_due_probes(now):
            if endpoint_id not in self.pending_probes:
                self.pending_probes.add(endpoint_id)
                outcome, seconds = self.nodes[endpoint_id].serve_request(self, 0.01, now)
                result = ProbeResult("silent") if outcome == "broken" or seconds > timeout else \
                    ProbeResult("ready" if outcome == "served" else "unready", seconds, seconds, "1", True)
                self.world.schedule(now + min(seconds, timeout), self.on_probe_result, endpoint_id, result)

    def on_probe_result(self, now, endpoint_id, result):
        self.pending_probes.remove(endpoint_id)
        self.router.on_probe_result(endpoint_id, result, now)


class Call:
    def __init__(self, client, outcome, seconds, now):
        self.client, self.world, self.started_at, self.is_over = client, client.world, now, False
        self.attempts = Attempts(client.router, "read", now + TIMEOUT_SECONDS, TIMEOUT_SECONDS / 5, 0,
                                 self.world.random)
        self.send(client.router.current_endpoint, outcome, seconds, now)
        self.advance(now)

    @property
    def wakes_at(self):
        return min(self.attempts.next_attempt_at, self.started_at + TIMEOUT_SECONDS)

    def send(self, endpoint_id, outcome, seconds, now):
        attempt = self.attempts.start_attempt(endpoint_id, now)
        if seconds < math.inf:
            self.world.schedule(now + seconds, self.on_attempt_ended, attempt, outcome)

    def on_attempt_ended(self, now, attempt, outcome):
        if not self.is_over:
            self.attempts.on_attempt_ended(attempt, outcome, False, 0.5, now)
            self.advance(now)

    def wake(self, now):
        if not self.is_over and now >= self.wakes_at:
            self.advance(now)

    def advance(self, now):
        attempts = self.attempts
        if (not attempts.is_over(now) and now >= attempts.next_attempt_at
                and (endpoint_id := attempts.choose_endpoint(now)) is not None):
            self.send(endpoint_id, *self.client.nodes[endpoint_id].serve_request(self.client, 1, now), now)
        self.is_over = attempts.is_over(now)
        if not self.is_over:
            self.world.schedule(self.wakes_at, self.wake)
        elif attempts.call_outcome == "served":
            self.world.record_latency(self.started_at, now - self.started_at)
        else:
            attempts.abandon_pending(True, now)
            self.world.record_latency(self.started_at, math.inf)


class World:
    def __init__(self, seed, load):
        self.random = draw = random.Random(seed).random
        self.events, self.event_ids, self.latencies, self.measured_from = [], itertools.count(), [], math.inf
        count = 50 if seed % 50 == 0 else 2 + int(draw() ** 3 * 9)
        regions = 2 if count % 2 == 0 and draw() < 0.4 else 1
        clients_per_node = 20 if count == 50 else 20 + int(draw() * 6)
        self.nodes = [Node(i % regions) for i in range(count)]
        self.nearest_clients = [Client(self, i % regions, True, self.nodes) for i in range(count * clients_per_node)]
        per_second = sum(1 / client.read_interval for client in self.nearest_clients)
        for node in self.nodes:
            node.seconds_per_read = load * count / per_second
        self.ordered_clients = [Client(self, 0, False, nodes) for nodes in (self.nodes, self.nodes[::-1])]
        for client in self.ordered_clients:
            client.read_interval = 2  # read only every 2 s on average, so that these two clients add little load
        for client in self.nearest_clients + self.ordered_clients:
            self.schedule(draw() * 5, client.tick)

    def schedule(self, time, action, *arguments):
        heapq.heappush(self.events, (time, next(self.event_ids), action, arguments))

    def run_until(self, end):
        while (event := heapq.heappop(self.events))[0] < end:
            event[2](event[0], *event[3])

    def record_latency(self, started_at, seconds):
        if self.measured_from <= started_at < self.measured_from + MEASURED_SECONDS:
            self.latencies.append(seconds)

    def disturb(self):
        """Schedules a random disturbance (a fault, or added nodes), and returns a description of it.

        Also sets the time at which the measurement of reads starts.
        """
        def set_state(_, node, state, extra_delay):
            node.state, node.extra_delay = state, extra_delay

        draw, nodes = self.random, self.nodes
        kind = ("hiccup", "hiccup", "down", "hung", "unready", "added")[int(draw() * 6)]
        seconds = 50 if kind == "added" else 2 + draw() * 18
        count = 1 + int(draw() * len(nodes) / (2 if kind == "hiccup" else 4))
        first, extra_delay = int(draw() * len(nodes)), 0.05 + draw() ** 2 * 3
        for node in (nodes * 2)[first:first + count]:
            if kind == "added":
                added = Node(node.region, node.seconds_per_read)
                for client in self.nearest_clients:
                    self.schedule(DISTURBED_AT + draw() * seconds, client.add_node, added)
            else:
                self.schedule(DISTURBED_AT, set_state, node,
                              *(("well", extra_delay) if kind == "hiccup" else (kind, 0)))
                self.schedule(DISTURBED_AT + seconds, set_state, node, "well", 0)
        self.measured_from = DISTURBED_AT + (0 if kind == "added" else seconds) + GRACE_SECONDS
        return f"{kind} {count} of {len(nodes)}"


def run(seed, load):
    world = World(seed, load)
    disturbance = world.disturb()
    world.run_until(world.measured_from + MEASURED_SECONDS + TIMEOUT_SECONDS + 0.001)
    latencies = sorted(world.latencies)
    return {"seed": seed, "what": disturbance, "clients": len(world.nearest_clients),
            "p90": round(1000 * min(latencies[len(latencies) * 9 // 10], TIMEOUT_SECONDS)),
            "failed": latencies.count(math.inf),
            "strayed": sum(client.router.current_endpoint != 0 for client in world.ordered_clients)}


if __name__ == "__main__":
    first, count, percent, *_ = *map(int, sys.argv[1:]), 70
    for seed in range(first, first + count):
        print(json.dumps(run(seed, percent / 100)), flush=True)
