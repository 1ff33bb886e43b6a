#!/bin/sh
# A hundred thousand steps of two seeds without a crash; a million must also reach all that main.cc
# names. In the second one the node writes entries below a snapshot that has just been installed.
"$1" --seed=1 --steps=100000 && exec "$1" --seed=4 --steps=100000
