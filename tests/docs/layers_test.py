#!/usr/bin/env python3
"""Checks the layers of the design page. Bazel cannot do that for folders that are compiled together."""

import collections
import graphlib
import pathlib
import re
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]


def included_folders(program):
    """Returns, for each folder directly in `program`, the other ones whose headers it includes outside its tests."""
    included = collections.defaultdict(set)
    for file in (TOP / program).glob("*/**/*"):
        folder, *rest = file.relative_to(TOP / program).parts
        is_test = file.stem.endswith("_test") or {folder, *rest} & {"testing", "tests", "scripted"}
        if file.suffix in (".cc", ".h") and not is_test:
            text = file.read_text(encoding="utf-8")
            included[folder] |= set(re.findall(rf'(?m)^#include "{program}/(\w+)/', text)) - {folder}
    return included


class Layers(unittest.TestCase):
    def test_no_folders_of_the_node_include_each_other_in_a_circle(self):
        order = list(graphlib.TopologicalSorter(included_folders("node")).static_order())
        self.assertLess(order.index("raft"), order.index("commands"))

    def test_a_folder_of_the_prompt_includes_only_later_ones_of_the_table(self):
        page = (TOP / "docs/internals/design.md").read_text(encoding="utf-8")
        table = page.partition("| layer | folders |")[2].partition("\n\n")[0]
        order = re.findall(r"`(\w+)`", table)
        included = included_folders("client_cli")
        self.assertCountEqual(order, included)
        for place, folder in enumerate(order):
            self.assertEqual(included[folder] & set(order[:place]), set(), folder)


if __name__ == "__main__":
    unittest.main()
