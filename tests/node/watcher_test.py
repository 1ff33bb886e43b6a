"""What a watcher on the line protocol hears from a node or replica that cannot know of new changes."""

import unittest

import loopback
from loopback import wait_for
from rig.nodes import decided


class Watcher(unittest.TestCase):
    def test_without_a_bound_it_is_told_that_a_cut_off_server_is_stale(self):
        stack = self.enterContext(loopback.Stack())
        *others, node = loopback.start_cluster(stack, 3, "--in-memory", "--request-timeout-ms=1000", http=False)
        replica = loopback.Node(stack, "r1")
        replica.start_replica([node.client], "--request-timeout-ms=1000")
        since = decided(node, type="write", key="login/ann", value=1, session={})["session"]
        watch = {"type": "changes", "prefix": "login/", "since": since, "max_wait_ms": 100}
        for server in node, replica:
            reply = decided(server, **watch)
            self.assertEqual((reply["complete"], reply["max_staleness_ms"]), (True, 5000))
        for other in others:
            other.kill()
        for server in node, replica:
            wait_for(lambda s=server: s.ask(**watch).get("reason") == "stale", f"{server.name} to refuse the watch")
            self.assertEqual(server.ask(**watch, max_staleness_ms=3_600_000)["type"], "changes_ok")


if __name__ == "__main__":
    unittest.main()
