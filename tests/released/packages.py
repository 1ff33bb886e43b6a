"""Runs the scripts of this folder that use the Python and JavaScript packages of this tree."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from nodes import Body

HERE = Path(__file__).absolute().parent
PYTHON_PACKAGES = "clients/python", "packaging/server/python"
SITES = {"django": "django_site.py", "express": "express_site.js", "fastify": "fastify_site.js"}


def run_script(name: str, *arguments: str, **variables: str) -> Body:
    """Returns the JSON that the script prints. clients/testing/run makes the frameworks available."""
    program = [sys.executable, "-B"] if name.endswith(".py") else ["node"]
    environment = os.environ | variables
    environment["PYTHONPATH"] = os.pathsep.join(str(HERE.parents[1] / one) for one in PYTHON_PACKAGES)
    return json.loads(subprocess.check_output([*program, HERE / name, *arguments], env=environment))


def visit(site: str, endpoint: str, cookies: dict[str, str], changes: dict[str, Any] | None,
          move: tuple[Path, int] | None = None, compact: bool = False) -> Body:
    """Sends a request to a site, and updates `cookies` as a browser does. See django_site.py."""
    header = "; ".join(f"{name}={value}" for name, value in cookies.items())
    response = run_script(SITES[site], endpoint, header, json.dumps(changes), *map(str, move or ()),
                          COMPACT=json.dumps(compact))
    cookies.update(response["cookies"])
    return response
