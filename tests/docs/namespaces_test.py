#!/usr/bin/env python3
"""Checks that a namespace belongs to one top-level folder, so that a name says where its code is.

Without Bazel, it checks the tree at whose top it is run.
"""
import collections
import os
import pathlib
import re
import tempfile
import unittest

# All code is in `tidemark`. `net` has the sockets of common/ and the node's front end on them.
SHARED = {"tidemark", "net"}
DECLARATION = re.compile(r"^\s*(?:inline\s+)?namespace\s+([\w:]+)\s*\{", re.MULTILINE)


def folders_by_namespace(top):
    found = collections.defaultdict(set)
    for folder, folders, names in os.walk(top):  # it does not follow Bazel's links
        folders[:] = [name for name in folders if not name.startswith(".") and name != "node_modules"]
        for path in (pathlib.Path(folder, name) for name in names if name.endswith((".h", ".cc"))):
            for declared in DECLARATION.findall(path.read_text(encoding="utf-8")):
                for name in declared.split("::"):
                    found[name].add(path.relative_to(top).parts[0])
    return found


def scattered(top):
    found = folders_by_namespace(top)
    return {name: sorted(folders) for name, folders in found.items() if len(folders) > 1 and name not in SHARED}


class Namespaces(unittest.TestCase):
    def test_each_is_declared_in_one_top_level_folder(self):
        top = pathlib.Path(__file__).resolve().parents[2]
        self.assertEqual(folders_by_namespace(top)["protocol"], {"protocol"})
        self.assertEqual(scattered(top), {})

    def test_one_in_two_folders_is_found(self):
        with tempfile.TemporaryDirectory() as scratch:
            for path, text in {
                "a/one.h": "namespace tidemark::kv {\n}\nnamespace tidemark::raft {\n}\nnamespace fs = std::filesystem;\n",
                "a/inner/two.cc": "namespace tidemark::raft {\n}\nnamespace tidemark::net {\n}\n",
                "b/three.cc": "namespace tidemark {\nnamespace kv {\n}\nnamespace net {\n}\n}\nnamespace fs = std::filesystem;\n",
            }.items():
                file = pathlib.Path(scratch, path)
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(text, encoding="utf-8")
            self.assertEqual(scattered(scratch), {"kv": ["a", "b"]})


if __name__ == "__main__":
    unittest.main()
