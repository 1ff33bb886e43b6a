#!/bin/sh
# The entry point of the image tidemark-tools. It runs a command as the owner of the current folder, so that new files
# belong to the user who has mounted that folder. No fixed `--user` can do that: with rootless Docker, the user is root
# in the container, and any other id is a stranger to the host.
set -eu

owner=$(stat -c %u .) group=$(stat -c %g .)
if [ "$(id -u)" != 0 ] || [ "$owner" = 0 ]; then exec "$@"; fi
# As Docker does for `--user`. Otherwise the command could not open /dev/stdout.
chown -f "$owner" /proc/$$/fd/0 /proc/$$/fd/1 /proc/$$/fd/2 || true
exec setpriv --reuid="$owner" --regid="$group" --clear-groups -- "$@"
