"""The addresses of a host name. The name is looked up in a thread, because getaddrinfo has no timeout."""

import concurrent.futures
import contextlib
import math
import socket
import threading
from typing import Any

from ._fallbacks import Address, Fallbacks
from ._steps import PerProcess, Steps, Wait, may_start_threads

_Lookup = concurrent.futures.Future[Exception | None]
_LOOK_UP_EVERY, _AFTER_FAILURE = 50, 1
_MAX_HOLD = 0.25


class Resolver:
    def __init__(self, host: str, port: int) -> None:
        self._host, self._port = host, port
        # All calls share the pending lookup, so that a hung name server blocks only one thread.
        self._pending = PerProcess(dict[str, _Lookup])
        self.addresses: list[Address] = []  # all of the same IP family; kept after a failed lookup
        self.fallbacks = Fallbacks()
        self.asked_at = -math.inf
        self.due_at = math.inf  # a name is first looked up when a connection needs it
        with contextlib.suppress(OSError, UnicodeError):
            self._take(socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST))
        self.is_literal = bool(self.addresses)

    @property
    def pending(self) -> _Lookup | None:
        return self._pending.get().get(self._host)

    def is_outdated(self, now: float) -> bool:
        """Whether the next DNS lookup is long overdue, so that the cached addresses may be wrong.

        This happens when the client has been idle.
        """
        return now >= self.due_at + _LOOK_UP_EVERY

    def hurry(self) -> None:
        """Moves the next lookup earlier, because an address has failed and may have been replaced."""
        if self.addresses and not self.is_literal:
            self.due_at = min(self.due_at, self.asked_at + _AFTER_FAILURE)

    def find(self, now: float, deadline: float) -> Steps[None]:
        """Looks up the name and waits for the result, unless its addresses are already known."""
        if self.addresses:
            return
        lookup = self.look_up(now)
        yield Wait(lookup, deadline - now)
        if not lookup.done():
            raise TimeoutError("the name server does not answer")
        if error := lookup.result():
            raise error

    def confirm(self, address: Address | None, now: float, deadline: float) -> Steps[None]:
        """Checks that the name still resolves to `address`, before a call opens a new connection.

        The node may be gone, and its address may now belong to another cluster. Waits only briefly for the DNS lookup.
        """
        if self.is_literal or not self.addresses:
            return
        if now >= self.asked_at + _AFTER_FAILURE and not self.pending:
            self.look_up(now)
        hold = min(self.asked_at + _MAX_HOLD - now, _MAX_HOLD, (deadline - now) / 20)
        if hold > 0 and (lookup := self.pending):
            yield Wait(lookup, hold)
        if address and address not in self.addresses:
            raise ConnectionError("the name no longer has this address")

    def look_up(self, now: float) -> _Lookup:
        own = _Lookup()
        self.asked_at, self.due_at = now, now + _LOOK_UP_EVERY
        if (lookup := self._pending.get().setdefault(self._host, own)) is not own:
            return lookup
        with contextlib.suppress(RuntimeError):  # Python 3.12 starts no thread during the exit
            if may_start_threads():
                threading.Thread(target=self._ask, args=(own,), name="tidemark-dns", daemon=True).start()
                return own
        self._ask(own)
        return own

    def _ask(self, lookup: _Lookup) -> None:
        failure = None
        try:
            self._take(socket.getaddrinfo(self._host, self._port, type=socket.SOCK_STREAM))
        except (OSError, UnicodeError) as error:
            failure = error
        finally:
            self._pending.get().clear()
        lookup.set_result(failure)

    def _take(self, results: list[Any]) -> None:
        found = list(dict.fromkeys((result[0], result[4]) for result in results))
        if not found:
            raise OSError("the name has no address")
        families = [family for family, _ in found]
        family = self.addresses[0][0] if self.addresses and self.addresses[0][0] in families else families[0]
        addresses = [one for one in found if one[0] == family]
        self.fallbacks.assign(addresses, [one for one in found if one[0] != family])
        self.addresses = addresses
