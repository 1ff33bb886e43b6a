"""The samples of make.py that have web sessions."""

from collections.abc import Iterable
from pathlib import Path

from nodes import Body, Served
from packages import visit


def web_sessions(programs: Path, folder: Path, sites: Iterable[str] = ("django", "express"),
                 compact: bool = False) -> Body:
    session = {"user": "ada", "theme": "dark", "cart": [{"item": "ü😀", "count": 2}, None, 1.5]}
    known = {}
    with Served(programs / "node", folder, ["n1"], http=True) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="read", key="first")
        for site in sites:
            cookies: dict[str, str] = {}
            visit(site, cluster.address("n1", "http"), cookies, session, compact=compact)
            known[site] = {"cookies": cookies, "session": session}
        known["items"] = cluster.call("n1", type="scan")["items"]
        cluster.stop("n1")
    return known


def moving_sessions(programs: Path, folder: Path) -> Body:
    """Three sessions of each site at step 2 of a move. The folder `old` is the old store, which has missed the logout."""
    known: Body = {}
    old = folder / "old"
    old.mkdir()
    with Served(programs / "node", folder, ["n1"], http=True) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="read", key="first")
        endpoint = cluster.address("n1", "http")
        for site in "django", "express":
            browsers = known[site] = {"copied": {}, "ended": {}, "idle": {}}
            for user, cookies in browsers.items():
                visit(site, endpoint, cookies, {"user": user}, move=(old, 1))
            before = {path: path.read_bytes() for path in old.iterdir()}
            visit(site, endpoint, browsers["copied"], {"theme": "dark"}, move=(old, 2))
            visit(site, endpoint, dict(browsers["ended"]), None, move=(old, 2))
            for path, content in before.items():
                path.write_bytes(content)
        cluster.stop("n1")
    return known


def expiring_markers(programs: Path, folder: Path) -> Body:
    """Adds the markers with a lifetime to moving_sessions: those of a save at step 1, and the one that Django's logout
    leaves while the old store fails."""
    known = moving_sessions(programs, folder)
    old = folder / "old"
    with Served(programs / "node", folder, ["n1"], http=True) as cluster:
        cluster.start_all()
        endpoint = cluster.address("n1", "http")
        for site, browsers in known.items():
            cookies = browsers["saved"] = {}
            for changes in {"user": "saved"}, {"theme": "dark"}:
                visit(site, endpoint, cookies, changes, move=(old, 1))
        before = set(old.iterdir())
        cookies = known["django"]["ended in an outage"] = {}
        visit("django", endpoint, cookies, {"user": "ended in an outage"}, move=(old, 1))
        (file,) = set(old.iterdir()) - before
        content = file.read_bytes()
        file.unlink()
        file.mkdir()  # so that the old store cannot read the session
        visit("django", endpoint, dict(cookies), None, move=(old, 2))
        file.rmdir()
        file.write_bytes(content)
        markers = {(item["value"], "ttl_ms" in item) for item in cluster.call("n1", type="scan", meta=True)["items"]
                   if "moved/" in item["key"]}
        assert markers == {(True, False), (True, True), (False, True)}, markers
        cluster.stop("n1")
    return known
