"""Mirrors at a node that is far from the leader, or from the application."""

import re
import unittest
from unittest import mock

from loopback import wait_for
from support import HOUR, Case
from tidemark._poll_timing import PollTiming


class Distance(Case):
    def mirror_at_node_that_proves(self, seconds):
        def meddle(request):
            if re.search("max_wait_ms=[1-9]", request.path):
                ended.wait()
            status, headers, body = request.forward()
            is_too_short = int(re.search(r"max_staleness_ms=(\d+)", request.path)[1]) < seconds * 1000
            return status, headers, re.sub(b'"complete": ?true', b'"complete": false', body) if is_too_short else body

        self.far, ended = self.proxy(), self.gate()
        self.far.meddle = meddle
        return self.client(self.far.endpoint).mirror(self.prefix, max_staleness=HOUR, assume_new=True)

    def test_a_distant_node_gets_more_of_the_bound_which_counts_for_the_copys_age(self):
        clock = self.enterContext(mock.patch("tidemark._mirror._now", return_value=(0, 0)))
        mirror = self.mirror_at_node_that_proves(0.7 * HOUR)
        self.assertTrue(mirror.wait(100))
        mirror.get(self.key)
        clock.return_value = 0.26 * HOUR, 0
        mirror.get(self.key)
        self.assertEqual((mirror.hits, mirror.misses), (1, 1))

    def test_a_mirror_that_cannot_keep_its_bound_warns_once(self):
        with self.assertLogs("tidemark") as logs:
            self.mirror_at_node_that_proves(HOUR)
            wait_for(lambda: len(self.far.seen) > 20)
        self.assertEqual(sum("raise its max_staleness" in line for line in logs.output), 1)

    def test_polls_get_shorter_on_a_slow_link_and_longer_when_the_node_no_longer_needs_its_share(self):
        pace = PollTiming(1)
        for now, reply, expected in [(0, (False, 0), (0.5, 166)), (9, (True, 0), (0.5, 166)),
                                     (11, (True, 0), (0.25, 250)), (11, (True, 0.28), (0.25, 57))]:
            with mock.patch("tidemark._poll_timing.time", monotonic=mock.Mock(return_value=now)):
                pace.on_poll_finished(*reply)
            self.assertEqual((pace.node_max_staleness, int(pace.long_poll_seconds * 1000)), expected)


if __name__ == "__main__":
    unittest.main()
