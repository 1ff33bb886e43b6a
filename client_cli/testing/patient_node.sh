#!/bin/sh
# A node for tests that name log indexes or the leader. With the default timeouts, half a second in which a busy
# machine does not run the test causes an election.
exec node/node "$@" --election-timeout-ms 2500 3500
