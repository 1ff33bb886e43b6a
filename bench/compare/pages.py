"""What a page view, a change of the session and a login cost a web application, with Tidemark and with Redis."""
import collections
import contextlib
import http.client
import json
import re
from collections.abc import Iterator, Sequence

from settings import Failed, Json, Settings, run, say
from stores import HOST, DurableRedis, Redis, TidemarkWithHttp

# The views come first, because a write replaces its user's old token.
PAGES = {"view": "a page view", "article": "a page with a template and two queries",
         "change": "a change of the session", "login": "a login"}
WRITING_PAGES = ("change", "login")
USERS = 100
TERMS = 30  # in which the users have last written, as on a site that is some months old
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
        for number, user in enumerate(self._jars):
            if isinstance(store, TidemarkWithHttp) and number * TERMS // users != (number - 1) * TERMS // users:
                store.next_term()
            self._visit_page("login", user)

    def _visit(self, method: str, path: str, jar: dict[str, str]) -> str:
        self._link.request(method, path, headers={"Cookie": "; ".join(map("=".join, jar.items()))})
        response = self._link.getresponse()
        for line in response.headers.get_all("Set-Cookie", []):
            name, _, value = line.strip().partition(";")[0].partition("=")
            jar[name] = value
            if "max-age=0" in line.lower():
                del jar[name]
        return response.read().decode()

    def _visit_page(self, page: str, user: str) -> None:
        if page == "login":
            self._jars[user].clear()
        body = self._visit("POST" if page in WRITING_PAGES else "GET", f"/{page}?user={user}", self._jars[user])
        if body.partition("\n")[0] != user:
            raise Failed(f"with {self.store.protocol}, /{page} has answered {user} with {body[:200]!r}")

    def visit_all(self, page: str) -> None:
        for user in self._jars:
            self._visit_page(page, user)

    def totals(self) -> dict[str, float]:
        return {"cost": float(self._visit("GET", "/cpu", {})), **request_counts(self.store)}


def measure_pages(settings: Settings, framework: str, program: Sequence[object], peer: str | None,
                  views_per_second: int, pages: Sequence[str]) -> Iterator[Json]:
    """`peer` is the name of the framework's library for Redis, if that is installed."""
    views = max(1, round(views_per_second * settings.seconds))
    users = min(USERS, views)
    with contextlib.ExitStack() as stack:
        for_views = {"Tidemark": Site(program, stack.enter_context(TidemarkWithHttp(settings, size=1)), users)}
        for_writes = dict(for_views)
        if peer:
            for_views[peer] = Site(program, stack.enter_context(Redis(settings)), users)
            for_writes[f"{peer}, with fsync"] = Site(program, stack.enter_context(DurableRedis(settings)), users)
        sizes = [(name, [{"cost": session_bytes(site.store)}]) for name, site in for_views.items()]
        for page in pages:
            title, sites = PAGES[page], for_writes if page in WRITING_PAGES else for_views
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
        yield {"title": f"{framework}: size of a stored session, in bytes", "exact": True, "rounds": sizes}
