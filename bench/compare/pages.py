"""What a page view, a change of the session and a login cost a web application, with Tidemark and with Redis."""
import collections
import contextlib
import http.client
import json
import re
from collections.abc import Iterator, Sequence

from settings import Failed, Json, Settings, run, say
from stores import HOST, Redis, TidemarkWithHttp

PAGES = {"view": "a page view", "change": "a change of the session", "login": "a login"}
USERS = 100
WRITES = ("write", "delete", "txn", "set", "del", "expire")  # Tidemark's types of requests, and Redis's commands
READS = ("read", "ryw_read", "batch_read", "get", "exists")
SessionStore = TidemarkWithHttp | Redis


def request_counts(store: SessionStore) -> dict[str, float]:
    """Returns how many requests and writes the store itself has counted."""
    if isinstance(store, Redis):
        counts = re.findall(r"cmdstat_(\w+):calls=(\d+)", run(*store.cli(), "info", "commandstats").stdout)
    else:
        with contextlib.closing(http.client.HTTPConnection(HOST, store.http_ports[0], timeout=30)) as link:
            link.request("GET", "/metrics")
            counts = re.findall(r'tidemark_requests_total\{.*type="(\w+)".* (\d+)', link.getresponse().read().decode())
    return {field: sum(int(count) for name, count in counts if name in names)
            for field, names in [("requests", READS + WRITES), ("writes", WRITES)]}


def session_bytes(store: SessionStore) -> int:
    """Returns the size of one value. All keys are sessions."""
    if isinstance(store, Redis):
        return int(run(*store.cli(), "strlen", run(*store.cli(), "randomkey").stdout.strip()).stdout)
    return len(json.dumps(store.ask(0, type="scan", limit=1)["items"][0]["value"], separators=(",", ":")))


class Site:
    """A web server that ends with its store, and the browsers of its users."""

    def __init__(self, program: Sequence[object], store: SessionStore, users: int) -> None:
        self.store, port = store, store.stack.port()
        store_port = store.ports[0] if isinstance(store, Redis) else store.http_ports[0]
        store.stack.start([*program, store.protocol, store_port, port], port)
        self._link = store.stack.enter_context(contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)))
        self._jars: dict[str, dict[str, str]] = {f"user{number:03}": {} for number in range(users)}
        self.visit_all("login")

    def _visit(self, method: str, path: str, jar: dict[str, str]) -> str:
        self._link.request(method, path, headers={"Cookie": "; ".join(map("=".join, jar.items()))})
        response = self._link.getresponse()
        for line in response.headers.get_all("Set-Cookie", []):
            name, _, value = line.strip().partition(";")[0].partition("=")
            jar[name] = value
        return response.read().decode()

    def visit_all(self, page: str) -> None:
        for user, jar in self._jars.items():
            if page == "login":
                jar.clear()
            if (body := self._visit("GET" if page == "view" else "POST", f"/{page}?user={user}", jar)) != user:
                raise Failed(f"with {self.store.protocol}, /{page} has answered {user} with {body[:200]!r}")

    def totals(self) -> dict[str, float]:
        return {"cost": float(self._visit("GET", "/cpu", {})), **request_counts(self.store)}


def measure_pages(settings: Settings, framework: str, program: Sequence[object], peer: str | None,
                  views_per_second: int) -> Iterator[Json]:
    """`peer` is the name of the framework's library for Redis, if that is installed."""
    views = max(1, round(views_per_second * settings.seconds))
    users = min(USERS, views)
    with contextlib.ExitStack() as stack:
        sites = {"Tidemark": Site(program, stack.enter_context(TidemarkWithHttp(settings, size=1)), users)}
        if peer:
            sites[peer] = Site(program, stack.enter_context(Redis(settings)), users)
        sizes = [(name, [{"cost": session_bytes(site.store)}]) for name, site in sites.items()]
        for page, title in PAGES.items():
            say(f"{framework}: {title}")
            turns = max(1, views // users // (1 if page == "view" else 3))
            rounds = collections.defaultdict[str, list[Json]](list)
            for _ in range(1 + settings.rounds):  # the first round only has the code compiled
                before = {name: site.totals() for name, site in sites.items()}
                for site in turns * list(sites.values()):  # short turns, so that other load meets both sites alike
                    site.visit_all(page)
                for name, site in sites.items():
                    rounds[name].append({field: (total - before[name][field]) / (turns * users)
                                         for field, total in site.totals().items()})
            yield {"title": f"{framework}: CPU for {title}, in µs",
                   "rounds": [(name, each[1:]) for name, each in rounds.items()]}
        yield {"title": f"{framework}: a stored session, in bytes", "rounds": sizes}
