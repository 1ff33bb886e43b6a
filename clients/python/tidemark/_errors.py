"""Each failed request raises exactly one of NoEffect, MayHaveHappened and HistoryLost. Locks also raise LockLost."""

import re
from typing import Any


class Error(Exception):
    """Base class of the client's errors. `problem` holds the node's JSON error, or is empty if there is none."""

    def __init__(self, message: str, problem: dict[str, Any] | None = None) -> None:
        super().__init__(message)
        self.problem = problem or {}
        self.code: int | None = self.problem.get("code")
        self.reason: str | None = self.problem.get("reason")
        self.status: int | None = self.problem.get("status")


class NoEffect(Error):
    """The request had no effect, and never will."""


class ConditionFailed(NoEffect):
    """The key does not have the version that the conditional write requires."""


class Compacted(NoEffect):
    """The changes after the requested position were compacted on every endpoint that answered. Scan again."""

    _may_exist_elsewhere = False  # some endpoints have not answered, and may still have the changes


class Unavailable(NoEffect):
    """No node could serve the request in time."""


class LockTimeout(NoEffect):
    """The lock could not be acquired within its timeout."""


class MayHaveHappened(Error):
    """The write may have taken effect, or may still do so."""


class HistoryLost(Error):
    """The cluster lacks data that the session has seen: it was restored from a backup, or is another cluster."""


class LockLost(Error):
    """Another client may hold the lock, or may have held it. Raised only after the lock was acquired."""


def strip_advice(text: str) -> str:
    """Returns an error's text without the nodes' advice.

    A node's error begins with its cause. The rest, such as "nothing was done: try again", is about one try, and would
    be wrong advice after a write that may have taken effect.
    """
    advice_pattern = r"(?:; (?!last, |earlier, )|: nothing was done|: ask an| \(an earlier try).*?(?=; earlier, |$)"
    return re.sub(advice_pattern, "", text, flags=re.DOTALL)


def error_from_problem(problem: dict[str, Any]) -> Error:
    reason = problem.get("reason") or ""
    if reason.startswith("token_"):
        return HistoryLost(str(problem.get("detail")), problem)
    classes_by_reason: dict[str, type[NoEffect]] = {"index_mismatch": ConditionFailed, "compacted": Compacted}
    return classes_by_reason.get(reason, NoEffect)(str(problem.get("detail")), problem)
