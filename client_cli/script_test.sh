#!/usr/bin/env bash
exec python3 -B client_cli/script_test.py "$@"
