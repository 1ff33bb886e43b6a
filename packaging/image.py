#!/usr/bin/env python3
"""Makes the container image from the node, the client and the system's libraries. It needs no daemon and no root.

usage: image.py archive NODE CLIENT DIR    writes a file for `docker load` and `podman load` to DIR, and prints its path
       image.py tree NODE CLIENT DIR       writes the image's files to the new folder DIR, for the Dockerfile
"""
import gzip
import hashlib
import io
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tarfile
import tempfile
import time
from typing import Any

import notices
import programs

TOP = pathlib.Path(__file__).absolute().parents[1]
TIME = int(os.environ.get("SOURCE_DATE_EPOCH", time.time()))
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
# Anybody may write to these, so the image runs with any user id. A node keeps its data in a private folder inside.
WRITABLE = "tmp", "var/lib/tidemark"
SETTINGS = {
    "etc/passwd": b"root:x:0:0::/:/sbin/nologin\ntidemark:x:65532:65532::/var/lib/tidemark:/sbin/nologin\n",
    "etc/group": b"root:x:0:\ntidemark:x:65532:\n",
    "etc/nsswitch.conf": b"hosts: files dns\n",
}


def shared_libraries(node: pathlib.Path, client: pathlib.Path) -> dict[str, bytes]:
    """Each library keeps its path, because that is where the system's loader looks."""
    root, loader = programs.system_root(node), programs.loader_of(node).lstrip("/")
    folders = f"usr/lib/{programs.machine_of(node)}-linux-gnu", "usr/lib64", "usr/lib"
    paths = {os.path.basename(loader): loader}
    # The programs do not name OpenSSL, because they load it when they first use it.
    needed = ["libssl.so.3", *programs.libraries_of(node), *programs.libraries_of(client)]
    while needed:
        if (name := needed.pop()) in paths:
            continue
        found = [f"{folder}/{name}" for folder in folders if (root / folder / name).is_file()]
        if not found:
            sys.exit(f"the image is not built: there is no {name} in {', '.join(str(root / each) for each in folders)}")
        paths[name] = found[0]
        needed += programs.libraries_of(root / found[0])
    return {path: (root / path).read_bytes() for path in paths.values()}


def files_for_the_prompt() -> dict[str, bytes]:
    """Line editing needs a UTF-8 locale, and a description of the terminal that Docker announces."""
    locale = "usr/lib/locale/C.utf8/LC_CTYPE"
    terminals = [path for folder in ("/usr/share", "/lib") if (path := pathlib.Path(folder, "terminfo/x/xterm")).exists()]
    if not terminals or not pathlib.Path("/", locale).exists():
        sys.exit(f"the image is not built: it needs /{locale} and the terminfo entry of xterm")
    return {locale: pathlib.Path("/", locale).read_bytes(), "usr/share/terminfo/x/xterm": terminals[0].read_bytes()}


def write_tree(node: pathlib.Path, client: pathlib.Path, tree: pathlib.Path) -> None:
    code = {"usr/bin/tidemark-node": node.read_bytes(), "usr/bin/tidemark": client.read_bytes(),
            **shared_libraries(node, client)}
    texts = {f"usr/share/doc/tidemark/libraries/{name}": text for name, text in notices.collect(notices.IN_IMAGE).items()}
    texts["usr/share/doc/tidemark/LICENSE"] = (TOP / "LICENSE").read_bytes()
    os.umask(0o022)
    tree.mkdir(parents=True)
    for name, data in (code | texts | files_for_the_prompt() | SETTINGS).items():
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_bytes(data)
        (tree / name).chmod(0o755 if name in code else 0o644)
    for name in "dev", "proc", "sys", *WRITABLE:
        (tree / name).mkdir(parents=True)
        (tree / name).chmod(0o1777 if name in WRITABLE else 0o755)
    subprocess.run([os.environ.get("STRIP", "strip"), *tree.glob("usr/bin/*")], check=True)


def health_check(text: str) -> dict[str, Any]:
    options, command = text.split("CMD ")
    durations = (option.split("=") for option in options.split())
    return {"Test": ["CMD", *json.loads(command)],
            **{name.title().replace("-", ""): int(value.removesuffix("s")) * 10**9 for name, value in durations}}


def read_config() -> dict[str, Any]:
    """Returns the settings of the Dockerfile's last stage, so that both ways to build give the same image."""
    config: dict[str, Any] = {}
    for line in (TOP / "Dockerfile").read_text(encoding="utf-8").split("\nFROM scratch\n")[1].splitlines():
        match line.split(maxsplit=1):
            case [] | ["#", *_] | ["COPY", "--from=build /image /"]:
                pass
            case ["LABEL", text]:
                config.setdefault("Labels", {}).update(pair.split("=", 1) for pair in shlex.split(text))
            case ["ENV", text]:
                config.setdefault("Env", []).extend(shlex.split(text))
            case ["WORKDIR", text]:
                config["WorkingDir"] = text
            case ["VOLUME", text]:
                config.setdefault("Volumes", {})[text] = {}
            case ["USER", text]:
                config["User"] = text
            case ["EXPOSE", text]:
                config.setdefault("ExposedPorts", {}).update({port: {} for port in text.split()})
            case ["HEALTHCHECK", text]:
                config["Healthcheck"] = health_check(text)
            case ["ENTRYPOINT" | "CMD" as instruction, text]:
                config[instruction.title()] = json.loads(text)
            case _:
                sys.exit(f"{__file__} does not understand this line of the Dockerfile: {line}")
    return config


def layer_of(tree: pathlib.Path) -> bytes:
    def reproducible(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "", "", TIME
        return entry

    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for path in sorted(tree.iterdir()):
            archive.add(path, path.name, filter=reproducible)
    return layer.getvalue()


def write_archive(node: pathlib.Path, client: pathlib.Path, place: pathlib.Path) -> None:
    """Writes the format of `docker save`. The OCI's format has no health check, and Docker reads it only since 25."""
    with tempfile.TemporaryDirectory() as work:
        write_tree(node, client, pathlib.Path(work, "tree"))
        layer = layer_of(pathlib.Path(work, "tree"))
    machine, version = programs.machine_of(node), programs.version_of(node)
    architecture, created = ARCHITECTURES.get(machine, machine), time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(TIME))
    settings = read_config()
    settings["Labels"]["org.opencontainers.image.version"] = version
    config = json.dumps({
        "architecture": architecture, "os": "linux", "created": created, "config": settings,
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
        "history": [{"created": created, "created_by": "tools/package"}],
    }).encode()
    config_name = f"{hashlib.sha256(config).hexdigest()}.json"
    tags = [f"tidemark:{tag}" for tag in (version, f"{version}-{architecture}", "latest")]
    manifest = [{"Config": config_name, "RepoTags": tags, "Layers": ["layer.tar.gz"]}]
    files = {"manifest.json": json.dumps(manifest).encode(), config_name: config,
             "layer.tar.gz": gzip.compress(layer, 6, mtime=TIME)}
    place.mkdir(parents=True, exist_ok=True)
    path = place / f"tidemark-{version}-image-{architecture}.tar"
    with tarfile.open(path, "w") as archive:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mtime = len(data), TIME
            archive.addfile(entry, io.BytesIO(data))
    print(path)


if __name__ == "__main__":
    actions = {"archive": write_archive, "tree": write_tree}
    if len(sys.argv) != 5 or sys.argv[1] not in actions:
        sys.exit(__doc__)
    try:
        actions[sys.argv[1]](*(pathlib.Path(argument).absolute() for argument in sys.argv[2:]))
    except OSError as error:
        sys.exit(f"the image is not built: {error}")
