"""Today's programs still have the routes, metrics and commands of the releases."""

import unittest

import offered
from samples import CLIENT, HERE, NODE, InFolder


class Offered(InFolder):
    def expect_all(self, listing, today):
        files = list(HERE.glob(f"*/{listing}"))
        self.assertTrue(files)
        for file in files:
            released = offered.load(file)
            self.assertGreater(len(released), 25)
            self.assertEqual(offered.dropped(released, today), {}, file)

    def test_routes(self):
        self.expect_all("routes.txt", offered.routes(NODE, self.folder, offered.REQUESTS_OF_0_5))

    def test_routes_of_a_replica(self):
        self.expect_all("replica_routes.txt", offered.routes(NODE, self.folder, offered.REQUESTS_OF_0_5, at_replica=True))

    def test_metrics(self):
        self.expect_all("metrics.txt", offered.metrics(NODE, self.folder))

    def test_metrics_of_a_replica(self):
        self.expect_all("replica_metrics.txt", offered.metrics(NODE, self.folder, at_replica=True))

    def test_commands_of_the_client(self):
        self.expect_all("commands.txt", offered.commands(NODE, CLIENT, self.folder, offered.COMMANDS_OF_0_9))

    def test_errors_have_the_phrases_that_released_programs_search_for(self):
        released = offered.load(HERE / "fbbc2ba5/phrases.txt")
        self.assertLessEqual({phrase.replace(" ", "_") for phrase in offered.PHRASES}, set().union(*released.values()))
        today = offered.phrases(NODE, self.folder)
        for file in HERE.glob("*/phrases.txt"):
            self.assertEqual(offered.dropped(offered.load(file), today), {}, file)

    def test_a_missing_name_or_fact_would_be_noticed(self):
        self.assertEqual(offered.dropped({"kept": ["a"], "changed": ["a", "b"], "gone": ["a"]},
                                         {"kept": ["a", "b"], "changed": ["a"], "new": ["a"]}),
                         {"changed": ["b"], "gone": ["a"]})


if __name__ == "__main__":
    unittest.main()
