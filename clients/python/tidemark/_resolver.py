"""The addresses of a host name. The name is looked up in a thread, because getaddrinfo has no timeout."""

import concurrent.futures
import contextlib
import math
import socket
import threading
from typing import Any

from ._fallbacks import Address, FamilyFallbacks
from ._steps import FutureWait, PerProcess, Steps, may_start_threads

_Lookup = concurrent.futures.Future[Exception | None]
_LOOKUP_INTERVAL_SECONDS = 50
_MIN_LOOKUP_INTERVAL_SECONDS = 1  # failures and new connections cause earlier lookups, but not more often than this
_MAX_CONFIRM_WAIT_SECONDS = 0.25  # short, so that a slow name server does not hold up new connections


class Resolver:
    def __init__(self, host: str, port: int) -> None:
        self._host, self._port = host, port
        # All calls share the pending lookup, so that a hung name server blocks only one thread.
        self._pending_lookups = PerProcess(dict[str, _Lookup])
        self.addresses: list[Address] = []  # all of the same IP family; kept after a failed lookup
        self.fallbacks = FamilyFallbacks()
        self.last_lookup_at = -math.inf
        self.next_lookup_at = math.inf  # a name is first looked up when a connection needs it
        with contextlib.suppress(OSError, UnicodeError):
            self._store_addresses(socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST))
        self.is_ip_literal = bool(self.addresses)

    @property
    def pending_lookup(self) -> _Lookup | None:
        return self._pending_lookups.get().get(self._host)

    def is_outdated(self, now: float) -> bool:
        """Whether the next DNS lookup is long overdue, so that the cached addresses may be wrong.

        This happens when the client has been idle.
        """
        return now >= self.next_lookup_at + _LOOKUP_INTERVAL_SECONDS

    def schedule_early_lookup(self) -> None:
        """Moves the next lookup earlier, because an address has failed and may have been replaced."""
        if self.addresses and not self.is_ip_literal:
            self.next_lookup_at = min(self.next_lookup_at, self.last_lookup_at + _MIN_LOOKUP_INTERVAL_SECONDS)

    def ensure_resolved(self, now: float, deadline: float) -> Steps[None]:
        """Looks up the name and waits for the result, unless its addresses are already known."""
        if self.addresses:
            return
        lookup = self.start_lookup(now)
        yield FutureWait(lookup, deadline - now)
        if not lookup.done():
            raise TimeoutError("the name server does not answer")
        if error := lookup.result():
            raise error

    def confirm_address(self, address: Address | None, now: float, deadline: float) -> Steps[None]:
        """Checks that the name still resolves to `address`, before a call opens a new connection.

        The node may be gone, and its address may now belong to another cluster. Waits only briefly for the DNS lookup.
        """
        if self.is_ip_literal or not self.addresses:
            return
        if now >= self.last_lookup_at + _MIN_LOOKUP_INTERVAL_SECONDS and not self.pending_lookup:
            self.start_lookup(now)
        wait_seconds = min(self.last_lookup_at + _MAX_CONFIRM_WAIT_SECONDS - now, _MAX_CONFIRM_WAIT_SECONDS,
                           (deadline - now) / 20)
        if wait_seconds > 0 and (lookup := self.pending_lookup):
            yield FutureWait(lookup, wait_seconds)
        if address and address not in self.addresses:
            raise ConnectionError("the name no longer has this address")

    def start_lookup(self, now: float) -> _Lookup:
        new_lookup = _Lookup()
        self.last_lookup_at, self.next_lookup_at = now, now + _LOOKUP_INTERVAL_SECONDS
        if (lookup := self._pending_lookups.get().setdefault(self._host, new_lookup)) is not new_lookup:
            return lookup
        with contextlib.suppress(RuntimeError):  # Python 3.12 starts no thread during the exit
            if may_start_threads():
                threading.Thread(target=self._run_lookup, args=(new_lookup,), name="tidemark-dns", daemon=True).start()
                return new_lookup
        self._run_lookup(new_lookup)
        return new_lookup

    def _run_lookup(self, lookup: _Lookup) -> None:
        failure = None
        try:
            self._store_addresses(socket.getaddrinfo(self._host, self._port, type=socket.SOCK_STREAM))
        except (OSError, UnicodeError) as error:
            failure = error
        finally:
            self._pending_lookups.get().clear()
        lookup.set_result(failure)

    def _store_addresses(self, results: list[Any]) -> None:
        found = list(dict.fromkeys((result[0], result[4]) for result in results))
        if not found:
            raise OSError("the name has no address")
        families = [family for family, _ in found]
        family = self.addresses[0][0] if self.addresses and self.addresses[0][0] in families else families[0]
        addresses = [address for address in found if address[0] == family]
        self.fallbacks.assign_fallbacks(addresses, [address for address in found if address[0] != family])
        self.addresses = addresses
