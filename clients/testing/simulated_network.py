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

now, cell = 0.0, {}
unanswered = {}  # the address of each socket that waits for the answer to a read


class Socket:
    ready_at, error, reply = math.inf, 0, b""

    def __init__(self, *_):
        pass

    setblocking = setsockopt = __init__

    def close(self):
        unanswered.pop(self, None)

    def _behaviour(self):
        return next(one for one in cell["addresses"][self._host] if now < one["until"])

    def connect_ex(self, address):
        self._host = address[0]
        how = self._behaviour()
        self.ready_at, self.error = now + how["connect"], errno.ECONNREFUSED * how["refuses"]
        return errno.EINPROGRESS

    def getsockopt(self, _, option, *size):
        if option != socket.SO_ERROR:
            raise OSError
        self.ready_at = math.inf
        return self.error

    def send(self, data):
        if b"/readyz" not in bytes(data):
            unanswered[self] = self._host
            assert list(unanswered.values()).count(self._host) <= cell["connections"], cell
        how = self._behaviour()
        self.ready_at, self.reply = now + how["answer"], how["reply"].encode()
        return len(data)

    def recv(self, _):
        if now < self.ready_at:
            raise BlockingIOError
        if self.reply:  # a closed connection stays readable
            self.ready_at = math.inf
        unanswered.pop(self, None)
        return self.reply


class Poll(list):
    def register(self, sock, _):
        self.append(sock)

    def poll(self, ms):
        sleep(min(ms / 1000, *(one.ready_at - now for one in self)))
        return [one for one in self if one.ready_at <= now]


def sleep(seconds):
    global now
    now += max(seconds, 0) + 1e-6


def look_up(name, port, flags=0, **_):
    if flags:
        raise socket.gaierror("not a numeric address")
    return [(socket.AF_INET6 if ":" in one else socket.AF_INET, 0, 0, "", (one, port)) for one in cell["names"][name]]


socket.socket, socket.getaddrinfo, select.poll = Socket, look_up, Poll
time.monotonic, time.sleep = lambda: now, sleep
threading.Thread.start = threading.Thread.run  # a lookup takes no time
random.random = random.SystemRandom.random = lambda *_: 0.5
for cell in json.load(sys.stdin):
    now = 0.0
    with tidemark.Client(list(cell["names"]), timeout=cell["timeout"], route=cell["route"],
                         max_connections=cell["connections"]) as db:
        try:
            print(all(db.get("key") for _ in range(cell["reads"])) and now)
        except tidemark.Unavailable:
            print("Infinity")
