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
    counts_against_family = True  # whether a failure of this try counts against the currently preferred IP family

    def __init__(self, addresses_in_use: Collection[Address | None] = ()) -> None:
        """`addresses_in_use` lists the addresses at which the same call already has a try in flight."""
        self._addresses_in_use = addresses_in_use

    def choose_addresses(self, candidates: list[Address]) -> list[Address]:
        unused = [address for address in candidates if address not in self._addresses_in_use] or candidates
        self.counts_against_family = unused[0] == candidates[0]
        return unused


class FamilyFallbacks:
    def __init__(self) -> None:
        self.switch_count = 0  # how often all endpoints have switched to their next address (IPv4 or IPv6)
        self._switched_at = -math.inf
        # Each endpoint's addresses; empty if the host has only one IP family.
        self._addresses_by_endpoint: dict[Address, list[Address]] = {}
        # The endpoints that have failed since the last address switch or successful call.
        self._failed_endpoints: set[Address] = set()
        self._is_family_reachable = False  # an endpoint has connected to its preferred address since the last switch

    def assign_fallbacks(self, endpoints: list[Address], other_family: list[Address]) -> None:
        # Sorted, because a name server may answer in another order each time.
        other_family = sorted(other_family)
        self._addresses_by_endpoint = {endpoint: [endpoint, *other_family[index % len(other_family)::len(endpoints)]]
                                       for index, endpoint in enumerate(sorted(endpoints)) if other_family}

    def addresses_to_try(self, endpoint: Address) -> list[Address]:
        """Returns the addresses that a new connection of the endpoint tries, in order."""
        addresses = self._addresses_by_endpoint.get(endpoint, [endpoint])
        # Step backwards through the addresses as `switch_count` grows, because a failed connection may already have
        # tried the next address.
        first = -self.switch_count % len(addresses)
        if self._is_family_reachable and len(self._addresses_by_endpoint) > 1:
            # Some endpoint is reachable in this IP family, so offer no fallback address. A fallback could hide from the
            # router that this endpoint's node is down.
            return [addresses[first]]
        return addresses[first:] + addresses[:first]

    def has_fallback(self, endpoint: Address | None) -> bool:
        return endpoint in self._addresses_by_endpoint

    def may_reuse_connection(self, endpoint: Address | None, address: Address, switch_count: int) -> bool:
        """`switch_count` is the value that `self.switch_count` had when the connection to `address` was opened."""
        return (not self._addresses_by_endpoint
                or (switch_count == self.switch_count and (not endpoint or address in self.addresses_to_try(endpoint))))

    def on_preferred_address_connected(self, switch_count: int) -> None:
        self._is_family_reachable |= switch_count == self.switch_count

    def on_call_served(self) -> None:
        self._failed_endpoints.clear()

    def on_request_failed(self, endpoint: Address | None, started_at: float, now: float) -> None:
        """Once all endpoints have failed, each switches to its next address."""
        # Ignore requests sent before the last switch of addresses. Otherwise concurrent failures would switch back to
        # the bad address.
        if not endpoint or endpoint not in self._addresses_by_endpoint or started_at < self._switched_at:
            return
        self._failed_endpoints.add(endpoint)
        if self._failed_endpoints.issuperset(self._addresses_by_endpoint):
            self.switch_count = self.switch_count + 1
            self._switched_at = now
            self._failed_endpoints = set()
            self._is_family_reachable = False
