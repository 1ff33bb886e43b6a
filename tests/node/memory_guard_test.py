"""The leader admits only as much data as each member can load from a snapshot."""
import unittest

import loopback
from rig.nodes import Node, decided


class Capacity(unittest.TestCase):
    def capacity_with_learner(self, *, in_memory=False, guard="256MiB"):
        with loopback.Stack() as stack:
            leader, learner = nodes = [Node(stack, name) for name in ("n1", "n2")]
            flags = "--cluster", loopback.members(nodes), "--bootstrap", "--learners=n2"
            on_disk = f"--data-dir={stack.dir}"
            leader.start(*flags, on_disk, "--memory-guard=256MiB")
            learner.start(*flags, "--in-memory" if in_memory else on_disk, f"--memory-guard={guard}")
            decided(learner, type="write", key="x", value=1)
            return leader.metrics()["data_capacity_bytes"]

    def test_one_member_that_cannot_load_in_place_makes_the_leader_keep_room_for_two_copies(self):
        for_one_copy = self.capacity_with_learner()
        self.assertLess(self.capacity_with_learner(in_memory=True), 0.7 * for_one_copy)
        self.assertLess(self.capacity_with_learner(guard="off"), 0.7 * for_one_copy)


if __name__ == "__main__":
    unittest.main()
