"""Finds and runs the programs. A test must have those that it uses in its `data`."""

import os
import pathlib
import subprocess
import tempfile
import unittest
from collections.abc import Mapping
from typing import Any

import loopback

NODE = os.path.abspath(loopback.NODE)
CLIENT = os.path.abspath(os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli"))
HARNESS = os.path.abspath("harness/harness")
# The programs would take flags from the user's variables.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("TIDEMARK_")}


def run(*command: object, status: int = 0, given: str = "", env: Mapping[str, str] | None = None,
        timeout: float | None = loopback.TIMEOUT, **options: Any) -> subprocess.CompletedProcess[str]:
    """Fails unless the command exits with `status`. `given` is its stdin, and `env` is added to its environment."""
    done = subprocess.run([str(word) for word in command], input=given, capture_output=True, text=True, check=False,
                          env={**ENVIRONMENT, **(env or {})}, timeout=timeout, **options)
    assert done.returncode == status, \
        f"{done.args!s:.2000} has ended with {done.returncode}, not {status}:\n{done.stdout:.5000}{done.stderr:.5000}"
    return done


def new_token(file: pathlib.Path, name: str, access: str) -> str:
    """Adds an access token to the file, and returns the token."""
    return run(NODE, "token", file, name, access).stdout.strip()


def temporary_folder(test: unittest.TestCase) -> pathlib.Path:
    return pathlib.Path(test.enterContext(tempfile.TemporaryDirectory()))


def write_program(file: pathlib.Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.unlink(missing_ok=True)
    file.write_text(text, encoding="utf-8")
    file.chmod(0o755)
