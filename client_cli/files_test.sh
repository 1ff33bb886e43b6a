#!/usr/bin/env bash
exec python3 -B client_cli/files_test.py "$@"
