"""Only tools/release runs the training, so a mistake in the training would otherwise show at the next release."""

import unittest

from session_work import WEIGHTS, serve_sessions


class SessionWork(unittest.TestCase):
    def test_the_nodes_serve_each_kind_of_request_with_and_without_tls(self):
        for has_tls in False, True:
            self.assertCountEqual(+serve_sessions(100, has_tls), WEIGHTS)


if __name__ == "__main__":
    unittest.main()
