"""Runs tidemark_server.check_client from the source tree."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

SERVER = pathlib.Path(__file__).absolute().parents[2] / "packaging/server"


def check_client(*arguments):
    """Runs the checker from a copy of the package, laid out as in its wheel. Returns the exit status and all output."""
    with tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR")) as folder:
        package = pathlib.Path(shutil.copytree(SERVER / "python/tidemark_server", f"{folder}/tidemark_server"))
        shutil.copy(SERVER / "guard.sh", package)
        (package / "bin").mkdir()
        (package / "bin/tidemark-node").symlink_to(os.environ["NODE_PROGRAM"])
        done = subprocess.run([sys.executable, "-m", "tidemark_server.check_client", *arguments], text=True,
                              env=os.environ | {"PYTHONPATH": f"{folder}:{os.environ['PYTHONPATH']}"},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return done.returncode, done.stdout
