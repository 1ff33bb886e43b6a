#!/usr/bin/env bash
exec python3 -B client_cli/prompt_test.py "$@"
