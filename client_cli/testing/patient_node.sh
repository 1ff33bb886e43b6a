#!/bin/sh
# A node for tests that need an election. A busy machine rarely causes a second one. Tests that name log indexes or
# the leader use steady_node.sh or virtual time.
exec node/node "$@" --election-timeout-ms 2500 3500
