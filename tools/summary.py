"""Prints the end of tools/test's output, and exits with that tool's status.

    summary.py EVENTS TESTS RULES STATUS SLOWEST [EXPECTED_SKIPS]

EVENTS has Bazel's build events, and STATUS is Bazel's exit status. TESTS has the XML of a query for all tests among the
targets. Each of those tests must have run, unless one of its tags or an option of the user excludes it. RULES has
the XML of all rules, one of which must run each file of tests in the tree. Tests among these rules that are not among
the targets count as left out. If RULES is empty, neither applies. SLOWEST is the number of slowest tests to list.
"""

import json
import re
import sys
import urllib.parse
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from unrun_tests import unrun_tests

# How our scripts, GoogleTest, unittest and Node.js say that they have skipped something.
SKIP = re.compile(r"SKIPPED: |^\[  SKIPPED \] \S+ \(|^OK \(.*skipped=|^[#ℹ] skipped [1-9]")
SLOW_TAGS = {"extended", "full", "slow"}
OTHER_FILTERS = ["--test_size_filters", "--test_timeout_filters", "--test_lang_filters", "--build_tag_filters"]


def events_in(path: str) -> Iterator[dict[str, Any]]:
    with open(path, encoding="utf-8") as lines:
        for line in lines:
            try:
                yield json.loads(line)
            except ValueError:  # incomplete: Bazel crashed, as its exit status shows
                return


def skips_in(result: dict[str, Any]) -> Iterator[str]:
    for output in result.get("testActionOutput", []):
        if output.get("name") != "test.log" or not output.get("uri", "").startswith("file:"):
            continue
        with open(urllib.parse.unquote(output["uri"][len("file://"):]), encoding="utf-8", errors="replace") as log:
            yield from (line.strip() for line in log if SKIP.search(line))


def tags_by_test(query: ElementTree.Element) -> dict[str, set[str]]:
    """Leaves out the transcripts that run as part of their folder's test (see harness/golden.bzl)."""
    tests = {rule.attrib["name"]: {tag.attrib["value"] for tag in rule.findall("list[@name='tags']/string")}
             for rule in query.iter("rule") if rule.attrib["class"].endswith("_test")}
    return {label: tags for label, tags in tests.items() if "replayed-by-suite" not in tags}


class Summary:
    def __init__(self, expected_skips: str | None) -> None:
        self.expected_skips = expected_skips
        self.options: dict[str, str] = {}
        self.selected: set[str] = set()
        self.passed: set[str] = set()
        self.failed: set[str] = set()
        self.broken: set[str] = set()
        self.skipped: dict[str, str] = {}
        self.durations_ms: Counter[str] = Counter()

    def add(self, event: dict[str, Any]) -> None:
        kind, identity = next(iter(event["id"].items()))
        label = identity.get("label") or " ".join(identity.get("pattern", [])) or kind
        for option in event.get("optionsParsed", {}).get("cmdLine", []):
            name, _, value = option.partition("=")
            self.options[name] = value
        if event.get("configured", {}).get("testSize"):
            self.selected.add(label)
        for skip in skips_in(event.get("testResult", {})):
            self.add_skip(label, skip)
        if "testSummary" in event:
            (self.passed if event["testSummary"]["overallStatus"] in ("PASSED", "FLAKY") else self.failed).add(label)
            self.durations_ms[label] = int(event["testSummary"].get("totalRunDurationMillis", 0))
        elif "aborted" in event or (kind == "targetCompleted" and not event.get("completed", {}).get("success")):
            self.broken.add(label)

    def add_skip(self, label: str, skip: str) -> None:
        expected = self.expected_skips
        if expected is not None and not (expected and re.search(expected, f"{label}: {skip}")):
            print(f"unexpected skip: {label}: {skip}")
            self.failed.add(label)
        elif skip.startswith("SKIPPED: "):
            self.skipped.setdefault(label, skip.removeprefix("SKIPPED: "))

    def account_for(self, tests: dict[str, set[str]], tests_in_tree: dict[str, set[str]]) -> list[str]:
        """Fails each test that has not run for no known reason. Returns lines about the other tests that have not run."""
        filters = [tag for tag in self.options.get("--test_tag_filters", "").split(",") if tag]
        excluded = {tag[1:] for tag in filters if tag[0] == "-"}
        is_narrowed = any(tag[0] != "-" for tag in filters) or any(map(self.options.get, OTHER_FILTERS))
        others = [tests_in_tree[label] for label in tests_in_tree.keys() - tests.keys()]
        filtered = 0
        for label in sorted(tests.keys() - self.passed - self.failed - self.broken):
            tags = tests[label]
            if tags & excluded & SLOW_TAGS:
                others.append(tags)
            elif tags & excluded or is_narrowed:
                filtered += 1
            else:
                print(f"did not run, although no filter names one of its tags: {label}")
                self.failed.add(label)
        quicker = sum("full" not in tags for tags in others)
        way = f"`tools/test //...` runs {quicker} of them, and " if quicker else ""
        lines = [(len(others), "test{} left out; " + way + "`tools/test --config=full` runs all tests"),
                 (filtered, "test{} left out by your filters")]
        return [f"{count} {text.format(' was' if count == 1 else 's were')}" for count, text in lines if count]

    def print_slowest(self, count: int) -> None:
        if slowest := self.durations_ms.most_common(count):
            print("The slowest tests:")
            for label, ms in slowest:
                print(f"{ms / 1000:6.0f} s  {label}")

    def finish(self, status: int, tests_path: str, rules_path: str) -> int:
        self.failed |= self.selected & self.broken
        has_finished = status in (0, 3, 4)  # all passed, some failed, or none was selected
        left_out = []
        if has_finished:
            rules = ElementTree.parse(rules_path).getroot() if Path(rules_path).stat().st_size else None
            left_out = self.account_for(tags_by_test(ElementTree.parse(tests_path).getroot()),
                                        {} if rules is None else tags_by_test(rules))
            for path, reason in [] if rules is None else unrun_tests(Path(), rules):
                print(f"{reason}: {path}")
                self.failed.add(path)
        self.passed -= self.failed | self.skipped.keys()
        if status != 0 and not self.failed:
            self.failed = self.broken
        for label in sorted(self.failed):
            print("failed:", label)
        if status != 0 and not self.failed:
            if self.passed:
                print(f"Bazel ended with {status} though no test failed; its reason is above.")
                self.failed.add("bazel")
            else:
                print("No test ran; Bazel's reason is above.")
        for line in left_out:
            print(line)
        for label, reason in sorted(self.skipped.items()):
            print(f"skipped: {label}: {reason}")
        if self.skipped:
            print("`tools/test --clients` installs Django, Celery, Node.js and more for the whole system, and so runs the tests of the\n"
                  'Python and JavaScript packages. CONTRIBUTING.md says under "Set up" what other tests need.')
            print(f"{len(self.skipped)} skipped")
        print(f"{len(self.passed)} passed, {len(self.failed)} failed")
        return status or (1 if self.failed or not (self.passed or self.skipped) else 0)


def main(events_path: str, tests_path: str, rules_path: str, status: str, slowest: str,
         expected_skips: str | None = None) -> int:
    summary = Summary(expected_skips)
    for event in events_in(events_path):
        summary.add(event)
    summary.print_slowest(int(slowest))
    return summary.finish(int(status), tests_path, rules_path)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
