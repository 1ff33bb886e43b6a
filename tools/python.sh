#!/usr/bin/env bash
# Starts the tests of python_test.bzl.
exec python3 -B "$@"
