"""Today's Helm chart can upgrade what the chart of a release has installed."""

import unittest

import chart
import offered
from samples import HERE, InFolder


class Chart(InFolder):
    def expect_objects(self, **options):
        released = offered.load(HERE / "b30c5f9d/chart.txt")
        self.assertGreater(len(released), 5)
        self.assertEqual(offered.dropped(released, chart.objects("b30c5f9d", self.folder, **options)), {})

    def test_the_values_of_the_release_give_the_same_objects(self):
        self.expect_objects()

    def test_they_need_none_of_todays_defaults(self):
        self.expect_objects(reuse_values=True)


if __name__ == "__main__":
    unittest.main()
