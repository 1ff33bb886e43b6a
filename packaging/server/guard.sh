#!/bin/sh
# Cleans up after a test process, however that process ends. It holds the other end of stdin, which the kernel closes
# even after SIGKILL. To clean up earlier, it writes a line.
#
#   guard.sh run COMMAND...    runs COMMAND with its output on stderr, kills it when stdin ends, and has its exit status
#   guard.sh remove DIR        removes DIR when stdin ends
#
# The stdout of each `run` is the stdin of `remove`. So DIR is removed only when no command can write to it any more.
# Bun cannot connect them, so there a first attempt may fail.

# A signal for all of a test's processes must not end the guard before it has cleaned up.
trap '' HUP INT TERM

case $1 in
  run)
    shift
    exec 3<&0
    "$@" >&2 3<&- &
    command=$!
    { read -r _ <&3; kill -9 "$command"; } &
    reader=$!
    exec 2>/dev/null # the shell would report the kills
    wait "$command"
    status=$?
    kill -9 "$reader"
    wait
    exit "$status"
    ;;
  remove)
    read -r _
    command -p rm -rf -- "$2" || { command -p sleep 1 && command -p rm -rf -- "$2"; }
    ;;
esac
