"""Prints, as JSON, what the Python packages export: classes with their bases, functions with their parameters."""

import ast
import inspect
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import tidemark
import tidemark.asgi
import tidemark.django
import tidemark.django_move
import tidemark.wsgi
import tidemark_server


def parameters(function: Any) -> Iterator[str]:
    """Yields `NAME` if the parameter can be passed by name, `N:NAME` if by position, and `NAME=` if it is optional."""
    for position, one in enumerate(inspect.signature(function).parameters.values()):
        if one.name == "self":
            continue
        if one.kind in (one.POSITIONAL_OR_KEYWORD, one.KEYWORD_ONLY):
            yield one.name
        if one.kind == one.POSITIONAL_OR_KEYWORD:
            yield f"{position}:{one.name}"
        if one.default is not one.empty:
            yield f"{one.name}="


def is_ours(value: Any) -> bool:
    return getattr(value, "__module__", "").startswith("tidemark")


def describe(name: str, value: Any) -> Iterator[tuple[str, list[str]]]:
    if not inspect.isclass(value):
        kind = "async" if inspect.iscoroutinefunction(value) else "function" if callable(value) else "attribute"
        yield name, [kind, *(parameters(value) if callable(value) else ())]
        return
    bases = [base for base in value.__mro__[1:] if base.__name__ in tidemark.__all__ or base is Exception]
    fields = list(vars(value).get("__annotations__", ()))
    yield name, ["class", *(f"is:{base.__name__}" for base in bases), *(f".{one}" for one in fields if one[0] != "_")]
    # Only a client constructs iterators, mirrors and locks, and only a cluster its nodes.
    special = ["__call__", "__enter__", "__aenter__", "__next__", "__anext__"]
    special += [] if name.endswith(("Changes", "Scan", "Mirror", "HeldLock", ".Node")) else ["__init__"]
    for member in sorted({member for base in value.__mro__ if is_ours(base) for member in vars(base)}):
        if member[0] != "_" or member in special:
            yield from describe(f"{name}.{member}", getattr(value, member))


EXPORTED = {
    tidemark: tidemark.__all__,
    tidemark.asgi: ["Middleware"],
    tidemark.wsgi: ["Middleware"],
    tidemark.django: ["SessionStore", "async_client", "client", "history_lost", "middleware"],
    tidemark.django_move: ["SessionStore"],
    tidemark_server: tidemark_server.__all__,
}
# Importing it would need pytest.
PLUGIN = ast.parse(Path(tidemark_server.__file__).with_name("pytest_plugin.py").read_text())
FIXTURES = {"pytest fixtures": [one.name for one in PLUGIN.body if isinstance(one, ast.FunctionDef)
                               and any("fixture" in ast.unparse(decorator) for decorator in one.decorator_list)]}
print(json.dumps(FIXTURES | {described: facts for module, names in EXPORTED.items() for name in names
                             for described, facts in describe(f"{module.__name__}.{name}", getattr(module, name))}))
