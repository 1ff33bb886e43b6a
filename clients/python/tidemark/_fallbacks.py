"""Chooses the IP family for a host name that has both IPv4 and IPv6 addresses.

The addresses of one family are the name's endpoints, and those of the other family are divided among the endpoints as
fallbacks. DNS does not tell which addresses belong to the same node. So all endpoints change to their fallbacks
together, for calls and for probes. Otherwise a healthy node could answer the probes of an endpoint whose node is down.
"""

import math
from collections.abc import Collection
from typing import Any

Address = tuple[int, tuple[Any, ...]]  # the IP family and the socket address


class Dial:
    """Which of an endpoint's addresses one try uses, and how far the try has got."""

    address: Address | None = None
    is_connecting = False  # the machine has not accepted the connection yet
    connected_at = -math.inf  # a try that reuses a connection does not set this time
    # Whether a failure says that the present choice of the IP family is bad.
    counts = True

    def __init__(self, taken: Collection[Address | None] = ()) -> None:
        """`taken` has the addresses at which the call is already waiting."""
        self._taken = taken

    def choose(self, candidates: list[Address]) -> list[Address]:
        free = [one for one in candidates if one not in self._taken] or candidates
        self.counts = free[0] == candidates[0]
        return free


class Fallbacks:
    def __init__(self) -> None:
        self.turn = 0  # how often the addresses have been rotated
        self._turned_at = -math.inf
        self._choices: dict[Address, list[Address]] = {}  # by endpoint; empty if the name has only one family
        self._failed: set[Address] = set()  # the endpoints that have failed in this turn, since a call was last served
        self._is_reachable = False  # whether an endpoint has connected to its first choice in this turn

    def assign(self, endpoints: list[Address], others: list[Address]) -> None:
        # Sorted, because a name server may answer in another order each time.
        others = sorted(others)
        self._choices = {own: [own, *others[place % len(others)::len(endpoints)]]
                         for place, own in enumerate(sorted(endpoints)) if others}

    def candidates(self, own: Address) -> list[Address]:
        """Returns the addresses that a new connection of the endpoint `own` tries, in order."""
        choices = self._choices.get(own, [own])
        # Rotate backwards. The first choice may have refused the connection, and then the second one has failed too.
        first = -self.turn % len(choices)
        if self._is_reachable and len(self._choices) > 1:
            return [choices[first]]  # the family works, so the router must learn that this node is down
        return choices[first:] + choices[:first]

    def has_fallback(self, own: Address | None) -> bool:
        return own in self._choices

    def is_current(self, own: Address | None, address: Address, turn: int) -> bool:
        """Whether the endpoint `own` may reuse a connection that was opened to `address` in the given turn."""
        return not self._choices or (turn == self.turn and (not own or address in self.candidates(own)))

    def reached_first_choice(self, turn: int) -> None:
        self._is_reachable |= turn == self.turn

    def served(self) -> None:
        self._failed.clear()

    def failed(self, own: Address | None, began: float, now: float) -> None:
        """Records the failure of a request that was sent at `began`. Rotates once every endpoint has failed."""
        # Ignore the requests of earlier turns, or two concurrent failures would rotate back to the bad address.
        if not own or own not in self._choices or began < self._turned_at:
            return
        self._failed.add(own)
        if self._failed.issuperset(self._choices):
            self.turn, self._turned_at, self._failed, self._is_reachable = self.turn + 1, now, set(), False
