"""How a mirror divides its bound. Its copy gets as old as the node's own bound, two polls and two round trips."""

import math
import time

_MAX_QUARTERS = 3
_MAX_WAIT_SECONDS = 5
_MIN_HOLD_SECONDS, _MAX_HOLD_SECONDS = 10, 600


class Pace:
    def __init__(self, bound: float) -> None:
        self._bound = bound
        self._quarters = 1  # of the bound, which the node gets
        self._round_trip = 0.0
        self._changed_at, self._hold = -math.inf, _MIN_HOLD_SECONDS

    @property
    def node_bound(self) -> float:
        return int(self._bound * 250) * self._quarters / 1000

    @property
    def wait(self) -> float:
        rest = self._bound - self.node_bound
        return min(max(rest * 0.45 - self._round_trip, self._bound / 32), rest / 3, _MAX_WAIT_SECONDS)

    def note(self, is_complete: bool, round_trip: float) -> None:
        """A node that is far from the leader cannot prove a short bound, and calls its replies incomplete."""
        now = time.monotonic()
        if is_complete:
            self._round_trip = max(round_trip, self._round_trip * 0.95)
            # The cause may have passed, and a smaller share needs fewer polls.
            if self._quarters > 1 and now - self._changed_at > self._hold:
                self._quarters, self._changed_at = self._quarters - 1, now
        elif self._quarters < _MAX_QUARTERS:
            is_lasting = now - self._changed_at < self._hold
            self._hold = min(self._hold * 4, _MAX_HOLD_SECONDS) if is_lasting else _MIN_HOLD_SECONDS
            self._quarters, self._changed_at = self._quarters + 1, now
