"""The operator's pages and the test that types them on hosts must fit together. This test boots no host."""

import ast
import pathlib
import unittest

import manual

NOT_ON_HOSTS = {
    ("install#the-package", "tools/package"): "compiles for up to an hour, so the hosts get Bazel's programs with --programs",
    ("install#the-image", "docker run"): "needs a container engine; //packaging:image_test and docker_test type it",
}
LOOKUPS = ("block", "section", "linked", "inline")


def calls(*functions):
    """Yields each call of these functions in the tests that boot hosts."""
    for name in "manual_test.py", "deployment.py":
        for node in ast.walk(ast.parse(pathlib.Path(__file__).with_name(name).read_text())):
            if is_call(node, functions):
                yield node


def is_call(node, functions):
    return isinstance(node, ast.Call) and ast.unparse(node.func) in functions


def look_up(call):
    return getattr(manual, call.func.id)(*map(ast.literal_eval, call.args))


def typed():
    """Yields the place and the words of each call of `block`. For `section`, the words are None."""
    for call in calls("block", "section"):
        place, *words = map(ast.literal_eval, call.args)
        yield place, "".join(words) if call.func.id == "block" else None


class Blocks(unittest.TestCase):
    def test_each_block_is_typed_or_listed_with_a_reason(self):
        left = {(place, text) for page in manual.PAGES for place in manual.sections(page) for text in manual.blocks(place)}
        self.assertGreater(len(left), 50)
        for place, words in *typed(), *NOT_ON_HOSTS:
            texts = manual.blocks(place)
            left -= {(place, text) for text in (texts if words is None else [manual.only(texts, words, place)])}
        self.assertEqual(left, set(), "type these blocks in manual_test.py, or add them to NOT_ON_HOSTS")

    def test_the_pages_have_each_block_link_and_inline_command_that_is_looked_up(self):
        for call in calls(*LOOKUPS):
            with self.subTest(ast.unparse(call)):
                self.assertTrue(look_up(call))

    def test_the_pages_have_each_example_that_is_filled_in(self):
        for call in calls("filled"):
            text, values = call.args
            if is_call(text, LOOKUPS):
                with self.subTest(ast.unparse(call)):
                    manual.filled(look_up(text), dict.fromkeys(map(ast.literal_eval, values.keys), ""))


if __name__ == "__main__":
    unittest.main()
