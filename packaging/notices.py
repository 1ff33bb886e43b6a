#!/usr/bin/env python3
"""Collects the copyright notices and licences of the libraries, which ask that these go along with each copy.

usage: notices.py DIR    writes those of the libraries that the programs contain
"""
import pathlib
import re
import sys

SHARE = pathlib.Path("/usr/share")
# Patterns for Debian's packages.
IN_PROGRAMS = ["libabsl-dev", "libboost1.*-dev", "libbsd-dev", "libcli11-dev", "libedit-dev", "libjemalloc-dev", "libmd-dev",
               "libstdc++6", "libtinfo6", "libtomlplusplus-dev", "libxxhash-dev", "libzstd-dev", "nlohmann-json3-dev"]
IN_IMAGE = [*IN_PROGRAMS, "libc6", "libssl3*", "zlib1g"]


def collect(packages: list[str]) -> dict[str, bytes]:
    files = {f"{path.parent.name.removesuffix('-dev')}.txt": path.read_bytes()
             for package in packages for path in sorted(SHARE.glob(f"doc/{package}/copyright"))}
    # Debian's notices refer to these texts, which other systems do not have.
    named = set(re.findall(rb"common-licenses/([\w.-]*\w)", b"\n".join(files.values())))
    files |= {f"common-licenses/{path.name}": path.read_bytes()
              for path in sorted(SHARE.glob("common-licenses/*")) if path.name.encode() in named}
    return files | {"NOTICE": pathlib.Path(__file__).with_name("NOTICE").read_bytes()}


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for name, text in collect(IN_PROGRAMS).items():
        file = pathlib.Path(sys.argv[1], name)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(text)
