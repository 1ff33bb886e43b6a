"""Which files of tests tools/test reports as never run."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from xml.etree import ElementTree

from rig.programs import temporary_folder
from unrun_tests import unrun_tests

CLASSES = """
class Base:
    def test_shared(self): ...
class Helper:
    def start(self): ...
class One(Base): ...
class Two:
    def test_two(self): ...
"""


def rule(kind, name, **attributes):
    lists = (f'<list name="{key}">' + "".join(f'<string value="{value}"/>' for value in values) + "</list>"
             for key, values in attributes.items())
    return f'<rule class="{kind}" name="//a:{name}">{"".join(lists)}</rule>'


def reported(files, *rules, text=""):
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        for file in files:
            (root / file).parent.mkdir(parents=True, exist_ok=True)
            (root / file).write_text(text)
        return dict(unrun_tests(root, ElementTree.fromstring(f"<query>{''.join(rules)}</query>")))


def python_test(*classes):
    return rule("sh_test", "_".join(["test", *classes]), args=["$(location x_test.py)", *classes])


class UnrunTests(unittest.TestCase):
    def test_a_file_without_a_target_is_reported_in_each_language(self):
        files = ["a/x_test.cc", "a/x_test.py", "a/test_x.py", "a/x_test.sh", "a/b/x.test.js", "a/x.test.mjs", "a/x.test.ts",
                 "examples/go/site/x_test.go", "testdata/new/x.jsonl", "a/tests.py", "a/x-test.js"]
        self.assertCountEqual(reported(files), files)

    def test_helpers_and_the_files_of_other_projects_are_not_reported(self):
        self.assertEqual(reported(["a/test_clock.cc", "a/latest.py", "a/._x_test.cc", "a/node_modules/x.test.js", ".tox/x_test.py",
                                   "venv/pyvenv.cfg", "venv/lib/x_test.py", "first.jsonl"]), {})

    def test_a_test_runs_its_sources_and_arguments_but_not_its_data(self):
        test = rule("sh_test", "t", srcs=["//a:x_test.sh"], args=["$(location b/x_test.py)", "a/x.test.js"], data=["//a:y.test.js"])
        self.assertCountEqual(reported(["a/x_test.sh", "a/b/x_test.py", "a/x.test.js", "a/y.test.js"], test), ["a/y.test.js"])

    def test_a_library_of_cases_counts_only_if_a_test_links_the_library(self):
        library = rule("cc_library", "cases", srcs=["//a:x_test.cc"])
        self.assertIn("a/x_test.cc", reported(["a/x_test.cc"], library, rule("cc_binary", "b", deps=["//a:cases"])))
        self.assertEqual(reported(["a/x_test.cc"], library, rule("cc_test", "t", deps=["//a:cases"])), {})

    def test_a_python_file_needs_a_main_unless_another_program_runs_the_file(self):
        self.assertIn("unittest.main", reported(["a/x_test.py"], python_test(), text=CLASSES)["a/x_test.py"])
        self.assertEqual(reported(["a/x_test.py"], rule("sh_test", "t", args=["$(location all.py)", "a/x_test.py"]), text=CLASSES), {})

    def test_a_class_is_reported_if_all_targets_name_other_classes(self):
        text = CLASSES + "unittest.main()"
        self.assertIn("the class Two of", reported(["a/x_test.py"], python_test("One"), text=text)["a/x_test.py"])
        for other in python_test("Two"), python_test():
            self.assertEqual(reported(["a/x_test.py"], python_test("One"), other, text=text), {})

    def test_a_class_is_reported_if_it_only_inherits_tests_or_is_named_in_part(self):
        text = CLASSES + "    def test_more(self): ...\nunittest.main()"
        self.assertIn("class One or Two of", reported(["a/x_test.py"], python_test("Two.test_two"), text=text)["a/x_test.py"])

    def test_tests_that_unittest_does_not_find_are_reported(self):
        for text in "unittest.main()" + CLASSES, CLASSES + "# unittest.main()", "def test_alone(): ...\nunittest.main()":
            self.assertIn("a/x_test.py", reported(["a/x_test.py"], python_test(), text=text))

    @unittest.skipUnless(shutil.which("git"), "git is not installed")
    def test_a_file_that_git_ignores_is_not_reported(self):
        root = temporary_folder(self)
        subprocess.run(["git", "init", "-q", root], check=True)
        for name in ".gitignore", "x_test.py", "y_test.py":
            (root / name).write_text("x_test.py")
        self.assertCountEqual(dict(unrun_tests(root, ElementTree.Element("query"))), ["y_test.py"])


if __name__ == "__main__":
    unittest.main()
