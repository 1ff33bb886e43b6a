"""Middleware and a session store for Django 3.2 and later. In settings.py:

TIDEMARK = {"endpoints": ["127.0.0.1:7410"]}
MIDDLEWARE.insert(0, "tidemark.django.middleware")
SESSION_ENGINE = "tidemark.django"
"""

import asyncio
import contextlib
import functools
import hashlib
import inspect
import logging
import time
from collections.abc import Callable
from typing import Any

from django.conf import settings  # type: ignore[import]
from django.contrib.sessions.backends import base  # type: ignore[import]
from django.core import exceptions, signals  # type: ignore[import]
from django.dispatch import Signal  # type: ignore[import]
from django.utils.decorators import sync_and_async_middleware  # type: ignore[import]

from ._async import AsyncClient
from ._cookie import Cookie
from ._errors import ConditionFailed, Error, HistoryLost
from ._session import Session, chosen
from ._session import session as entered
from ._sync import Client

_LONGEST_TTL = 3650 * 86400
_Stored = tuple[str, str | None, dict[str, Any]]  # key, version and value

history_lost = Signal()  # with `request` and `error`, when the cluster refuses a user's token


def _options() -> dict[str, Any]:
    if not isinstance(getattr(settings, "TIDEMARK", None), dict):
        raise exceptions.ImproperlyConfigured('the settings need TIDEMARK = {"endpoints": ["HOST:PORT", ...]}')
    return settings.TIDEMARK


@functools.cache
def client() -> Client:
    """Returns the client of this process, whose arguments are the setting TIDEMARK."""
    return Client(**_options())


@functools.cache
def async_client() -> AsyncClient:
    return AsyncClient(**_options())


def _setting_changed(setting: str, **_: Any) -> None:
    if setting == "TIDEMARK":
        client.cache_clear()
        async_client.cache_clear()


signals.setting_changed.connect(_setting_changed)


@sync_and_async_middleware
def middleware(get_response: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Makes the user's session current for the request, and `request.tidemark`."""
    names = list(settings.MIDDLEWARE or ())
    before = names[:names.index(f"{__name__}.middleware")] if f"{__name__}.middleware" in names else []
    if settings.SESSION_ENGINE == __name__ and any(name.endswith(".SessionMiddleware") for name in before):
        # The cookie would leave with a token from before the login.
        raise exceptions.ImproperlyConfigured(f"{__name__}.middleware must stand before SessionMiddleware")
    cookie = Cookie(**{
        "secret": [settings.SECRET_KEY, *getattr(settings, "SECRET_KEY_FALLBACKS", ())],
        "domain": settings.SESSION_COOKIE_DOMAIN,
        "secure": settings.SESSION_COOKIE_SECURE or None,
        # A request with the session's cookie alone would be slower, and could not tell that data was lost.
        "same_site": "None" if str(settings.SESSION_COOKIE_SAMESITE).lower() == "none" else "Lax",
        "on_lost": lambda request, error: history_lost.send(sender=middleware, request=request, error=error),
        **getattr(settings, "TIDEMARK_COOKIE", {}),
    })

    def begin(request: Any) -> Session:
        request.tidemark = cookie.session(request.META.get("HTTP_COOKIE", ""), request)
        return request.tidemark

    def finish(request: Any, session: Session, response: Any) -> Any:
        if session.wrote:
            value = cookie.value(session)
            response.set_cookie(cookie.name, value, max_age=cookie.max_age if value else 0, domain=cookie.domain,
                                secure=cookie.is_secure(request.is_secure()), httponly=True, samesite=cookie.same_site)
        return response

    def handle(request: Any) -> Any:
        with entered(begin(request)) as session:
            return finish(request, session, get_response(request))

    async def handle_async(request: Any) -> Any:
        with entered(begin(request)) as session:
            return finish(request, session, await get_response(request))

    # Before Python 3.12, Django marks its handlers in a way that only asyncio knows.
    judge: Any = inspect if hasattr(inspect, "markcoroutinefunction") else asyncio
    return handle_async if judge.iscoroutinefunction(get_response) else handle


class SessionStore(base.SessionBase):
    """An existing session is only ever written on condition of its version, so nothing undoes a logout."""

    _renews_from = 0.0  # after a failure, so that not every page view waits for one

    def __init__(self, session_key: str | None = None) -> None:
        super().__init__(session_key)
        self._stored: _Stored | None = None  # as last seen

    @staticmethod
    def _key(session_key: str) -> str:
        # Who may list keys does not learn the cookies.
        prefix = getattr(settings, "TIDEMARK_SESSION_PREFIX", "sessions/")
        return prefix + hashlib.sha256(session_key.encode(errors="replace")).hexdigest()

    def _fetch(self, key: str, **options: Any) -> _Stored | None:
        entry = client().read(key, **options)
        # A key outlives its time while the cluster has no leader.
        return (key, entry.version, entry.value) if entry and entry.value["expires"] > time.time() else None

    def _put(self, key: str, data: dict[str, Any], age: float, **options: Any) -> _Stored:
        value = {"data": self.encode(data), "expires": time.time() + age}
        return key, client().put(key, value, ttl=min(max(age, 0.001), _LONGEST_TTL), **options).version, value

    def _find(self, key: str) -> _Stored | None:
        if token := chosen(None).token:
            # In a session of its own. Otherwise every request would be ahead of the mirrors.
            with contextlib.suppress(HistoryLost):
                if (stored := self._fetch(key, session=Session(token))) or token == "new":
                    return stored
        # A write that overlapped the login may have left an older token, and Django would remove the session's cookie.
        return self._fetch(key, max_staleness=0)

    def _renew(self, key: str, version: str | None, data: dict[str, Any], age: float) -> None:
        # In a session of its own, so that a page view sets no cookie.
        try:
            self._stored = self._put(key, data, age, if_version=version or "*", session=Session(chosen(None).token))
        except ConditionFailed:
            pass  # another write was later
        except Error as error:
            SessionStore._renews_from = time.monotonic() + 30
            logging.getLogger("tidemark").warning("a session was not renewed: %s", error)

    def load(self) -> dict[str, Any]:
        self._stored = self._find(self._key(self.session_key)) if self.session_key else None
        if self._stored is None:
            self._session_key = None
            return {}
        return self.decode(self._stored[2]["data"])

    def exists(self, session_key: str | None) -> bool:
        return bool(session_key and self._fetch(self._key(session_key)))

    def create(self) -> None:
        while True:
            self._session_key = self._get_new_session_key()
            with contextlib.suppress(base.CreateError):
                self.save(must_create=True)
                self.modified = True
                return

    def save(self, must_create: bool = False) -> None:
        data = self._get_session(no_load=must_create) if self.session_key else None
        if data is None or self.session_key is None:
            self.create()
            return
        key, age = self._key(self.session_key), self.get_expiry_age()
        try:
            if must_create:
                self._stored = self._put(key, data, age, if_absent=True)
            elif self._stored is None or self._stored[0] != key:  # it was cleared without being read
                self._stored = self._put(key, data, age, if_version="*")
            else:
                self._update(*self._stored, data, age)
        except ConditionFailed:
            raise (base.CreateError if must_create else base.UpdateError) from None

    def _update(self, key: str, version: str | None, value: dict[str, Any], data: dict[str, Any], age: float) -> None:
        before = self.decode(value["data"])
        dumps = self.serializer().dumps  # unlike ==, it tells 1 from True, and not a tuple from its list
        changed = {name: one for name, one in data.items() if name not in before or dumps(one) != dumps(before[name])}
        removed = before.keys() - data.keys()
        if not changed and not removed:
            if abs(time.time() + age - value["expires"]) > age / 10 and time.monotonic() >= self._renews_from:
                self._renew(key, version, data, age)
            return
        while True:
            try:
                self._stored = self._put(key, data, age, if_version=version or "*")
                self._session_cache = data
                return
            except ConditionFailed:
                if (present := self._fetch(key, max_staleness=0)) is None:
                    raise
            # Another request has saved meanwhile. Only this one's own changes go on top of that.
            _, version, value = present
            data = {name: one for name, one in self.decode(value["data"]).items() if name not in removed} | changed
            age = self.get_expiry_age(expiry=data.get("_session_expiry"))

    def delete(self, session_key: str | None = None) -> None:
        if session_key := session_key or self.session_key:
            client().delete(self._key(session_key))

    @classmethod
    def clear_expired(cls) -> None:
        """Keys expire by themselves."""
