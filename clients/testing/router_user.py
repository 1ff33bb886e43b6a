"""Drives the router alone, on a virtual clock. routing_test.py has the format."""

import math
import sys

from tidemark._router import Router

chance = [0.0]
for line in sys.stdin:
    now, verb, *words = line.split()
    now, listed = int(now) / 1000, []
    if verb == "new":
        router, chance[0] = Router(int(words[1]), words[0] == "nearest", lambda: chance[0]), 0
    elif verb == "random":
        chance[0] = int(words[0]) / 100
    elif verb in ("due", "order"):
        listed = getattr(router, verb)(now)
    elif verb == "probed":
        seconds = math.inf if words[1] == "silent" else int(words[2]) / 1000
        router.probed(int(words[0]), words[1] == "ready", seconds, seconds, now)
    elif verb == "settle":
        router.settle(now)
    elif verb in ("failed", "rescued"):
        getattr(router, verb)(int(words[0]), now)
    elif verb == "wrote":
        router.wrote_at = now
    elif verb == "lazy":
        router.found_lazy(int(words[0]))
    elif verb == "read":
        router.sampled(int(words[0]), int(words[1]) / 1000, int(words[2]) / 1000, words[3] == "forwarded", now)
    else:
        sys.exit(f"unknown: {line}")
    print(router.home, router.reason, *listed, flush=True)
