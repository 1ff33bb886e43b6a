#!/usr/bin/env bash
PYTHONPATH=cluster:client_cli/testing exec python3 -B client_cli/distance_test.py "$@"
