"""What the clients for threads and for asyncio have in common."""

import os
import ssl
from collections.abc import Iterable

from . import _environment
from ._access import Access
from ._calls import Caller, Duration
from ._lock import Lease, Locks
from ._mirror import Follower
from ._operations import Operations
from ._session import Session, chosen
from ._steps import PerProcess


class BaseClient:
    def __init__(self, endpoints: str | Iterable[str] | None = None, *, access_token: str | None = None,
                 ca: str | os.PathLike | None = None, tls: ssl.SSLContext | None = None, timeout: Duration = 10,
                 max_staleness: Duration | None = None, max_connections: int = 64,
                 token_file: str | os.PathLike | None = None) -> None:
        """Connects only when it is used. Name the nearest endpoint first. All times are in seconds.

        Without endpoints it reads TIDEMARK_URL (by default this machine), TIDEMARK_TOKEN_FILE and TIDEMARK_CA.
        """
        access = Access(access_token, token_file)
        if endpoints is None:
            endpoints = _environment.endpoints()
            access = access if access.header else _environment.access()
            tls = tls if ca or tls else _environment.tls()
        self._operations = Operations(Caller(endpoints, access, ca, tls, timeout, max_connections), max_staleness)
        self._followers: dict[tuple[str, int], Follower] = {}
        self._locks = PerProcess(Locks)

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
        for follower in list(self._followers.values()):
            follower.close()
        self._operations.close()


class BaseHeldLock:
    def __init__(self, lease: Lease) -> None:
        self._lease = lease

    @property
    def fencing_token(self) -> int:
        """Is greater than that of every earlier holder. A renewal does not change it."""
        return self._lease.fencing_token

    @property
    def lost(self) -> bool:
        """Whether the lock may have been lost before its release. Once it is true, it stays true."""
        return self._lease.lost

    def check(self) -> None:
        """Raises LockLost if `lost` is true, or if the lock has been released."""
        self._lease.check()


class BaseMirror:
    def __init__(self, follower: Follower, assume_new: bool, max_age: float | None) -> None:
        self._follower, self._assume_new, self._max_age = follower, assume_new, max_age

    def _session(self, explicit: Session | None) -> Session:
        return chosen(explicit)._or_new() if self._assume_new else chosen(explicit)

    @property
    def hits(self) -> int:
        """How many reads were answered from the copy, perhaps after it had caught up."""
        return self._follower.hits

    @property
    def stale_hits(self) -> int:
        """How many of the hits were older than the bound, as `stale_if_error` allows."""
        return self._follower.stale_hits

    @property
    def misses(self) -> int:
        """How many reads went to a node."""
        return self._follower.misses

    def close(self) -> None:
        """Gives up the copy. Further reads go to a node."""
        self._follower.close()
