"""Times a mirror's long polls. The node's lag, two polls and two round trips must fit in the staleness bound."""

import math
import time

_MAX_QUARTERS = 3
_MAX_WAIT_SECONDS = 5
_MIN_HOLD_SECONDS, _MAX_HOLD_SECONDS = 10, 600


class Pace:
    def __init__(self, bound: float) -> None:
        self._bound = bound
        self._quarters = 1  # how many quarters of the staleness bound the node may use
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
        """Adapts to a poll's result. An incomplete reply suggests that the node needs a larger staleness bound."""
        now = time.monotonic()
        if is_complete:
            self._round_trip = max(round_trip, self._round_trip * 0.95)
            # After a while, allow the node less staleness again. That leaves more time for each long poll, so fewer
            # polls are needed.
            if self._quarters > 1 and now - self._changed_at > self._hold:
                self._quarters, self._changed_at = self._quarters - 1, now
        elif self._quarters < _MAX_QUARTERS:
            is_lasting = now - self._changed_at < self._hold
            self._hold = min(self._hold * 4, _MAX_HOLD_SECONDS) if is_lasting else _MIN_HOLD_SECONDS
            self._quarters, self._changed_at = self._quarters + 1, now
