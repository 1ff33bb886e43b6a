"""Today's programs still have the routes, metrics and commands of the releases."""

import unittest

import offered
from samples import CLIENT, NODE, InFolder


class Offered(InFolder):
    def expect_all(self, listing, today):
        released = offered.load(offered.LISTS / listing)
        self.assertGreater(len(released), 25)
        self.assertEqual(offered.dropped(released, today), {})

    def test_routes(self):
        self.expect_all("routes.txt", offered.routes(NODE, self.folder))

    def test_routes_of_a_replica(self):
        self.expect_all("replica_routes.txt", offered.routes(NODE, self.folder, at_replica=True))

    def test_metrics(self):
        self.expect_all("metrics.txt", offered.metrics(NODE, self.folder))

    def test_metrics_of_a_replica(self):
        self.expect_all("replica_metrics.txt", offered.metrics(NODE, self.folder, at_replica=True))

    def test_commands_of_the_client(self):
        self.expect_all("commands.txt", offered.commands(NODE, CLIENT, self.folder))

    def test_errors_have_the_phrases_that_released_programs_search_for(self):
        released = offered.load(offered.LISTS / "phrases.txt")
        self.assertLessEqual({phrase.replace(" ", "_") for phrase in offered.PHRASES}, set().union(*released.values()))
        self.assertEqual(offered.dropped(released, offered.phrases(NODE, self.folder)), {})

    def test_a_release_only_adds_to_a_list(self):
        listing = self.folder / "list.txt"
        listing.write_text("gone -> a\nchanged -> a b\nasked ->\n")
        offered.add({"new": ["a"], "asked": ["0"], "changed": ["c", "a"]}, listing)
        self.assertEqual(listing.read_text(), "gone -> a\nchanged -> a b c\nasked -> 0\nnew -> a\n")

    def test_a_missing_name_or_fact_would_be_noticed(self):
        self.assertEqual(offered.dropped({"kept": ["a"], "changed": ["a", "b"], "gone": ["a"]},
                                         {"kept": ["a", "b"], "changed": ["a"], "new": ["a"]}),
                         {"changed": ["b"], "gone": ["a"]})


if __name__ == "__main__":
    unittest.main()
