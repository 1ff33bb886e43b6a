#!/usr/bin/env bash
exec python3 -B node/flags/typed_test.py "$@"
