"""Runs the tests that need only the standard library, with one cluster for all."""

import unittest

unittest.main(module=None, argv=[
    "all", "addresses_test", "atomic_test", "client_test", "connections_test", "distance_test", "doubt_test",
    "environment_test", "faults_test", "lock_test", "middleware_test", "mirror_test", "outage_test", "proxies_test",
    "route_test", "sessions_test", "streams_test", "threads_test", "wrappers_test"])
