"""Checks for each language that many clients return to fast reads after a disturbance of the nodes.

crowd.py describes the simulation. $SEEDS sets the number of seeds.
"""

import json
import os
import subprocess
import unittest

from router_world import commands_by_language

SEEDS = int(os.environ.get("SEEDS", "10"))


class Crowd(unittest.TestCase):
    def test_many_clients_return_to_fast_successful_reads_after_a_disturbance(self):
        for language, words in commands_by_language("crowd").items():
            with self.subTest(language):
                results = list(map(json.loads, subprocess.check_output([*words, "1", str(SEEDS)]).splitlines()))
                self.assertEqual(len(results), SEEDS)
                self.assertEqual([one for one in results if one["p90"] >= 250 or one["failed"] or one["strayed"]], [])


if __name__ == "__main__":
    unittest.main()
