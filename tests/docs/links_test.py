#!/usr/bin/env python3
"""Checks the links in all Markdown files, and the references to docs/ in all other files.

Links to other sites are not followed. Without Bazel, it checks the tree at whose top it is run.
"""
import os
import pathlib
import re
import tempfile
import unittest

FENCED = re.compile(r"^ *```.*?^ *```$", re.MULTILINE | re.DOTALL)
LINK = re.compile(r"\]\(([^)\s]+)\)")
# A page, perhaps with an anchor. After a comma, words that end with a parenthesis or a full stop name a section.
REFERENCE = re.compile(r"(?<![\w/.])docs/[\w/-]+\.(?:md|png|svg)(#[\w-]+|, [A-Za-z_ ]+(?=\)|\.(?:\s|$)))?")
COMMENT_GOES_ON = re.compile(r"\n *(//|#) ")


def slug(heading):
    """Returns the anchor that GitHub gives a heading."""
    words = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", heading).strip().lower()
    return re.sub(r"[^\w\- ]", "", words).replace(" ", "-")


def prose(page):
    return FENCED.sub("", page.read_text(encoding="utf-8"))


def anchors(page):
    slugs = [slug(heading) for heading in re.findall(r"^#+ (.*)", prose(page), re.MULTILINE)]
    return {name + (f"-{slugs[:i].count(name)}" if name in slugs[:i] else "") for i, name in enumerate(slugs)}


def links(page):
    """Yields each link of a page as it is written, with its file and its anchor."""
    for link in LINK.findall(prose(page)):
        if not re.match(r"[a-z]+:", link):
            path, _, anchor = link.partition("#")
            yield link, page.parent / path if path else page, anchor


def references(top, source):
    text = COMMENT_GOES_ON.sub(" ", source.read_text(encoding="utf-8", errors="replace"))
    for match in REFERENCE.finditer(text):
        section = match[1] or ""
        yield match[0], top / match[0].removesuffix(section), slug(section[1:])


def files(top):
    for folder, folders, names in os.walk(top):  # it does not follow Bazel's links
        folders[:] = sorted(name for name in folders if name not in (".git", ".mypy_cache", "__pycache__", "node_modules"))
        paths = (pathlib.Path(folder, name) for name in sorted(names))
        yield from (path for path in paths if path.is_file() and path.name != "links_test.py")


def broken(top):
    return [
        f"{file.relative_to(top)}: {text}"
        for file in files(top)
        for text, target, anchor in (links(file) if file.suffix == ".md" else references(top, file))
        if not target.exists() or (anchor and target.suffix == ".md" and anchor not in anchors(target))
    ]


def unreachable(top):
    """Returns the pages of docs/ to which no chain of links leads from README."""
    seen, left = set(), [top / "README.md"]
    while left:
        page = left.pop().resolve()
        if page not in seen and page.suffix == ".md" and page.exists():
            seen.add(page)
            left += [target for _, target, _ in links(page)]
    docs = top / "docs"
    return sorted(str(page.relative_to(docs)) for page in docs.rglob("*.md") if page.resolve() not in seen)


class Links(unittest.TestCase):
    maxDiff = None
    top = pathlib.Path(__file__).resolve().parents[2] if "TEST_SRCDIR" in os.environ else pathlib.Path.cwd()

    def test_all_lead_somewhere(self):
        self.assertTrue((self.top / "node/storage/README.md").exists(), f"{self.top} is not the source tree")
        self.assertEqual("\n".join(broken(self.top)), "")

    def test_readme_leads_to_every_page(self):
        self.assertEqual(unreachable(self.top), [])

    def test_the_index_lists_every_page(self):
        docs = self.top / "docs"
        listed = {target for _, target, _ in links(docs / "README.md")}
        self.assertEqual(set(docs.rglob("*.md")) - listed, {docs / "README.md"})

    def test_each_function_in_the_drawing_of_a_request_is_in_a_file_that_the_design_links_to(self):
        drawing = (self.top / "docs/images/write_and_reads.svg").read_text(encoding="utf-8")
        sources = {target.name: target for _, target, _ in links(self.top / "docs/internals/design.md")}
        steps = re.findall(r">(\w+\.cc): (\w+)<", drawing)
        self.assertGreater(len(steps), 10)
        for name, function in steps:
            self.assertTrue(re.search(rf"(?m)^\w.*\b{function}\(", sources[name].read_text(encoding="utf-8")), (name, function))

    def test_what_is_broken_is_found(self):
        texts = {
            "README.md": "[a](docs/a.md#slow-is-dead) [b](docs/a.md#code) [c\nd](docs/c.md) [e](https://example.org)",
            "docs/a.md": "# `Slow`, is dead\n# X\n# X\n[x](#x-1) [x](#x-2)\n```\n# Code\n[f](f.md)\n```\n",
            "docs/b.md": "",
            "docs/inner/e.md": "",
            "x.cc": "// (docs/a.md, slow is\n// dead) (docs/a.md,\n// fast) docs/a.md#y docs/d.md docs/inner/e.md docs/inner/a.md",
        }
        with tempfile.TemporaryDirectory() as folder:
            top = pathlib.Path(folder)
            (top / "docs/inner").mkdir(parents=True)
            for name, text in texts.items():
                (top / name).write_text(text, encoding="utf-8")
            self.assertEqual(broken(top), [
                "README.md: docs/a.md#code", "README.md: docs/c.md",
                "x.cc: docs/a.md, fast", "x.cc: docs/a.md#y", "x.cc: docs/d.md", "x.cc: docs/inner/a.md",
                "docs/a.md: #x-2",
            ])
            self.assertEqual(unreachable(top), ["b.md", "inner/e.md"])


if __name__ == "__main__":
    unittest.main()
