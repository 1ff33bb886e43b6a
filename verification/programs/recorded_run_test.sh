#!/usr/bin/env bash
# Records runs, and makes transcripts of them.
exec python3 verification/programs/recorded_run_test.py harness/harness node/node
