#!/usr/bin/env bash
PYTHONPATH=cluster exec python3 -B client_cli/files_test.py "$@"
