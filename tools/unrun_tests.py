"""Finds the files of tests that no Bazel target runs.

A target runs a file that it compiles, or that is among its `srcs` or `args`. It is not enough that the file is in `data`.
"""

import ast
import os
import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from xml.etree.ElementTree import Element

TEST_FILE = re.compile(r"[_.](test|spec)\.(cc?|cpp|go|py|sh|[cm]?[jt]sx?)$|(^|/)test_\w+\.py$|^testdata/(?!released/).*\.jsonl$")
EXEMPT = re.compile("|".join([
    r"common/tls/chains_for_test\.sh",  # makes certificates for a test
    r"examples/go/\w+_test\.go",  # `go test` finds these, in //examples/go:go_test
]))
# A folder with one of these files holds another repository, or installed packages.
FOREIGN = ["WORKSPACE", ".git", "pyvenv.cfg", "conda-meta"]


def test_files(root: Path) -> Iterator[str]:
    for folder, folders, files in os.walk(root):
        folders[:] = [name for name in folders if not name.startswith(".") and name != "node_modules"
                      and not any(Path(folder, name, file).exists() for file in FOREIGN)]
        paths = (str(Path(folder, name).relative_to(root)) for name in files if not name.startswith("."))
        yield from (path for path in paths if TEST_FILE.search(path) and not EXEMPT.fullmatch(path))


def values(rule: Element, *attributes: str) -> list[str]:
    return [item.attrib["value"] for attribute in rule if attribute.get("name") in attributes
            for item in attribute.iter() if "value" in item.attrib]


def path_of(label: str, package: str = "") -> str:
    return (label[2:].replace(":", "/") if label.startswith("//") else f"{package}/{label.lstrip(':')}").lstrip("/")


def runs_by_file(query: Element) -> dict[str, list[list[str]]]:
    """Returns for each file the arguments of each test that runs it."""
    rules = {rule.attrib["name"]: rule for rule in query.iter("rule")}
    inputs = {label: values(rule, "src", "srcs", "deps", "actual") for label, rule in rules.items()}
    runs = defaultdict(list)
    for test, rule in rules.items():
        if not rule.attrib["class"].endswith("_test"):
            continue
        labels, pending = set(), [test]
        while pending:
            if (label := pending.pop()) not in labels:
                labels.add(label)
                pending += inputs.get(label, [])
        text = " ".join(values(rule, "args"))
        located = {path_of(label, test[2:].partition(":")[0]) for label in re.findall(r"\$\(\w+ (\S+)\)", text)}
        arguments = text.split()
        for path in {*map(path_of, labels), *located, *arguments}:
            runs[path].append(arguments)
    return runs


def unrun_classes(source: str, runs: list[list[str]]) -> list[str]:
    """Returns the classes of tests that are left out, if each run of a Python file names some of its classes."""
    try:
        classes = {node.name: node for node in ast.parse(source).body if isinstance(node, ast.ClassDef)}
    except SyntaxError:  # the test itself reports that
        return []
    named = [classes.keys() & {argument.partition(".")[0] for argument in arguments} for arguments in runs]
    if not all(named):
        return []
    covered = set().union(*named)
    for name, node in reversed(classes.items()):
        if name in covered:
            covered.update(map(ast.unparse, node.bases))
    return [name for name, node in classes.items()
            if name not in covered and any(getattr(member, "name", "").startswith("test") for member in node.body)]


def unrun_tests(root: Path, query: Element) -> Iterator[tuple[str, str]]:
    """Yields each file with tests that never run, and the reason. `query` is Bazel's XML of all rules."""
    runs = runs_by_file(query)
    for path in sorted(test_files(root)):
        if path not in runs:
            yield path, "no target runs this file"
        elif path.endswith(".py"):
            source = (root / path).read_text(encoding="utf-8")
            is_program = all(f"{Path(path).name})" in " ".join(arguments) for arguments in runs[path])
            if is_program and re.search(r"def test\w*\(self", source) and "main(" not in source:
                yield path, "this file does not call unittest.main()"
            elif classes := unrun_classes(source, runs[path]):
                yield path, f"no target names the class {' or '.join(classes)} of this file"
