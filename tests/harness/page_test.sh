#!/usr/bin/env bash
# Runs page_test.py where a browser can be driven. To install what it needs on Debian:
#   apt-get install chromium chromium-driver python3-selenium
set -uo pipefail

skip() { echo "SKIPPED: $*"; exit 0; }
command -v chromium >/dev/null || skip 'there is no chromium here'
command -v chromedriver >/dev/null || skip 'there is no chromedriver here (chromium-driver)'
# Debian installs selenium for its own python3, which may not be the first one.
/usr/bin/python3 -c 'import selenium' 2>/dev/null || skip 'python3 has no selenium here (python3-selenium)'
export HOME=$TEST_TMPDIR
exec /usr/bin/python3 "$@"
