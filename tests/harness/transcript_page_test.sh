#!/usr/bin/env bash
# Runs the examples of docs/golden.md and docs/transcripts.md with the real node.
cat docs/golden.md docs/transcripts.md >"$TEST_TMPDIR/pages.md" || exit 1
exec python3 "$1" "$TEST_TMPDIR/pages.md" harness/harness node/node
