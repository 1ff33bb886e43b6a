#!/usr/bin/env python3
"""Writes wheels, npm packages and the chart's archive, and prints their paths. A build machine has no pip, npm or helm.

usage: archives.py clients DIR          the two packages `tidemark`
       archives.py servers DIR TREE     the two packages `tidemark-server`, with the programs that TREE has installed
       archives.py chart DIR            the Helm chart
"""
import base64
import gzip
import hashlib
import io
import json
import os
import pathlib
import re
import sys
import tarfile
import time
import tomllib
import zipfile
from typing import Any

from programs import glibc_of, libraries_of, machine_of, version_of

TOP = pathlib.Path(__file__).absolute().parents[1]
SERVER = TOP / "packaging/server"
TIME = max(int(os.environ.get("SOURCE_DATE_EPOCH", time.time())), 315532800)  # a zip file has no time before 1980
PROGRAMS = "tidemark", "tidemark-node"
GLIBC = re.compile(r"(lib(c|m|dl|rt|pthread|util)|ld-linux.*|ld64)\.so\.\d+")
NPM_CPUS = {"x86_64": "x64", "aarch64": "arm64", "ppc64le": "ppc64", "loongarch64": "loong64"}
METADATA = {"name": "Name", "version": "Version", "description": "Summary", "requires-python": "Requires-Python"}

Files = dict[str, bytes]


def read_files(folder: pathlib.Path, prefix: str = "") -> Files:
    return {prefix + str(path.relative_to(folder)): path.read_bytes() for path in sorted(folder.rglob("*"))
            if path.is_file() and not re.search(r"(^|/)(\.|__pycache__/|node_modules/)", str(path.relative_to(folder)))}


def mode_of(name: str) -> int:
    return 0o755 if pathlib.PurePath(name).parent.name == "bin" else 0o644


def read_project(folder: pathlib.Path) -> dict[str, Any]:
    project = tomllib.loads((folder / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    if unknown := project.keys() - {*METADATA, "readme", "dynamic", "scripts", "entry-points"}:
        sys.exit(f"{__file__} cannot put these keys of {folder}/pyproject.toml into a wheel: {', '.join(unknown)}")
    return project


def write_wheel(place: pathlib.Path, project: dict[str, Any], system: str, files: Files, readme: bytes,
                licences: Files) -> None:
    stem, tag = f"{project['name'].replace('-', '_')}-{project['version']}", f"py3-none-{system}"
    fields = "".join(f"{field}: {project[key]}\n" for key, field in METADATA.items())
    groups = {"console_scripts": project.get("scripts"), **project.get("entry-points", {})}
    info = {
        **{f"licenses/{name}": text for name, text in licences.items()},
        "METADATA": f"Metadata-Version: 2.1\n{fields}License: Apache-2.0\n"
                    "Description-Content-Type: text/markdown\n\n".encode() + readme,
        "WHEEL": f"Wheel-Version: 1.0\nGenerator: tidemark\nRoot-Is-Purelib: {str(system == 'any').lower()}\n"
                 f"Tag: {tag}\n".encode(),
        "entry_points.txt": "".join(f"[{group}]\n" + "".join(f"{name} = {target}\n" for name, target in entries.items())
                                    for group, entries in groups.items() if entries).encode(),
    }
    files = files | {f"{stem}.dist-info/{name}": data for name, data in info.items() if data}
    record = f"{stem}.dist-info/RECORD"
    files[record] = "".join([
        *(f"{name},sha256={base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip('=')},{len(data)}\n"
          for name, data in files.items()), f"{record},,\n"]).encode()
    wheel = io.BytesIO()
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name, time.gmtime(TIME)[:6])
            entry.external_attr = (0o100000 | mode_of(name)) << 16
            archive.writestr(entry, data, zipfile.ZIP_DEFLATED)
    publish(place / f"{stem}-{tag}.whl", wheel.getvalue())


def write_npm_package(place: pathlib.Path, files: Files, suffix: str = "", **fields: object) -> None:
    """Takes those of `files` that their package.json lists, and adds `fields` to it."""
    manifest = json.loads(files["package.json"]) | fields
    files = files | {"package.json": json.dumps(manifest, indent=2).encode() + b"\n"}
    listed = ["package.json", "README.md", "LICENSE", *manifest["files"]]
    write_tgz(place / f"{manifest['name']}-{manifest['version']}{suffix}.tgz",
              {f"package/{name}": data for name, data in files.items()
               if any(pathlib.PurePath(name).is_relative_to(path) for path in listed)})


def write_tgz(path: pathlib.Path, files: Files) -> None:
    package = io.BytesIO()
    with tarfile.open(fileobj=package, mode="w") as archive:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode, entry.mtime = len(data), mode_of(name), TIME
            archive.addfile(entry, io.BytesIO(data))
    publish(path, gzip.compress(package.getvalue(), 6, mtime=TIME))


def publish(path: pathlib.Path, data: bytes) -> None:
    path.write_bytes(data)
    print(path)


def write_clients(place: pathlib.Path) -> None:
    python = TOP / "clients/python"
    write_wheel(place, read_project(python), "any", read_files(python / "tidemark", "tidemark/"),
                (python / "README.md").read_bytes(), {"LICENSE": (python / "LICENSE").read_bytes()})
    write_npm_package(place, read_files(TOP / "clients/js"))


def manylinux_tag(programs: list[pathlib.Path]) -> str:
    """The tag promises that a system needs nothing but that version of glibc."""
    for program in programs:
        if others := [name for name in libraries_of(program) if not GLIBC.fullmatch(name)]:
            sys.exit(f"tidemark-server is not built: {program.name} needs {', '.join(others)}, which a bare system lacks")
    return f"manylinux_2_{max(map(glibc_of, programs))}_{machine_of(programs[0])}"


def write_servers(place: pathlib.Path, tree: pathlib.Path) -> None:
    programs = [tree / "bin" / name for name in PROGRAMS]
    system = manylinux_tag(programs)
    version, machine = version_of(programs[-1]), machine_of(programs[-1])
    shared = {f"bin/{path.name}": path.read_bytes() for path in programs}
    shared["guard.sh"] = (SERVER / "guard.sh").read_bytes()
    readme = (SERVER / "README.md").read_bytes()
    licences = {"LICENSE": (TOP / "LICENSE").read_bytes()} | read_files(tree / "share/doc/tidemark/libraries", "libraries/")

    module = read_files(SERVER / "python/tidemark_server") | shared
    write_wheel(place, read_project(SERVER / "python") | {"version": version}, system,
                {f"tidemark_server/{name}": data for name, data in module.items()}, readme, licences)
    cpu = NPM_CPUS.get(machine, machine)
    write_npm_package(place, read_files(SERVER / "js") | shared | licences | {"README.md": readme},
                      f"-{machine}", version=version, cpu=[cpu])


def write_chart(place: pathlib.Path) -> None:
    """`helm package` would give it the same file name as the JavaScript library."""
    files = read_files(TOP / "packaging/helm/tidemark", "tidemark/") | {"tidemark/LICENSE": (TOP / "LICENSE").read_bytes()}
    (version,) = re.findall(r"^version: (\S+)", files["tidemark/Chart.yaml"].decode(), re.MULTILINE)
    write_tgz(place / f"tidemark-chart-{version}.tgz", files)


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["clients", folder]:
            write_clients(pathlib.Path(folder))
        case ["servers", folder, installed]:
            write_servers(pathlib.Path(folder), pathlib.Path(installed))
        case ["chart", folder]:
            write_chart(pathlib.Path(folder))
        case _:
            sys.exit(__doc__)
