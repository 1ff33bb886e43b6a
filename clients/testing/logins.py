"""Users log in and out at Django and Express behind haproxy, while a follower is late and nodes are killed.

    bazel run //clients:logins [-- --logins 200]

Each framework runs twice: with the users' tokens, and with `new` in their place. No login may be lost either way.
A second after each logout, a copy of the user's cookies must be worthless at both workers.
"""

import argparse
import collections
import concurrent.futures
import http.client
import os
import pathlib
import sys
import threading
import time

from loopback import TIMEOUT
from stack import Cluster, Stack
from tidemark import Session
from tidemark._cookie import SessionCookie

CLIENTS = pathlib.Path(__file__).absolute().parents[1]
APPS = {"django": [sys.executable, CLIENTS / "python/examples/django_app.py"],
        "express": ["node", CLIENTS / "js/examples/express_app.js"]}
SECRET = "for this experiment only"
NEW_SESSION_COOKIE = SessionCookie(SECRET).signed_value(Session("new"))


class Browser:
    def __init__(self, forgets_token=False):
        self.cookies = {}
        self.forgets_token = forgets_token

    def request(self, port, method, path):
        cookies = self.cookies
        if self.forgets_token:
            cookies = ({name: cookies[name] for name in cookies if not name.startswith("tidemark")}
                       | {"tidemark": NEW_SESSION_COOKIE})
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)
        try:
            connection.request(method, path, headers={"Cookie": "; ".join(map("=".join, cookies.items()))})
            response = connection.getresponse()
            for line in response.headers.get_all("Set-Cookie", []):
                name, _, value = line.partition(";")[0].partition("=")
                self.cookies[name] = value
                if "Max-Age=0" in line:
                    del self.cookies[name]
            # A browser follows a redirect without waiting for its body.
            return "moved" if response.status == 303 else response.read().decode() if response.status == 200 else None
        finally:
            connection.close()


class Site:
    """The first worker is near n1, and the second near n3, which is late."""

    def __init__(self, stack, cluster, framework, bound_ms=1000):
        self.workers = [stack.port(), stack.port()]
        for port, endpoints in zip(self.workers, [cluster.endpoints, cluster.endpoints[::-1]]):
            stack.start([*APPS[framework], port, ",".join(endpoints), bound_ms], port, env={"SECRET": SECRET})
        self.port = stack.haproxy(self.workers)


def kill_nodes(cluster, pause, done):
    """Kills the leader and another node by turns, until `done`. Returns how many."""
    kills = 0
    while True:
        leader = cluster.settle()
        if done.wait(pause) and kills:
            return kills
        victim = leader if kills % 2 == 0 else (leader + 1 + kills // 2 % 2) % 3
        cluster.kill(victim)
        kills += 1
        done.wait(pause / 2)
        cluster.start(victim)


def log_in_and_out(site, number, forgets_token):
    """Returns what became of the login, the cookies from before the logout, and when that was confirmed."""
    user, thief = Browser(forgets_token), Browser(forgets_token)
    if not user.request(site.port, "POST", f"/login/{number}"):
        return "errors", None, 0
    seen = {user.request(site.port, "GET", "/me") for _ in range(2)}
    thief.cookies = dict(user.cookies)
    if None in seen or not user.request(site.port, "POST", "/logout"):
        return "errors", None, 0
    if seen != {str(number)}:
        return "lost", None, 0
    return "kept", thief, time.monotonic()


def check_logout(site, visit_result):
    outcome, thief, logged_out_at = visit_result
    if thief:
        time.sleep(max(0, logged_out_at + 1 - time.monotonic()))
        cookies = dict(thief.cookies)
        for worker in site.workers:
            thief.cookies = dict(cookies)
            if (seen := thief.request(worker, "GET", "/me")) != "nobody":
                return "logouts that did not hold" if seen else "errors"
    return outcome


def run_experiment(cluster, site, logins, forgets_token, pause):
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as killer, concurrent.futures.ThreadPoolExecutor(3) as users, \
            concurrent.futures.ThreadPoolExecutor(4) as thieves:
        kills = killer.submit(kill_nodes, cluster, pause, done)
        try:
            visits = users.map(lambda number: log_in_and_out(site, number, forgets_token), range(1, logins + 1))
            counts = collections.Counter(thieves.map(lambda result: check_logout(site, result), visits))
        finally:
            done.set()
        return counts, kills.result()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--logins", type=int, default=2000)
    logins, is_as_promised = parser.parse_args().logins, True
    for framework in APPS:
        for forgets_token in False, True:
            with Stack() as stack:
                cluster = Cluster(stack, os.environ["NODE_PROGRAM"], delay=0.010)
                cluster.settle()
                counts, kills = run_experiment(cluster, Site(stack, cluster, framework), logins, forgets_token, pause=2)
            print(f"{framework:8}{'new' if forgets_token else 'token':6}{logins} logins, {kills} nodes killed:",
                  ", ".join(f"{counts[outcome]} {outcome}"
                            for outcome in ("lost", "logouts that did not hold", "errors")), flush=True)
            is_as_promised &= counts["lost"] == 0 if forgets_token else counts["kept"] == logins
    sys.exit(0 if is_as_promised else 1)


if __name__ == "__main__":
    main()
