#!/usr/bin/env python3
"""How the rounds of two sides become the cells of a table."""
import sys
import unittest

sys.dont_write_bytecode = True
sys.path[:0] = ["bench/compare", "cluster"]
from measure import median_round, ratio, versus


class Cells(unittest.TestCase):
    def test_the_figures_beside_a_ratio_have_that_ratio(self):
        for above, below, expected in [([55, 48, 70], [48, 60, 59], "55 vs 48: **1.15** (0.80 to 1.19)"),
                                       ([30, 20], [10, 10], "20 vs 10: **2.00** (2.00 to 3.00)")]:
            sides = [[{"rate": rate} for rate in side] for side in (above, below)]
            self.assertEqual(f"{versus(median_round(sides))}: {ratio(*sides)}", expected)


if __name__ == "__main__":
    unittest.main()
