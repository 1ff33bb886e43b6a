"""A client of Tidemark, the key-value store in which you read your own writes at any replica."""

from ._async import AsyncChanges, AsyncClient, AsyncHeldLock, AsyncMirror, AsyncScan
from ._cookie import sign_token, verify_token
from ._endpoint_manager import Route
from ._errors import (
    Compacted,
    ConditionFailed,
    Error,
    HistoryLost,
    LockLost,
    LockTimeout,
    MayHaveHappened,
    NoEffect,
    Unavailable,
)
from ._operations import Change, Entry
from ._session import Session, current_session, session
from ._sync import Changes, Client, HeldLock, Mirror, Scan

__all__ = [
    "AsyncChanges",
    "AsyncClient",
    "AsyncHeldLock",
    "AsyncMirror",
    "AsyncScan",
    "Change",
    "Changes",
    "Client",
    "Compacted",
    "ConditionFailed",
    "Entry",
    "Error",
    "HeldLock",
    "HistoryLost",
    "LockLost",
    "LockTimeout",
    "MayHaveHappened",
    "Mirror",
    "NoEffect",
    "Route",
    "Scan",
    "Session",
    "Unavailable",
    "current_session",
    "session",
    "sign_token",
    "verify_token",
]
