"""Base classes shared by the blocking client and the asyncio client."""

import os
import ssl
import weakref
from collections.abc import Iterable
from typing import Literal

from . import _environment
from ._access import Access
from ._calls import Caller, Duration
from ._lock import Lease, Locks
from ._mirror import Follower
from ._operations import Operations
from ._routing import Route
from ._session import Session, chosen, current_session
from ._steps import PerProcess
from ._trust import Trust


def _close_all(followers: dict[tuple[str, int], Follower]) -> None:
    for follower in list(followers.values()):
        follower.close()


class BaseClient:
    def __init__(self, endpoints: str | Iterable[str] | None = None, *, access_token: str | None = None,
                 ca: str | os.PathLike | None = None, tls: ssl.SSLContext | None = None, timeout: Duration = 10,
                 max_staleness: Duration | None = None, max_connections: int = 64,
                 token_file: str | os.PathLike | None = None,
                 route: Literal["ordered", "nearest"] | None = None) -> None:
        """Creates a client, which connects on first use. All times are in seconds.

        The client uses the first endpoint that works, or with `route="nearest"` one of the nearest healthy endpoints.
        Without `endpoints`, it reads the environment variables TIDEMARK_URL (default: this machine), TIDEMARK_ROUTE,
        TIDEMARK_TOKEN_FILE and TIDEMARK_CA.
        """
        access = Access(access_token, token_file)
        if ca and tls:
            raise ValueError("give ca or tls, not both")
        default_route, trust = "ordered", Trust(ca, tls)
        if endpoints is None:
            default_route = route or _environment.route()
            endpoints = _environment.endpoints()
            access = access if access.header else _environment.access()
            trust = trust if trust.is_given else _environment.trust()
        caller = Caller(endpoints, access, trust, timeout, max_connections, default_route if route is None else route)
        self._operations = Operations(caller, max_staleness)
        self._followers: dict[tuple[str, int], Follower] = {}
        self._locks = PerProcess(Locks)
        weakref.finalize(self, _close_all, self._followers).atexit = False

    @property
    def route(self) -> Route:
        """The endpoint in use, and why it was chosen. The logger "tidemark" logs each change at level INFO."""
        return self._operations.caller.route

    def _follower(self, prefix: str, max_staleness: Duration | None) -> Follower:
        bound = self._operations.bound(max_staleness)
        bound = 1000 if bound is None else bound
        if bound < 100:
            raise ValueError("the max_staleness of a mirror must be at least 0.1 seconds")
        follower = self._followers.get((prefix, bound))
        if follower is None or follower.closed:
            if follower:
                self._followers.pop((prefix, bound), None)
            follower = self._followers.setdefault((prefix, bound), Follower(self._operations, prefix, bound / 1000))
        follower.start()
        return follower

    def _close(self) -> None:
        _close_all(self._followers)
        self._operations.close()


class BaseLocking:
    """The result of `lock`, which serves one `with` block, or any number of calls of a decorated function."""

    _is_used = False

    def _use(self) -> None:
        if self._is_used:
            raise RuntimeError("the result of lock() serves only one `with` block: call lock() again for each block")
        self._is_used = True


class BaseHeldLock:
    def __init__(self, lease: Lease, session: Session | None) -> None:
        self._lease, self._session = lease, session

    @property
    def fencing_token(self) -> int:
        """A number that is greater than any earlier lock holder's. Renewals do not change it."""
        return self._lease.fencing_token

    @property
    def mod_index(self) -> int:
        """The version of the lock's key. Each renewal changes it, so guard writes with `txn` instead."""
        return self._lease.mod_index

    @property
    def lost(self) -> bool:
        """Whether the lock may have been lost before its release. Once it is true, it stays true."""
        return self._lease.lost

    def check(self) -> None:
        """Raises LockLost if `lost` is true, or if the lock has been released."""
        self._lease.check()


class BaseMirror:
    def __init__(self, client: BaseClient, follower: Follower, assume_new: bool, max_age: float | None) -> None:
        self._client = client  # keeps the client alive, since collecting it would close the mirror
        self._follower, self._assume_new, self._max_age = follower, assume_new, max_age

    def _reader(self, explicit: Session | None) -> tuple[Session, bool, float | None]:
        """Returns a read's session, whether the application supplied one, and the `stale_if_error` limit."""
        given = current_session() if explicit is None else explicit
        return chosen(given)._or_new() if self._assume_new else chosen(given), given is not None, self._max_age

    @property
    def hits(self) -> int:
        """The number of reads served from the in-memory copy, including those that waited for it to catch up."""
        return self._follower.hits

    @property
    def stale_hits(self) -> int:
        """The number of reads served from a copy older than `max_staleness`, as `stale_if_error` allows in an outage.
        """
        return self._follower.stale_hits

    @property
    def misses(self) -> int:
        """The number of reads that were sent to a node instead of served from memory."""
        return self._follower.misses

    def close(self) -> None:
        """Drops the in-memory copy. Later reads go to a node."""
        self._follower.close()
