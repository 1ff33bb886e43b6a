"""Runs the Python package on simulated sockets and a virtual clock. address_timing_test.py describes the input."""

import errno
import json
import math
import random
import select
import socket
import sys
import threading
import time

import tidemark

now, scenario = 0.0, {}
unanswered = {}  # the address of each socket that waits for the answer to a read


class SimulatedSocket:
    ready_at, error, reply = math.inf, 0, b""

    def __init__(self, *_):
        pass

    setblocking = setsockopt = __init__

    def close(self):
        unanswered.pop(self, None)

    def _behaviour(self):
        return next(phase for phase in scenario["addresses"][self._host] if now < phase["until"])

    def connect_ex(self, address):
        self._host = address[0]
        behaviour = self._behaviour()
        self.ready_at, self.error = now + behaviour["connect"], errno.ECONNREFUSED * behaviour["refuses"]
        return errno.EINPROGRESS

    def getsockopt(self, _, option, *size):
        if option != socket.SO_ERROR:
            raise OSError
        self.ready_at = math.inf
        return self.error

    def send(self, data):
        if b"/readyz" not in bytes(data):
            unanswered[self] = self._host
            assert list(unanswered.values()).count(self._host) <= scenario["connections"], scenario
        behaviour = self._behaviour()
        self.ready_at, self.reply = now + behaviour["answer"], behaviour["reply"].encode()
        return len(data)

    def recv(self, _):
        if now < self.ready_at:
            raise BlockingIOError
        if self.reply:  # a closed connection stays readable
            self.ready_at = math.inf
        unanswered.pop(self, None)
        return self.reply


class SimulatedPoll(list):
    def register(self, sock, _):
        self.append(sock)

    def poll(self, ms):
        sleep(min(ms / 1000, *(sock.ready_at - now for sock in self)))
        return [sock for sock in self if sock.ready_at <= now]


def sleep(seconds):
    global now
    now += max(seconds, 0) + 1e-6


def fake_getaddrinfo(name, port, flags=0, **_):
    if flags:
        raise socket.gaierror("not a numeric address")
    return [(socket.AF_INET6 if ":" in address else socket.AF_INET, 0, 0, "", (address, port))
            for address in scenario["names"][name]]


socket.socket, socket.getaddrinfo, select.poll = SimulatedSocket, fake_getaddrinfo, SimulatedPoll
time.monotonic, time.sleep = lambda: now, sleep
threading.Thread.start = threading.Thread.run  # a lookup takes no time
random.random = random.SystemRandom.random = lambda *_: 0.5
for scenario in json.load(sys.stdin):
    now = 0.0
    with tidemark.Client(list(scenario["names"]), timeout=scenario["timeout"], route=scenario["route"],
                         max_connections=scenario["connections"]) as db:
        try:
            print(all(db.get("key") for _ in range(scenario["reads"])) and now)
        except tidemark.Unavailable:
            print("Infinity")
