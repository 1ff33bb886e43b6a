#!/usr/bin/env bash
PYTHONPATH=cluster:client_cli/testing:clients/python exec python3 -B client_cli/lock_test.py "$@"
