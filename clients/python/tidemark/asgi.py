"""Carries each user's session token in a signed cookie, for any ASGI application."""

from collections.abc import Awaitable, Callable
from typing import Any

from ._cookie import Cookie, Secret
from ._session import session as entered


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
            if message["type"] in ("http.response.start", "websocket.accept"):
                cookies = self._cookie.headers(session, scope.get("scheme") in ("https", "wss"))
                if added := [(name.lower().encode(), value.encode()) for name, value in cookies]:
                    message = {**message, "headers": [*message.get("headers", ()), *added]}
            await send(message)

        with entered(session):
            await self._app(scope, receive, send_with_cookie)
