#!/usr/bin/env bash
# Runs a test that imports nodes.py.
PYTHONPATH=node/net/http/testing exec python3 -B "$@"
