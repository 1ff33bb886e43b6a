"""Times a mirror's long polls. The node's lag, two polls and two round trips must fit in the staleness bound."""

import math
import time

_MAX_NODE_QUARTERS = 3  # of the staleness bound; the polls need the rest
_MAX_POLL_WAIT_SECONDS = 5
# The cooldown is how long the node keeps a larger share. It grows if taking the share back has soon failed.
_MIN_COOLDOWN_SECONDS = 10
_MAX_COOLDOWN_SECONDS = 600


class PollTiming:
    def __init__(self, max_staleness: float) -> None:
        self._max_staleness = max_staleness
        self._node_quarters = 1  # how many quarters of the staleness bound the node may use
        self._round_trip = 0.0
        self._changed_at, self._cooldown = -math.inf, _MIN_COOLDOWN_SECONDS

    @property
    def node_max_staleness(self) -> float:
        return int(self._max_staleness * 250) * self._node_quarters / 1000

    @property
    def long_poll_seconds(self) -> float:
        budget = self._max_staleness - self.node_max_staleness
        return min(max(budget * 0.45 - self._round_trip, self._max_staleness / 32), budget / 3, _MAX_POLL_WAIT_SECONDS)

    def on_poll_finished(self, is_complete: bool, round_trip: float) -> None:
        """Adapts to a poll's result. An incomplete reply suggests that the node needs a larger staleness bound."""
        now = time.monotonic()
        if is_complete:
            self._round_trip = max(round_trip, self._round_trip * 0.95)
            # After a while, allow the node less staleness again. That leaves more time for each long poll, so fewer
            # polls are needed.
            if self._node_quarters > 1 and now - self._changed_at > self._cooldown:
                self._node_quarters, self._changed_at = self._node_quarters - 1, now
        elif self._node_quarters < _MAX_NODE_QUARTERS:
            is_recurring = now - self._changed_at < self._cooldown
            self._cooldown = min(self._cooldown * 4, _MAX_COOLDOWN_SECONDS) if is_recurring else _MIN_COOLDOWN_SECONDS
            self._node_quarters, self._changed_at = self._node_quarters + 1, now
