#!/usr/bin/env bash
exec python3 -B client_cli/first_session_test.py "$@"
