"""Finds the files of tests that no Bazel target runs.

A target runs a file that it compiles, or that is among its `srcs` or `args`. It is not enough that the file is in `data`.
"""

import ast
import os
import re
import shutil
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from xml.etree.ElementTree import Element

TEST_FILE = re.compile(r"""
    [-_./](tests?|spec)\.(cc?|cpp|go|py|sh|[cm]?[jt]sx?)$
  | (^|/)test_\w+\.(py|sh)$
  | ^testdata/(?!released/).*\.jsonl$
""", re.VERBOSE)
EXEMPT = re.compile(r"""
    common/tls/chains_for_test\.sh  # makes certificates for a test
  | examples/go/\w+_test\.go        # `go test` finds these, in //examples/go:go_test
  | tools/unrun_tests\.py
""", re.VERBOSE)
# A folder with one of these files holds another repository, or installed packages.
FOREIGN = ["WORKSPACE", ".git", "pyvenv.cfg", "conda-meta"]


def test_files(root: Path) -> Iterator[str]:
    for folder, folders, files in os.walk(root):
        folders[:] = [name for name in folders if not name.startswith(".") and name != "node_modules"
                      and not any(Path(folder, name, file).exists() for file in FOREIGN)]
        paths = (str(Path(folder, name).relative_to(root)) for name in files if not name.startswith("."))
        yield from (path for path in paths if TEST_FILE.search(path) and not EXEMPT.fullmatch(path))


def ignored_by_git(root: Path, paths: list[str]) -> list[str]:
    if not shutil.which("git") or not (root / ".git").exists():
        return []
    return subprocess.run(["git", "check-ignore", "--stdin", "-z"], input="\0".join(paths), cwd=root,
                          capture_output=True, text=True, check=False).stdout.split("\0")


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


def tests_among(nodes: list[ast.stmt]) -> set[str]:
    return {node.name for node in nodes
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name.startswith("test_")}


def unnamed_classes(module: ast.Module, runs: list[list[str]]) -> list[str]:
    """Returns the classes with tests that are left out, if each run of the module names some classes or tests."""
    tests: dict[str, set[str]] = {}
    bases = set()
    for node in module.body:
        if isinstance(node, ast.ClassDef):
            bases.update(own_bases := list(map(ast.unparse, node.bases)))
            tests[node.name] = tests_among(node.body).union(*(tests.get(base, ()) for base in own_bases))
    if not all(any(word.partition(".")[0] in tests for word in arguments) for arguments in runs):
        return []
    named = {word for arguments in runs for word in arguments}
    return [name for name in tests if name not in named | bases and {f"{name}.{test}" for test in tests[name]} - named]


def problem_in_python(file: Path, runs: list[list[str]]) -> str | None:
    try:
        module = ast.parse(file.read_bytes())
    except SyntaxError:  # the test itself reports that
        return None
    if tests_among(module.body):
        return "unittest runs no test outside a class"
    is_program = all(f"{file.name})" in " ".join(arguments) for arguments in runs)
    main_line = max((node.lineno for node in ast.walk(module)
                     if isinstance(node, ast.Call) and re.search(r"\bmain$", ast.unparse(node.func))), default=0)
    if is_program and any(isinstance(node, ast.ClassDef) and tests_among(node.body) and node.lineno > main_line
                          for node in module.body):
        return "no unittest.main() follows the last test of this file"
    if classes := unnamed_classes(module, runs):
        return f"no target names the class {' or '.join(classes)} of this file"
    return None


def unrun_tests(root: Path, query: Element) -> Iterator[tuple[str, str]]:
    """Yields each file with tests that never run, and the reason. `query` is Bazel's XML of all rules."""
    runs = runs_by_file(query)
    paths = list(test_files(root))
    for path in sorted(set(paths).difference(ignored_by_git(root, paths))):
        if path not in runs:
            yield path, "no target runs this file"
        elif path.endswith(".py") and (problem := problem_in_python(root / path, runs[path])):
            yield path, problem
