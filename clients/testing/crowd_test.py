"""A crowd of each language's clients settles after a disturbance. crowd.py has the model. $SEEDS: number of seeds."""

import json
import os
import subprocess
import unittest

from router_world import programs

SEEDS = int(os.environ.get("SEEDS", "10"))


class Crowd(unittest.TestCase):
    def test_nine_of_ten_reads_are_fast_and_none_fails_and_a_plain_list_is_at_its_first_endpoint(self):
        for language, words in programs("crowd").items():
            with self.subTest(language):
                results = list(map(json.loads, subprocess.check_output([*words, "1", str(SEEDS)]).splitlines()))
                self.assertEqual(len(results), SEEDS)
                self.assertEqual([one for one in results if one["p90"] >= 250 or one["failed"] or one["strayed"]], [])


if __name__ == "__main__":
    unittest.main()
