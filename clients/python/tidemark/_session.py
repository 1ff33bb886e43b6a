"""Session tokens, and the session of the running thread or task."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import re
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple, Protocol

from ._errors import HistoryLost, NoEffect

_TOKEN = re.compile(r"([0-9a-f]{8}):([0-9]{1,16})(-[0-9]{1,16})?:([0-9]{1,16}):([0-9a-f]{8})")
_MAX_INCLUDED_LINES = 4  # above this many tokens, `include` forces a linearizable read, to keep the cookie small
# On free-threaded Python, a new thread inherits a copy of its creator's context variables.
_THREADS_INHERIT = getattr(sys.flags, "thread_inherit_context", False)


class Token(NamedTuple):
    at: int  # the log index
    line: str  # identifies the cluster and leader term; indexes are comparable only if this is equal
    text: str

    @staticmethod
    @functools.lru_cache(maxsize=256)  # between two writes, a node gives all readers the same token
    def parse(text: str) -> "Token":
        match = _TOKEN.fullmatch(text)
        if not match:
            raise ValueError(f"{text[:100]!r} is no session token")
        cluster, index, needs, term, stamp = match.groups()
        # A token may name a second log index that reads must reach. Such a token is comparable with no other.
        if needs:
            return Token(max(int(index), -int(needs)), text, text)
        return Token(int(index), f"{cluster}:{term}:{stamp}", text)


class WebRequest(Protocol):
    """The interface through which a session reaches the web request that it belongs to."""

    def is_outdated(self) -> bool:
        """Whether the user may have made writes in a later request, which this session has not seen."""

    def note_write(self) -> None:
        """Called after each of the session's writes that may have taken effect."""


class Session:
    """Tracks what one user has written and read. Threads and tasks may share a session.

    Without a token, the first read is linearizable. With the token "new", the first read only has to meet the staleness
    bound. If the cluster rejects the token and `on_lost` is set, the client clears the token, calls `on_lost` and
    retries.
    """

    def __init__(self, token: str | None = None, *, on_lost: Callable[[HistoryLost], object] | None = None) -> None:
        self.wrote = False  # true after a possible write, `include` or a reset: the stored token must be replaced
        self._on_lost = on_lost
        self._lock = threading.Lock()
        self._is_new = token == "new"
        self._stand_in: Session | None = None
        self._stale_age: float | None = None
        self._exchange: WebRequest | None = None
        self._writes: set[concurrent.futures.Future[None]] = set()  # one future per call in flight that may write
        # `_doubts` counts the times that the session may have made a write that its tokens do not cover. `_settled` is
        # how many of those a later linearizable reply has covered.
        self._doubts = self._settled = 0
        # One token per leader term. Concurrent replies can carry tokens of different terms, and only a node can tell
        # which is newer.
        self._tokens: dict[str, Token] = {}
        if token and not self._is_new:
            count, *several = token.split("+")
            for text in several if several and count == str(len(several)) else [token]:
                self._advance((), Token.parse(text))

    @property
    def token(self) -> str | None:
        """The token for continuing this session in another process. If it is None, a linearizable read is needed."""
        if self._is_unsure():
            return None
        texts = [token.text for token in self._held()]
        if len(texts) > 1:
            return "+".join([str(len(texts)), *texts])
        return texts[0] if texts else "new" if self._is_new else None

    @property
    def stale_age(self) -> float | None:
        """The greatest age, in seconds, of an answer that `stale_if_error` has allowed, or None if there was none."""
        ages = (self._stale_age, self._stand_in.stale_age if self._stand_in else None)
        return max((age for age in ages if age is not None), default=None)

    def include(self, token: "Session | str | None") -> None:
        """Makes this session see the writes that `token` covers, for example a background job's. Counts as a write.

        If this session has no token or `token` is invalid, the next read is linearizable. Check an untrusted token with
        `verify_token` first.
        """
        text = token.token if isinstance(token, Session) else token
        if not isinstance(text, str | None):
            raise TypeError(f"include() takes a Session or a session token, not {type(token).__name__}")
        try:
            theirs = Session(text)
        except ValueError:
            theirs = Session()
        # If either session has no token, its past writes are unknown, so make the next read linearizable.
        if not (self.token and theirs.token):
            self._doubt()
        for one in theirs._held():
            self._advance((), one)
        if len(self._held()) > _MAX_INCLUDED_LINES:
            self._doubt()
        self.wrote = True
        if self._exchange:
            self._exchange.note_write()

    def __repr__(self) -> str:
        return f"Session({self.token!r})"

    def _is_unsure(self) -> bool:
        """Whether the session may have writes that its tokens do not cover."""
        return self._doubts > self._settled

    def _has_writes(self) -> bool:
        """Whether the session may have written. `wrote` differs: it is also true after a rejected token was cleared."""
        return self.wrote and (bool(self._tokens) or self._is_unsure())

    def _or_new(self) -> "Session":
        """Returns this session, or a substitute Session("new") if this one has no token and has not written.

        The substitute's tokens are not copied back, so the first read of this session is still linearizable.
        """
        with self._lock:
            if self._tokens or self._is_new or self.wrote or self._is_unsure():
                return self
            self._stand_in = self._stand_in or Session("new", on_lost=lambda _: None)
            self._stand_in._exchange = self._exchange
            return self._stand_in

    @contextlib.contextmanager
    def _writing(self) -> Iterator[None]:
        """Wraps a call that may write, so that the web response waits for the resulting session token."""
        if not self._exchange:
            yield
            return
        ended: concurrent.futures.Future[None] = concurrent.futures.Future()
        self._writes.add(ended)
        may_have_written = True
        try:
            yield
        except NoEffect:
            may_have_written = False
            raise
        finally:
            if may_have_written and self.wrote:
                self._exchange.note_write()
            self._writes.discard(ended)
            ended.set_result(None)

    def _mark_stale(self, age: float) -> None:
        with self._lock:
            self._stale_age = max(age, self._stale_age or 0)

    def _doubt(self, wrote: bool = True) -> None:
        with self._lock:
            self._doubts += 1
            if wrote:
                self.wrote = True

    def _settle(self, doubts: int) -> None:
        with self._lock:
            self._settled = max(self._settled, doubts)

    def _held(self) -> list[Token]:
        with self._lock:
            return sorted(self._tokens.values())

    def _advance(self, covered: Iterable[Token], token: Token) -> None:
        """Adds `token` to the session, replacing the tokens in `covered`, which it supersedes."""
        with self._lock:
            for old in covered:
                if old.line != token.line and self._tokens.get(old.line) == old:
                    del self._tokens[old.line]
            self._tokens[token.line] = max(token, self._tokens.get(token.line, token))

    def _recover(self, refused: list[Token], error: HistoryLost) -> bool:
        """Handles rejected tokens: if `on_lost` is set, clears them and calls `on_lost`. Returns whether to retry."""
        if self._on_lost is None or not refused:
            return False
        with self._lock:
            is_first = any(token.line in self._tokens for token in refused)
            if is_first:
                self._tokens.clear()
                self._is_new, self.wrote = False, True
        if is_first:
            self._on_lost(error)
        return True


class _Entered(NamedTuple):
    session: Session
    thread: threading.Thread | None


_CURRENT: contextvars.ContextVar[_Entered | None] = contextvars.ContextVar("tidemark.session", default=None)


def enter(entered: Session) -> contextvars.Token:
    return _CURRENT.set(_Entered(entered, threading.current_thread() if _THREADS_INHERIT else None))


def _is_running_in(context: contextvars.Context) -> bool:
    before = _CURRENT.set(None)
    try:
        return context.get(_CURRENT) is None
    finally:
        _CURRENT.reset(before)


def current_session() -> Session | None:
    """Returns the session of the enclosing `with tidemark.session()`, or that of the middleware."""
    if (entered := _CURRENT.get()) is None:
        return None
    if _THREADS_INHERIT and entered.thread is not (thread := threading.current_thread()):
        # Ignore a session that this thread inherited when it started, since pool threads serve many users. A session
        # passed along with a job, as by asyncio.to_thread, is still used.
        inherited = getattr(thread, "_context", None)
        if inherited and inherited.get(_CURRENT) is entered:
            if _is_running_in(inherited):
                return None
            # This task may have inherited the session from its thread, so it may be another user's. Read linearizably.
            if asyncio._get_running_loop():
                entered.session._doubt(wrote=False)
    return entered.session


@contextlib.contextmanager
def session(token: str | Session | None = None) -> Iterator[Session]:
    """Makes all calls of this thread or task, and of the tasks that it starts, part of one session."""
    entered = token if isinstance(token, Session) else Session(token)
    before = enter(entered)
    try:
        yield entered
    finally:
        _CURRENT.reset(before)


def chosen(explicit: Session | None) -> Session:
    """Returns `explicit`, else the current session, else a new session (whose first read is linearizable)."""
    if explicit is not None and not isinstance(explicit, Session):
        raise TypeError("session must be a tidemark.Session; Session(token) makes one")
    return explicit or current_session() or Session()
