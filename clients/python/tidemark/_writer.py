"""Generates the write ids with which the cluster deduplicates retries."""

import threading


class Writer:
    """Numbers a client's writes.

    Each write id also carries the number of the oldest unfinished write, so that the cluster can drop older results.
    """

    def __init__(self, client: int, key: str) -> None:
        self._last = 0
        self.last_deletion = 0  # the sequence number of the last write whose result contains deleted values
        self.forgotten = 0  # the cluster has dropped the results of writes up to this number, and rejects their retries
        self.cleaning = threading.Lock()  # held by the thread that purges deleted values from the stored results
        self._client, self._key = client, key
        self._lock = threading.Lock()
        # Maps each unfinished write, in ascending order, to the oldest write that was unfinished when it began.
        self._open: dict[int, int] = {}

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
