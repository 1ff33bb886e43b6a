"""Carries each user's session token in a signed cookie, for any WSGI application."""

import contextvars
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from ._cookie import Cookie, Secret
from ._session import Session, enter


class Middleware:
    """`app = Middleware(app, secret)`. The request's session is current, and is `environ["tidemark.session"]`."""

    def __init__(self, app: Callable[..., Iterable[bytes]], secret: Secret, **options: Any) -> None:
        self._app, self._cookie = app, Cookie(secret, **options)

    def __call__(self, environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        session = environ["tidemark.session"] = self._cookie.session(environ.get("HTTP_COOKIE", ""), environ)
        # The thread goes on to other users, perhaps between two parts of this body.
        context = contextvars.copy_context()
        context.run(enter, session)

        def start_with_cookie(status: str, headers: list[tuple[str, str]], *exc_info: Any) -> Any:
            is_https = environ.get("wsgi.url_scheme") == "https"
            return start_response(status, self._cookie.add_to(headers, session, is_https), *exc_info)

        response = _Response(context, session, start_with_cookie)
        try:
            response.body = context.run(self._app, environ, response.start)
        except Exception as error:
            if not response.owes_cookie():
                raise
            return response.error_page(error)
        wrapper = environ.get("wsgi.file_wrapper")
        if type(response.body) in (list, tuple) or type(response.body) is wrapper:
            response.flush()
            return response.body
        return response


class _Response:
    """Holds the headers back until the body begins, because an application may write after `start_response`."""

    def __init__(self, context: contextvars.Context, session: Session, start_response: Callable[..., Any]) -> None:
        self.body: Iterable[bytes] = ()
        self._context, self._session, self._start_response = context, session, start_response
        self._held: tuple[str, list[tuple[str, str]]] | None = None
        self._write: Any = None
        self._has_begun = False

    def start(self, status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], None]:
        if self._write:
            return self._start_response(status, headers, exc_info)
        self._held = (status, headers)
        return self.write

    def flush(self) -> None:
        if self._held:
            (status, headers), self._held = self._held, None
            self._has_begun = True
            self._write = self._start_response(status, headers)

    def write(self, data: bytes) -> None:
        self.flush()
        self._write(data)

    def owes_cookie(self) -> bool:
        return self._session._has_writes() and not self._has_begun

    def error_page(self, error: Exception) -> Iterator[bytes]:
        """The server's own page would lack the cookie. The server gets the error afterwards, and logs it."""
        text = b"Internal Server Error"
        self.start("500 Internal Server Error", [("Content-Type", "text/plain"), ("Content-Length", str(len(text)))])
        self.flush()
        yield text
        raise error

    def __iter__(self) -> Iterator[bytes]:
        try:
            parts = self._context.run(lambda: iter(self.body))
            while (part := self._context.run(lambda: next(parts, None))) is not None:
                self.flush()
                yield part
        except Exception as error:
            if not self.owes_cookie():
                raise
            yield from self.error_page(error)
        self.flush()

    def close(self) -> None:
        if close := getattr(self.body, "close", None):
            self._context.run(close)
