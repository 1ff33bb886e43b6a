#!/usr/bin/env bash
# Runs new_case_test.py with the compiler of the build.
exec python3 docs/tests/new_case_test.py "${CXX:-c++}"
