"""Chooses the IP family for a host name that has both IPv4 and IPv6 addresses.

Each address of one family becomes an endpoint. The other family's addresses are divided among those endpoints as
fallbacks. DNS does not say which addresses belong to the same node, so a fallback may lead to a different node. That
node could answer the probes of an endpoint whose own node is down. To avoid this, all endpoints switch to their
fallbacks together.
"""

import math
from collections.abc import Collection
from typing import Any

Address = tuple[int, tuple[Any, ...]]  # the IP family and the socket address


class Dial:
    """Records which of an endpoint's addresses one try uses, and the state of its connection."""

    address: Address | None = None
    is_connecting = False  # true until the TCP connection is established
    connected_at = -math.inf  # a try that reuses a connection does not set this time
    # Whether a failure of this try counts against the currently preferred IP family.
    counts = True

    def __init__(self, taken: Collection[Address | None] = ()) -> None:
        """`taken` lists the addresses at which the same call already has a try in flight."""
        self._taken = taken

    def choose(self, candidates: list[Address]) -> list[Address]:
        free = [one for one in candidates if one not in self._taken] or candidates
        self.counts = free[0] == candidates[0]
        return free


class Fallbacks:
    def __init__(self) -> None:
        self.turn = 0  # how often all endpoints have switched to their next address (IPv4 or IPv6)
        self._turned_at = -math.inf
        # Each endpoint's addresses; empty if the host has only one IP family.
        self._choices: dict[Address, list[Address]] = {}
        # The endpoints that have failed since the last address switch or successful call.
        self._failed: set[Address] = set()
        self._is_reachable = False  # whether an endpoint has connected to its preferred address since `turn` changed

    def assign(self, endpoints: list[Address], others: list[Address]) -> None:
        # Sorted, because a name server may answer in another order each time.
        others = sorted(others)
        self._choices = {own: [own, *others[place % len(others)::len(endpoints)]]
                         for place, own in enumerate(sorted(endpoints)) if others}

    def candidates(self, own: Address) -> list[Address]:
        """Returns the addresses that a new connection of the endpoint `own` tries, in order."""
        choices = self._choices.get(own, [own])
        # Step backwards through the addresses as `turn` grows, because a failed connection may already have tried the
        # next address.
        first = -self.turn % len(choices)
        if self._is_reachable and len(self._choices) > 1:
            # Some endpoint is reachable in this IP family, so offer no fallback address. A fallback could hide from the
            # router that this endpoint's node is down.
            return [choices[first]]
        return choices[first:] + choices[:first]

    def has_fallback(self, own: Address | None) -> bool:
        return own in self._choices

    def is_current(self, own: Address | None, address: Address, turn: int) -> bool:
        """Whether endpoint `own` may reuse a connection to `address`. `turn` is `self.turn` from when it was opened."""
        return not self._choices or (turn == self.turn and (not own or address in self.candidates(own)))

    def reached_first_choice(self, turn: int) -> None:
        self._is_reachable |= turn == self.turn

    def served(self) -> None:
        self._failed.clear()

    def failed(self, own: Address | None, began: float, now: float) -> None:
        """Records that a request sent at `began` failed. Once all endpoints have failed, each switches addresses."""
        # Ignore requests sent before the last switch of addresses. Otherwise concurrent failures would switch back to
        # the bad address.
        if not own or own not in self._choices or began < self._turned_at:
            return
        self._failed.add(own)
        if self._failed.issuperset(self._choices):
            self.turn, self._turned_at, self._failed, self._is_reachable = self.turn + 1, now, set(), False
