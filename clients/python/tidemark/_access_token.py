"""The access token of a client."""

import contextlib
import os
import pathlib
import re


def _authorization_header(token: str) -> dict[str, str]:
    if not re.fullmatch(r"[!-~]+", token.strip()):
        raise ValueError("access_token must be one word of ASCII")
    return {"Authorization": f"Bearer {token.strip()}"}


def _read_header_from(file: pathlib.Path) -> dict[str, str]:
    lines = (line.strip() for line in file.read_text("utf-8-sig").splitlines())
    return _authorization_header(next((line for line in lines if line and not line.startswith("#")), ""))


class AccessToken:
    def __init__(self, token: str | None, file: str | os.PathLike | None, option_name: str = "token_file") -> None:
        if token is not None and file is not None:
            raise ValueError("give access_token or token_file, not both")
        self.header = {} if token is None else _authorization_header(token)
        self._file = None if file is None else pathlib.Path(file).absolute()
        if self._file:
            try:
                self.header = _read_header_from(self._file)
            except (OSError, ValueError) as error:
                raise ValueError(f"cannot read {option_name}: {error}") from error

    def reload(self, refused_headers: dict[str, str]) -> bool:
        """Rereads the token file. Returns whether the token now differs from the one in `refused_headers`."""
        with contextlib.suppress(OSError, ValueError):
            if self._file and self._file.is_file():  # opening a pipe again may block
                self.header = _read_header_from(self._file)
        return self.header.get("Authorization") != refused_headers.get("Authorization")
