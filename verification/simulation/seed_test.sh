#!/usr/bin/env bash
# Simulates one seed with scans, changes and expiry.
set -euo pipefail

harness=$PWD/harness/harness
cd "$TEST_TMPDIR"
exec "$harness" simulate --seed="$1" --sim-seconds=10 --futures=0 --workload=store
