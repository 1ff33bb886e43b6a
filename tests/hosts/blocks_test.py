"""Each block on the operator's pages is typed on hosts, or is listed here. This test boots no host."""

import ast
import pathlib
import unittest

import manual

NOT_ON_HOSTS = {
    ("install#the-package", "tools/package"): "compiles for up to an hour, so the hosts get Bazel's programs with --programs",
    ("install#the-image", "docker run"): "needs a container engine; //packaging:image_test and docker_test type it",
}


def typed():
    """Yields the place and the words of each call of `block`. For `section`, the words are None."""
    for name in "manual_test.py", "deployment.py":
        for call in ast.walk(ast.parse(pathlib.Path(__file__).with_name(name).read_text())):
            if isinstance(call, ast.Call) and (function := ast.unparse(call.func)) in ("block", "section"):
                place, *words = map(ast.literal_eval, call.args)
                yield place, "".join(words) if function == "block" else None


class Blocks(unittest.TestCase):
    def test_each_block_is_typed_or_listed_with_a_reason(self):
        left = {(place, text) for page in manual.PAGES for place in manual.sections(page) for text in manual.blocks(place)}
        self.assertGreater(len(left), 50)
        for place, words in *typed(), *NOT_ON_HOSTS:
            texts = manual.blocks(place)
            left -= {(place, text) for text in (texts if words is None else [manual.only(texts, words, place)])}
        self.assertEqual(left, set(), "type these blocks in manual_test.py, or add them to NOT_ON_HOSTS")


if __name__ == "__main__":
    unittest.main()
