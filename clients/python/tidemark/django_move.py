"""A Django session store for migrating from another store, such as Redis (docs/redis.md). In settings.py:

SESSION_ENGINE = "tidemark.django_move"
TIDEMARK_SESSION_MOVE = {"from": "django.contrib.sessions.backends.cache", "step": 1}

Each session id can have a marker key in Tidemark. The value True means that the session was copied to Tidemark or has
ended, so the old store is ignored for that id. False is written after a save in the old store, only to change the
marker's version. Copying a session succeeds only if the marker has not changed since before the old store was read.
Otherwise the copy could undo a logout or a save.
"""

import contextlib
import copy
import functools
import importlib
import logging
from typing import Any

from django.conf import settings  # type: ignore[import]
from django.contrib.sessions.backends import base  # type: ignore[import]
from django.core import exceptions  # type: ignore[import]

from . import django as plain
from ._errors import ConditionFailed, Error
from ._operations import Entry
from ._session import Session

_IN_FLIGHT_SECONDS = 3600  # the TTL of a marker whose only purpose is to abort a concurrent session copy
_log = logging.getLogger("tidemark")


def _move() -> tuple[Any, int]:
    """Returns the old store's class and the migration step (1 or 2) from the settings."""
    match getattr(settings, "TIDEMARK_SESSION_MOVE", None):
        case {"from": str(engine), "step": 1 | 2 as step, **rest} if not rest and not engine.startswith("tidemark."):
            return importlib.import_module(engine).SessionStore, step
    raise exceptions.ImproperlyConfigured(
        f'{__name__} needs the setting TIDEMARK_SESSION_MOVE = {{"from": "the old SESSION_ENGINE", "step": 1 or 2}}')


@functools.lru_cache(maxsize=100)  # so that a warning is not repeated at every page view
def _warn_once(text: str) -> None:
    _log.warning("%s", text)


def _is_final(marker: Entry | None) -> bool:
    return bool(marker and marker.value)


class SessionStore(plain.SessionStore):  # keep this name: Django uses it in the salt for signing session data
    def __init__(self, session_key: str | None = None) -> None:
        super().__init__(session_key)
        self._old, self._step = _move()
        self._in_old_store: dict[str, Any] | None = None  # the data as last seen in the old store

    def _marker_key(self, session_key: str) -> str:
        key = self._key(session_key)
        return f"{key[:-64]}moved/{key[-64:]}"

    def _marker(self, session_key: str) -> Entry | None:
        return plain.client().read(self._marker_key(session_key), max_staleness=0, session=Session())

    def _load_old(self, session_key: str) -> dict[str, Any] | None:
        for _ in range(2):
            old = self._old(session_key)
            data = old.load()
            if old.session_key:
                return dict(data)
            # The cache backend's `load` reports an outage as a missing session, which would log the user out. `exists`
            # raises an error in an outage, so it tells the two cases apart.
            if not old.exists(session_key):
                break
        return None

    def load(self) -> dict[str, Any]:
        session_key, self._in_old_store = self.session_key, None
        data = super().load()
        if self._stored or not session_key:
            return data
        while not _is_final(marker := self._marker(session_key)):
            if (old_data := self._load_old(session_key)) is None:
                return {}
            try:
                if self._step == 2 and self._copy(session_key, old_data, marker):
                    break
            except ConditionFailed:
                continue
            self._session_key, self._in_old_store = session_key, copy.deepcopy(old_data)
            return plain._Data(old_data)
        self._session_key = session_key
        return super().load()

    def _can_be_stored(self, data: dict[str, Any]) -> bool:
        """Whether SESSION_SERIALIZER accepts the data. The cache backend uses pickle, which accepts more types."""
        try:
            self.serializer().dumps(dict(data))
        except (TypeError, ValueError) as error:
            _warn_once(f"a session cannot move to Tidemark, because SESSION_SERIALIZER refuses it: {error}")
            return False
        return True

    def _copy(self, session_key: str, data: dict[str, Any], marker: Entry | None) -> bool:
        """Copies the session to Tidemark. Returns False if the session has to stay in the old store."""
        if not self._can_be_stored(data):
            return False
        key, marker_key = self._key(session_key), self._marker_key(session_key)
        value, ttl = self._value_and_ttl(data, self.get_expiry_age(expiry=data.get("_session_expiry")))
        try:
            # Use a separate Tidemark session, so that a mere page view does not set the user's token cookie.
            plain.client().txn([("if_index", marker_key, marker.mod_index if marker else 0), ("w", key, value),
                                ("set_ttl", key, round(ttl * 1000)), ("w", marker_key, True)], session=Session())
        except ConditionFailed:
            raise
        except Error as error:
            _warn_once(f"a session stays in the old store: {error.reason or type(error).__name__}")
            return False
        return True

    def clear(self) -> None:
        super().clear()
        self._in_old_store = None

    def exists(self, session_key: str | None) -> bool:
        if not session_key:
            return False
        is_old = self._old().exists(session_key) and not _is_final(self._marker(session_key))
        return is_old or super().exists(session_key)

    def save(self, must_create: bool = False) -> None:
        data = self._get_session(no_load=must_create) if self.session_key else None
        if data is None or not self.session_key:
            self.create()
        elif must_create and self._step == 1:
            self._write_old(self.session_key, data, must_create=True)
            self._stored = None
        elif must_create or self._stored:
            super().save(must_create)
        else:
            self._update_old(self.session_key, data)

    def _write_old(self, session_key: str, data: dict[str, Any], must_create: bool = False) -> None:
        self._can_be_stored(data)  # called only for its warning, so the serializer can be changed before step 2
        old = self._old(session_key)
        old.clear()
        old.update(data)
        old.save(must_create=must_create)
        self._session_cache, self._in_old_store = plain._Data(data), copy.deepcopy(dict(data))

    def _update_old(self, session_key: str, data: dict[str, Any]) -> None:
        """Saves a session that was loaded from the old store, or was cleared."""
        before = self._in_old_store
        changes = {name for name in data.keys() | (before or {}).keys()
                   if before is None or name not in before or name not in data or before[name] != data[name]}
        changes |= getattr(data, "written", set())
        marker = self._marker(session_key)
        if not _is_final(marker) and (present := self._load_old(session_key)) is not None:
            kept = {} if before is None else {name: one for name, one in present.items() if name not in changes}
            self._write_old(session_key, kept | {name: one for name, one in data.items() if name in changes})
            if self._stop_copies(session_key, marker, is_changed=bool(changes) or before is None):
                return
        if (stored := self._fetch(self._key(session_key), max_staleness=0)) is None:
            # The session has ended, but the save above may have recreated the session in the old store. Delete that
            # copy, so that servers which use only the old store do not find the session.
            self._old().delete(session_key)
            raise base.UpdateError
        if before is None:
            super().save()
            return
        self._rebase(stored, changes)
        try:
            self._update(stored, changes)
        except ConditionFailed:
            raise base.UpdateError from None

    def _stop_copies(self, session_key: str, marker: Entry | None, is_changed: bool) -> bool:
        """Call this after a save in the old store. If the data changed, aborts any concurrent copy to Tidemark.

        Returns False if the session was copied or has ended in the meantime.
        """
        if not is_changed:
            return not _is_final(self._marker(session_key))
        while not _is_final(marker):
            try:
                plain.client().compare_and_set(self._marker_key(session_key), marker, False, ttl=_IN_FLIGHT_SECONDS)
                return True
            except ConditionFailed:
                marker = self._marker(session_key)
        return False

    def delete(self, session_key: str | None = None) -> None:
        if not (session_key := session_key or self.session_key):
            return
        ttl = None  # by default the marker never expires, because the session's lifetime in the old store is unknown
        with contextlib.suppress(Exception):  # an outage of the old store must not keep the session alive in Tidemark
            ttl = None if self._old().exists(session_key) else _IN_FLIGHT_SECONDS
        try:
            plain.client().put(self._marker_key(session_key), True, ttl=ttl)
            super().delete(session_key)
        finally:
            self._old().delete(session_key)

    @classmethod
    def clear_expired(cls) -> None:
        _move()[0].clear_expired()
