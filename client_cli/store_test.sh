#!/usr/bin/env bash
exec python3 -B client_cli/store_test.py "$@"
