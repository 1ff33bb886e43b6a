"""Results as Markdown, and their place in a page."""
import dataclasses
import os
import pathlib
import re
import statistics
import textwrap
from collections.abc import Iterator, Sequence

from settings import Json, say


@dataclasses.dataclass
class Report:
    text: str
    charts: dict[str, str] = dataclasses.field(default_factory=dict)  # SVG, by the name of its file
    other_charts: dict[str, str] = dataclasses.field(default_factory=dict)  # those that another page shows
    parts: dict[str, str] = dataclasses.field(default_factory=dict)  # tables with a mark of their own, by its last word


def table(head: Sequence[str], rows: Sequence[Sequence[str]], texts: int = 1) -> str:
    """All columns but the first `texts` have numbers."""
    head_line, *lines = ("| " + " | ".join(row) + " |" for row in [head, *rows])
    return "\n".join([head_line, "|" + "---|" * texts + "--:|" * (len(head) - texts), *lines])


def other_cores(results: object) -> Iterator[float]:
    if isinstance(results, dict) and "other_cores" in results:
        yield results["other_cores"]
    elif isinstance(results, dict | list | tuple):
        for part in results.values() if isinstance(results, dict) else results:
            yield from other_cores(part)


def conditions(saved: Json, has_rounds: bool) -> str:
    """Where and how the results were measured."""
    run = saved["run"]
    versions = ", ".join(f"{name} {version}".strip() for name, version in run["versions"].items())
    rounds = f"--rounds {run['rounds']} " if has_rounds else ""
    text = f"{run['machine']}; {versions}; `{rounds}--seconds {run['seconds']:g}`."
    if run["node_flags"]:
        text += f" The nodes had `{' '.join(run['node_flags'])}`."
    # The kernel's work for the disk and the network counts as that of others, so it is never 0.
    if (others := statistics.median(list(other_cores(saved["results"])) or [0])) > 0.5:
        text += f" **The machine was not quiet:** other processes used {others:.1f} cores."
    return textwrap.fill(text, 120)


def place(pages: Sequence[pathlib.Path], mark: str, text: str, charts: Sequence[pathlib.Path] = ()) -> None:
    """Replaces what is between the mark and its end, in each page that has them."""
    begin, end, placed = f"<!-- compare {mark} -->", "<!-- end -->", False
    for page in pages:
        old = page.read_text(encoding="utf-8")
        if found := re.search(f"{begin}(.*?){end}", old, re.DOTALL):
            links = [f"![A chart of the table below]({os.path.relpath(chart, page.parent)})" for chart in charts]
            page.write_text("\n\n".join([old[:found.start(1)], *links, text, old[found.end(1):]]), encoding="utf-8")
            placed = True
    if not placed:
        say(f"compare: no --page has the mark {begin}")
