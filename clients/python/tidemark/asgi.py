"""Carries each user's session token in a signed cookie, for any ASGI application."""

import contextlib
import copy
from collections.abc import Awaitable, Callable
from typing import Any

from ._cookie import Cookie, Secret
from ._session import session as entered

_WITH_HEADERS = ("http.response.start", "websocket.accept", "websocket.http.response.start")


async def _send_error(error: Exception, scope: Any, receive: Any, send: Callable[[Any], Awaitable[None]]) -> None:
    """Sends the error page that would otherwise come from further out, and so without the cookie."""

    async def fail(*_: Any) -> None:
        raise error

    # Starlette and FastAPI put this layer, which has the application's own page, around all that add_middleware adds.
    outermost: Any = getattr(scope.get("app"), "middleware_stack", None)
    if type(outermost).__name__ == "ServerErrorMiddleware":
        renderer = copy.copy(outermost)
        renderer.app = fail
        await renderer(scope, receive, send)
    else:
        await send({"type": "http.response.start", "status": 500, "headers": [(b"content-type", b"text/plain")]})
        await send({"type": "http.response.body", "body": b"Internal Server Error"})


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
        has_begun = False

        async def send_with_cookie(message: Any) -> None:
            nonlocal has_begun
            has_begun |= message["type"] in _WITH_HEADERS
            if session.wrote and message["type"] in _WITH_HEADERS:
                own = [(name.decode("latin-1"), value.decode("latin-1")) for name, value in message.get("headers", ())]
                headers = self._cookie.add_to(own, session, scope.get("scheme") in ("https", "wss"))
                message = {**message, "headers": [
                    (name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in headers]}
            await send(message)

        with entered(session):
            try:
                await self._app(scope, receive, send_with_cookie)
            except Exception as error:
                if session._has_writes() and not has_begun and scope["type"] == "http":
                    with contextlib.suppress(Exception):  # the server is to log the first error
                        await _send_error(error, scope, receive, send_with_cookie)
                raise
