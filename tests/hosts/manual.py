"""Finds what the operator's pages print. A place is written like a link: "install#use-it", or "backup#" for the top."""

import re
import textwrap

from rig.pages import TOP

PAGES = ("install", "operations", "security", "members", "backup", "recover", "growing", "upgrading", "proxies", "regions",
         "monitor", "metrics")
BLOCK = r"^ *```[^\n]*\n(.*?)^ *```$"


def sections(page: str) -> dict[str, str]:
    """Returns the text below each heading, up to the next heading."""
    top, *rest = re.split(r"^##+ (.*)\n", (TOP / f"docs/{page}.md").read_text(encoding="utf-8"), flags=re.MULTILINE)
    anchors = (re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in rest[::2])
    return {f"{page}#{anchor}": text for anchor, text in [("", top), *zip(anchors, rest[1::2])]}


def text_at(place: str) -> str:
    return sections(place.partition("#")[0])[place]


def blocks(place: str) -> list[str]:
    return [textwrap.dedent(text) for text in re.findall(BLOCK, text_at(place), re.MULTILINE | re.DOTALL)]


def only(texts: list[str], words: str, place: str) -> str:
    found = {text for text in texts if words in text}
    assert len(found) == 1, f"{place} has {len(found)} matches for {words!r}"
    return found.pop()


def block(place: str, words: str = "") -> str:
    """Returns the one block that has these words. If the block shows output too, returns only its commands."""
    text = only(blocks(place), words, place)
    return "".join(re.findall(r"^\$ (.*\n)", text, re.MULTILINE)) or text


def section(place: str) -> str:
    return "".join(blocks(place))


def inline(place: str, words: str) -> str:
    """Returns the one command in a sentence or table that has these words."""
    prose = re.sub(BLOCK, "", text_at(place), flags=re.MULTILINE | re.DOTALL)
    return only(re.findall(r"`([^`]+)`", prose), words, place)


def linked(place: str, words: str) -> str:
    """Returns all blocks of the section to which the link with these words leads."""
    link = only(re.findall(r"\[[^]]*\]\([^)]*", text_at(place)), words, place)
    page, anchor = link.partition("](")[2].split("#")
    return section(f"{page.removesuffix('.md') or place.partition('#')[0]}#{anchor}")


def filled(text: str, values: dict[str, str]) -> str:
    """Fills in what the page tells its reader to fill in."""
    for example, value in values.items():
        assert example in text, f"{example!r} is not in:\n{text}"
        text = text.replace(example, value)
    return text
