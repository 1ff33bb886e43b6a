#!/usr/bin/env bash
# Runs commands_test.py on the pages that are given as arguments.
exec python3 docs/tests/commands_test.py "$@"
