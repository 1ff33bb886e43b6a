#!/usr/bin/env python3
"""The computed reads with 5 % writes, for costs whose result is easy to work out."""
import sys
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, "bench/compare")
import capacity


def point(rate, **cores):
    return dict.fromkeys(capacity.ROLES, 0) | {"rate": rate} | cores


class Capacity(unittest.TestCase):
    def expect(self, points, replicas, writes, busiest):
        found = capacity.with_writes(points, 38_000, replicas)
        self.assertAlmostEqual(found.reads / (19 * writes), 1, delta=0.002)
        self.assertEqual(found.busiest, busiest)

    def test_the_cost_is_taken_at_the_rate_of_the_result(self):
        self.expect([point(9000, leader=1.5), point(1000, leader=0.5)], 50, 5000, "the leader")

    def test_no_further_batching_is_assumed_beyond_the_measured_rates(self):
        for replicas in 10, 50:
            self.expect([point(1000, leader=0.4), point(4000, leader=0.5)], replicas, 8000, "the leader")

    def test_a_replica_pays_for_its_reads_its_copy_and_its_subscribers(self):
        points = [point(1000, replica=0.5, subscriber=0.3625)]
        self.expect(points, 1, 1000, "a replica")
        self.expect(points, 10, 500, "a replica")


if __name__ == "__main__":
    unittest.main()
