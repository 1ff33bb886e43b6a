"""Runs the tests of several files in this folder, with one cluster for all: all.py FILE..."""

import sys
import unittest
from pathlib import Path

unittest.main(module=None, argv=[Path(word).stem if word.endswith(".py") else word for word in sys.argv])
