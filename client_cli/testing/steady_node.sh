#!/bin/sh
# A node for tests that need no election: the first leader stays, however slowly the machine runs.
exec node/node "$@" --election-timeout-ms 600000 700000 --request-timeout-ms 60000
