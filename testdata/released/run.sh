#!/usr/bin/env bash
# Runs the Python test that is given as the argument.
exec python3 -B "$@"
