#!/usr/bin/env bash
# The scripts in tools/ remove, replace and stop only what they have made themselves, and they find
# a Bazel that can build the project.
set -euo pipefail

tools=$PWD/tools
cd "$TEST_TMPDIR"
export XDG_STATE_HOME=$PWD/state
demo=$XDG_STATE_HOME/tidemark-demo
fail() { echo "$*" >&2; exit 1; }

mkdir -p "$demo/data"
"$tools/demo" stop && fail "demo stop took a folder of the user's for its own"
[ -d "$demo/data" ] || fail "demo stop removed a folder of the user's"

# After a reboot, another process may have the id of a node.
mkfifo held
exec 5<>held
cat <held >echoed 5>&- &
other=$!
echo $other >"$demo/n1.pid"
touch "$demo/made-by-tools-demo"
"$tools/demo" stop
exec 5>&-
wait $other || fail "demo stop ended another process"
[ ! -e "$demo" ] || fail "demo stop left its own files"
"$tools/demo" stop

"$tools/certs" certs n1
cp -r certs before
for name in peer-ca client-ca admin n1-client ../n1 ''; do
  "$tools/certs" certs n2 "$name=db1" && fail "certs accepted a node named \"$name\""
done
diff -r before certs

mkdir bin
with_bazel() {
  printf '#!/bin/sh\necho "bazel %s"\n' "$1" >bin/bazel
  chmod +x bin/bazel
  PATH=$PWD/bin:$PATH "$tools/which_bazel" 2>said || true
}
[ "$(with_bazel 4.2.3)" = "$PWD/bin/bazel" ] || fail "Bazel 4 in PATH is not used"
[ ! -s said ] || fail "a complaint about Bazel 4: $(cat said)"
[ "$(with_bazel 8.4.1)" != "$PWD/bin/bazel" ] || fail "Bazel 8 is used"
[[ $(cat said) == "Tidemark needs Bazel 4, but $PWD/bin/bazel is version 8.4.1"* ]] || fail "about Bazel 8: $(cat said)"
