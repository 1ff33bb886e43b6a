"""The tries of one call that are under way. A slow try stays open while the next endpoint is asked."""

import dataclasses
from collections.abc import Sequence

from ._http import Broken, Endpoint, Response
from ._routing import Routing
from ._steps import Ready, Steps, Task, any_of
from ._waiting import Semaphore


@dataclasses.dataclass(slots=True, eq=False)
class Try:
    at: int
    began: float
    overdue_at: float
    permits: Semaphore | None
    key_in_path: bool
    was_lazy: bool
    task: Task[Response | Broken]

    @property
    def failure(self) -> object:
        return self.task.result.error if isinstance(self.task.result, Broken) else "no answer in time"


class Tries:
    __slots__ = ("_endpoints", "_has_failure", "_is_watching", "_routing", "open")

    def __init__(self, endpoints: Sequence[Endpoint], routing: Routing, now: float) -> None:
        self._endpoints, self._routing = endpoints, routing
        self.open: list[Try] = []  # the oldest first
        self._has_failure = False
        self._is_watching = now >= routing.look_at and routing.watch()

    def choose(self, asked: list[int]) -> int:
        """Returns the best endpoint that was not asked in this round. If there is none, a new round begins."""
        if len(set(asked)) == len(self._endpoints):
            asked.clear()
        with self._routing.changing() as router:
            at = next(at for at in router.order(self._routing.clock()) if at not in asked)
        if any(one.at == at for one in self.open):
            self._endpoints[at].leave()  # only the connection, or one address of the name, may be silent
        return at

    def wait(self, until: float) -> Steps[Try | None]:
        """Returns a try that has ended, or None when the time has come."""
        while True:
            for one in self.open:
                if not one.task.step:
                    self.open.remove(one)
                    if one.permits:
                        one.permits.release()
                    return one
            if (left := until - self._routing.clock()) <= 0:
                return None
            if self._is_watching and not self._routing.has_probes:
                self.stop_watching()
            if self._is_watching:
                yield from self._routing.wait([one.task for one in self.open], left)
            elif len(self.open) == 1 and isinstance(step := self.open[0].task.step, Ready):  # the usual case
                if not (yield Ready(step.sock, step.to_write, left)):
                    return None
                self.open[0].task.advance(True)
                continue
            else:
                yield any_of([one.task for one in self.open], left)
                if not self.open:
                    return None
            for one in self.open:
                one.task.poll()

    def stop_watching(self) -> None:
        if self._is_watching:
            self._is_watching = False
            self._routing.unwatch()

    def failed(self, at: int) -> None:
        self._has_failure = True
        self._endpoints[at].leave()
        with self._routing.changing() as router:
            router.failed(at, self._routing.clock())

    def decided_by(self, winner: Try) -> None:
        """An endpoint that was asked earlier, and is still silent, has failed."""
        for one in self.open:
            if one.began < winner.began and one.at != winner.at:
                self.failed(one.at)
        if self._has_failure:
            with self._routing.changing() as router:
                router.rescued(winner.at, self._routing.clock())

    def give_up(self) -> bool:
        """Ends all tries. Returns whether one of them may have arrived."""
        now, was_sent = self._routing.clock(), False
        for one in reversed(self.open):  # so that the home stays where it is if all are silent
            one.task.expire()
            was_sent |= not isinstance(one.task.result, Broken) or one.task.result.sent
            if now >= one.overdue_at:
                self.failed(one.at)
        self._drop()
        return was_sent

    def close(self) -> None:
        if self.open:
            self._drop()
        if self._is_watching:
            self.stop_watching()

    def _drop(self) -> None:
        while self.open:
            one = self.open.pop()
            one.task.close()
            if one.permits:
                one.permits.release()
