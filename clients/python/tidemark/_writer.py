"""The ids under which writes happen once."""

import threading


class Writer:
    """Each write lets the cluster forget the outcomes of the writes before the first one that is still open."""

    def __init__(self, client: int, key: str) -> None:
        self._last = 0
        self.last_deletion = 0  # the last write whose outcome contains deleted values
        self.forgotten = 0  # up to this write, the cluster has no outcomes, and refuses copies that arrive late
        self.cleaning = threading.Lock()  # held by the thread that has the deleted values forgotten
        self._client, self._key = client, key
        self._lock = threading.Lock()
        self._open: dict[int, int] = {}  # in ascending order, each with the first write that was open at its start

    @property
    def last(self) -> int:
        return self._last

    def begin(self) -> tuple[int, str]:
        with self._lock:
            self._last += 1
            first = self._open[self._last] = next(iter(self._open), self._last)
            return self._last, f"{self._client}:{self._last}:{self._key}:{first}"

    def end(self, seq: int, has_succeeded: bool, has_deleted: bool) -> None:
        with self._lock:
            first = self._open.pop(seq)
            if has_succeeded:
                self.forgotten = max(self.forgotten, first - 1)
            if has_deleted:
                self.last_deletion = max(self.last_deletion, seq)

    def has_ended_up_to(self, seq: int) -> bool:
        with self._lock:
            return next(iter(self._open), seq + 1) > seq
