"""The certificates that a client trusts."""

import contextlib
import os
import pathlib
import ssl


class TrustStore:
    def __init__(self, file: str | os.PathLike | None = None, context: ssl.SSLContext | None = None) -> None:
        """Without a file or a context, trusts the system's certificates."""
        self.is_configured = bool(file or context)
        self._file = pathlib.Path(os.fsdecode(file)).absolute() if file else None
        self._file_content = self._read_file()
        self._context = ssl.create_default_context(cafile=file) if file else context

    @property
    def context(self) -> ssl.SSLContext:
        self._context = self._context or ssl.create_default_context()
        return self._context

    def reload(self, failed_context: ssl.SSLContext) -> bool:
        """Reloads the CA file after certificate verification has failed with `failed_context`.

        Returns True if the current SSL context differs from `failed_context`, so that a retry may succeed.
        """
        with contextlib.suppress(OSError):  # an unusable file leaves the old certificates in use
            if (content := self._read_file()) and content != self._file_content:
                self._context, self._file_content = ssl.create_default_context(cafile=self._file), content
        return self._context is not failed_context

    def _read_file(self) -> bytes | None:
        # Read only a regular file, because a pipe can be read only once.
        return self._file.read_bytes() if self._file and self._file.is_file() else None
