#!/usr/bin/env python3
"""Copies README and the manual to SHARE/doc/tidemark, with links that work there.

usage: pages.py SHARE

A link to a file that is installed elsewhere in SHARE is changed to that place. A link to a file that is not installed
becomes text that names the file.
"""
import os
import pathlib
import re
import sys

TOP = pathlib.Path(__file__).absolute().parents[1]
# Code is matched too, so that it is left as it is.
LINK = re.compile(r"^ *```.*?^ *```$|`[^`]*`|\[(?P<text>(?:`[^`]*`|[^][`])*)\]\((?P<path>[^)\s#:]+)(?P<anchor>#[^)\s]*)?\)",
                  re.MULTILINE | re.DOTALL)


def with_installed_links(page: str, places: dict[str, pathlib.Path]) -> str:
    """`places` has the installed path for each path in the source tree."""
    def replace(link: re.Match[str]) -> str:
        if not link["path"]:
            return link[0]
        target = os.path.normpath(os.path.join(os.path.dirname(page), link["path"]))
        if target in places:
            return f"[{link['text']}]({os.path.relpath(places[target], places[page].parent)}{link['anchor'] or ''})"
        if link["text"].strip("`") == target:
            return f"`{target}` (in the source tree)"
        return f"{link['text']} (`{target}` in the source tree)"

    return LINK.sub(replace, (TOP / page).read_text(encoding="utf-8"))


def main(share: pathlib.Path) -> None:
    sources = [TOP / "README.md", TOP / "LICENSE", *TOP.glob("docs/**/*.md"), *TOP.glob("docs/images/*")]
    manual = [str(source.relative_to(TOP)) for source in sources]
    places = {name: share / "doc/tidemark" / name for name in manual}
    places |= {f"packaging/{example.name}": example for example in share.glob("tidemark/*")}
    places["packaging/helm/tidemark/alerts.yml"] = share / "tidemark/alerts.yml"
    for name in manual:
        places[name].parent.mkdir(parents=True, exist_ok=True)
        places[name].write_bytes(with_installed_links(name, places).encode() if name.endswith(".md")
                                 else (TOP / name).read_bytes())


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]))
