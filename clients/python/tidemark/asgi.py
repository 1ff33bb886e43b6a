"""Carries each user's session token in a signed cookie, for any ASGI application."""

from collections.abc import Awaitable, Callable
from typing import Any

from ._cookie import Cookie, Secret
from ._session import session as entered

_WITH_HEADERS = ("http.response.start", "websocket.accept", "websocket.http.response.start")


class Middleware:
    """`app = Middleware(app, secret)`. The request's session is current, and is `scope["tidemark.session"]`."""

    def __init__(self, app: Callable[..., Awaitable[None]], secret: Secret, **options: Any) -> None:
        self._app, self._cookie = app, Cookie(secret, **options)

    async def __call__(self, scope: Any, receive: Callable[[], Awaitable[Any]],
                       send: Callable[[Any], Awaitable[None]]) -> None:
        if scope["type"] not in ("http", "websocket"):
            await self._app(scope, receive, send)
            return
        scope = dict(scope)
        header = b";".join(value for name, value in scope.get("headers", ()) if name.lower() == b"cookie")
        session = scope["tidemark.session"] = self._cookie.session(header.decode("latin-1"), scope)

        async def send_with_cookie(message: Any) -> None:
            if session.wrote and message["type"] in _WITH_HEADERS:
                own = [(name.decode("latin-1"), value.decode("latin-1")) for name, value in message.get("headers", ())]
                headers = self._cookie.add_to(own, session, scope.get("scheme") in ("https", "wss"))
                message = {**message, "headers": [
                    (name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in headers]}
            await send(message)

        with entered(session):
            await self._app(scope, receive, send_with_cookie)
