#!/usr/bin/env bash
# Runs a test that imports nodes.py.
PYTHONPATH=cluster:node/net/http/testing exec python3 -B "$@"
