"""Today's programs still have the routes, metrics and commands of release 1d17fce3."""

import unittest

import offered
from samples import CLIENT, HERE, NODE, InFolder


class Offered(InFolder):
    def expect_all(self, listing, today):
        released = offered.load(HERE / "1d17fce3" / listing)
        self.assertGreater(len(released), 30)
        self.assertEqual(offered.dropped(released, today), {})

    def test_routes(self):
        self.expect_all("routes.txt", offered.routes(NODE, self.folder))

    def test_metrics(self):
        self.expect_all("metrics.txt", offered.metrics(NODE, self.folder))

    def test_commands_of_the_client(self):
        self.expect_all("commands.txt", offered.commands(NODE, CLIENT, self.folder))

    def test_a_missing_name_or_fact_would_be_noticed(self):
        self.assertEqual(offered.dropped({"kept": ["a"], "changed": ["a", "b"], "gone": ["a"]},
                                         {"kept": ["a", "b"], "changed": ["a"], "new": ["a"]}),
                         {"changed": ["b"], "gone": ["a"]})


if __name__ == "__main__":
    unittest.main()
