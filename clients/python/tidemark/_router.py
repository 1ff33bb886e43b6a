"""Which endpoint a client uses. Time and randomness are inputs. docs/internals/clients.md gives the reasons."""

import dataclasses
import math
from collections.abc import Callable
from typing import Literal

Reason = Literal["first", "nearest", "failed", "returned", "unready", "faster", "forwards", "congested", "spread"]

MARGIN = 0.015  # endpoints whose round trips differ by no more are equally near
_PROBE_EVERY = 2
_DRAW_EVERY = 60
_QUIET_AFTER_WRITE = 1
_SAMPLE_EVERY, _SAMPLES, _MOST = 0.1, 20, 12
_AVOID_FORWARDER = 10
_MIN_BACKOFF, _MAX_BACKOFF, _FORGIVE_AFTER = 2, 32, 60
_DOWN = (math.inf, math.inf)


@dataclasses.dataclass(slots=True)
class _Backoff:
    until: float = -math.inf
    seconds: float = 0

    def begin(self, now: float) -> None:
        is_repeated = now < self.until + _FORGIVE_AFTER
        self.seconds = min(2 * self.seconds, _MAX_BACKOFF) if is_repeated else _MIN_BACKOFF
        self.until = now + self.seconds


@dataclasses.dataclass(slots=True)
class _State:
    times: tuple[float, float]  # of the last two probes, the newer one last; infinite unless it was ready
    is_probed: bool = False
    unloaded: float = math.inf  # the shortest time of any answer to a probe
    lags: bool = False  # the last probe was answered, but not with "ready"
    forwards_until: float = -math.inf
    failing: _Backoff = dataclasses.field(default_factory=_Backoff)

    @property
    def is_ready(self) -> bool:
        return self.times[1] < math.inf

    def is_usable(self, now: float) -> bool:
        return self.is_ready and now >= max(self.forwards_until, self.failing.until)


class Router:
    def __init__(self, count: int, is_nearest: bool, random: Callable[[], float]) -> None:
        self._is_nearest, self._random = is_nearest and count > 1, random
        self._states = [_State(_DOWN if self._is_nearest else (0, 0)) for _ in range(count)]
        self.home = 0
        self.reason: Reason = "first"
        self.is_settled = not self._is_nearest
        self.probes_at = -math.inf if self._is_nearest else math.inf
        self.sample_at = math.inf  # from then on, `sampled` wants the next token read
        self.wrote_at = -math.inf
        self._draw_at = math.inf
        self._is_lazy = False
        self._staying = _Backoff()  # at a near endpoint, because the way to the others is congested
        self._samples: list[tuple[float, bool]] = []  # the read's time if it was forwarded, and whether it was slow

    def order(self, now: float) -> list[int]:
        """Returns all endpoints, in the order in which a call tries them."""
        def rank(at: int) -> tuple[bool, bool, float]:
            state = self._states[at]
            is_usable = state.is_usable(now)
            distance = 0 if not self._is_nearest else min(state.times) if is_usable else state.unloaded
            return at != self.home, not is_usable, distance

        return sorted(range(len(self._states)), key=rank)

    def due(self, now: float) -> list[int]:
        """Returns the endpoints to probe now. A call asks before it takes `home`."""
        if now < self.probes_at:
            return []
        self.probes_at = now + _PROBE_EVERY
        if not self._is_nearest:
            return list(range(self.home))
        # The next read may need that write, which the present home has first.
        is_quiet = now >= min(self.wrote_at + _QUIET_AFTER_WRITE, self._draw_at + _DRAW_EVERY)
        if now >= self._draw_at and is_quiet and self._is_free(now) and self._states[self.home].is_ready:
            self._plan_draw(now)
            self._choose("spread", now)
        return list(range(len(self._states)))

    def probed(self, at: int, is_ready: bool, least: float, most: float, now: float) -> None:
        """The answer took between `least` and `most` seconds. `most` is infinite if there was none."""
        if not self._is_nearest and at >= self.home:
            return  # it was sent before the client returned
        state = self._states[at]
        # What was known before still holds unless these bounds contradict it.
        known = min(state.times) if state.times != _DOWN else state.unloaded
        time = min(max(known, least), most) if is_ready else math.inf
        state.times, state.is_probed = (state.times[1] if state.is_probed else time, time), True
        state.unloaded, state.lags = min(state.unloaded, most), not is_ready and most < math.inf
        if not self._is_nearest:
            if state.is_usable(now):
                self._move(at, "returned", now)
                for later in self._states[at + 1:]:
                    later.times = (0, 0)  # no probe would correct an old failure
        elif self.is_settled and self._is_free(now):
            home = min(self._states[self.home].times)
            if any(other.is_usable(now) and max(other.times) + MARGIN < home for other in self._states):
                self._choose("faster" if home < math.inf else "unready", now)

    def settle(self, now: float) -> None:
        """The first call has waited long enough for probes."""
        if self.is_settled:
            return
        self.is_settled, self.sample_at = True, now
        self._plan_draw(now)
        if not self._choose("nearest", now):
            self.home = min(range(len(self._states)), key=lambda at: self._states[at].unloaded)
        self.reason = "nearest"

    def failed(self, at: int, now: float) -> None:
        """A try has failed, or was still without an answer when a later try or the timeout ended its call."""
        state = self._states[at]
        if at == self.home and state.is_ready and now >= state.failing.until:
            state.failing.begin(now)
        state.times, state.is_probed, state.lags = _DOWN, True, False
        if at == self.home:
            self._choose("failed", now)

    def rescued(self, at: int, now: float) -> None:
        """This endpoint has served a call that another one had failed."""
        if not self._states[self.home].is_ready:
            self._move(at, "failed", now)

    def found_lazy(self, at: int) -> None:
        """A lazy replica has answered. It is there to lag, so only a failure makes the client leave it."""
        self._is_lazy |= at == self.home

    def sampled(self, at: int, seconds: float, waited: float, is_forwarded: bool, now: float) -> None:
        """A token read has taken so long, of which the node has `waited` for the token."""
        if at != self.home or now < self.sample_at:
            return
        home, self.sample_at = self._states[at], now + _SAMPLE_EVERY
        if not self._is_free(now):
            return
        is_slow = not is_forwarded and seconds - waited > 2 * home.unloaded + MARGIN
        self._samples.append((seconds if is_forwarded else math.inf, is_slow))
        if len(self._samples) < _SAMPLES:
            return
        samples, self._samples = self._samples, []
        forwarded = [time for time, _ in samples if time < math.inf]
        if len(forwarded) >= _MOST:
            others = (other for other in self._states if other is not home and other.is_usable(now))
            if any(min(other.times) <= min(forwarded) + MARGIN for other in others):
                home.forwards_until = now + _AVOID_FORWARDER
                self._choose("forwards", now)
        elif sum(is_slow for _, is_slow in samples) >= _MOST:
            lagging = [(other.unloaded, i) for i, other in enumerate(self._states)
                       if other.unloaded + MARGIN < home.unloaded and now >= other.failing.until
                       and (other.lags or (other.is_ready and now < other.forwards_until))]
            if lagging:
                self._move(min(lagging)[1], "congested", now)
                self._states[self.home].forwards_until = -math.inf
                self._staying.begin(now)

    def _is_free(self, now: float) -> bool:
        return not self._is_lazy and now >= self._staying.until

    def _plan_draw(self, now: float) -> None:
        self._draw_at = now + _DRAW_EVERY * (0.75 + self._random() / 2)

    def _choose(self, reason: Reason, now: float) -> bool:
        """Returns false, and stays, if no endpoint is usable."""
        times = {at: min(state.times) for at, state in enumerate(self._states) if state.is_usable(now)}
        if not times:
            return False
        if self._is_nearest:
            near = [at for at, time in times.items() if time <= min(times.values()) + MARGIN]
            self._move(near[int(self._random() * len(near))], reason, now)
        else:
            self._move(min(times), reason, now)
        return True

    def _move(self, at: int, reason: Reason, now: float) -> None:
        if at == self.home:
            return
        self.home, self.reason, self._is_lazy, self._samples = at, reason, False, []
        self._staying.until = min(self._staying.until, now)
        if not self._is_nearest:
            self.probes_at = now + _PROBE_EVERY if at else math.inf
