#!/usr/bin/env python3
"""How the rounds of two sides become the cells of a table."""
import sys
import unittest

sys.dont_write_bytecode = True
sys.path[:0] = ["bench/compare", "cluster"]
from measure import exact, median_round, ratio, short, versus


class Cells(unittest.TestCase):
    def test_the_figures_beside_a_ratio_have_that_ratio(self):
        for above, below, expected in [([55, 48, 70], [48, 60, 59], "55 vs 48: **1.1** (0.80 to 1.2)"),
                                       ([30, 20], [10, 10], "20 vs 10: **2.0** (2.0 to 3.0)"),
                                       ([30], [10], "30 vs 10: **3.0**")]:
            sides = [[{"rate": rate} for rate in side] for side in (above, below)]
            self.assertEqual(f"{versus(median_round(sides))}: {ratio(*sides)}", expected)

    def test_a_measurement_has_two_significant_digits(self) -> None:
        self.assertEqual([short(number) for number in (3_170_000, 99.6, 42.1, 9.96, 6.03, 0.0998, 1.23e-5, 0, -1.37)],
                         ["3,200,000", "100", "42", "10", "6.0", "0.10", "0.000012", "0", "-1.4"])

    def test_a_count_keeps_its_digits(self) -> None:
        self.assertEqual([exact(count) for count in (0, 2.0, 1.02, 1000, 90_377)],
                         ["0", "2", "1.02", "1,000", "90,377"])


if __name__ == "__main__":
    unittest.main()
