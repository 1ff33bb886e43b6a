#!/usr/bin/env bash
# Tests examples/python_kv as a repository of its own, with a Bazel of its own. It gets the harness
# as a program, because compiling it takes minutes.
set -euo pipefail

sources=$(dirname "$(readlink -f "$0")")/../..
export HOME=$TEST_TMPDIR
cp -r "$sources/examples/python_kv" "$TEST_TMPDIR/example"
cp -L harness/harness "$TEST_TMPDIR/example"
cd "$TEST_TMPDIR/example"
rm -f bazel-*
sed -i "s|path = \"../..\"|path = \"$(realpath "$sources")\"|" WORKSPACE
sed -i 's|    node = "kv.py",|    harness = "harness",\n&|' BUILD
# Bazel's sandbox does not work inside another one.
printf '%s\n' 'build --spawn_strategy=local' 'test --test_output=errors' >>.bazelrc

bazel() { command bazel --output_user_root="$TEST_TMPDIR/bazel" "$@"; }
trap 'bazel shutdown' EXIT

bazel test //...

# A wrong transcript fails, and the report says how to correct it.
sed -i '$s/"value": "new"/"value": "old"/' one_node.jsonl
if bazel test //:one_node >told 2>&1; then
  echo 'a wrong transcript passes'
  exit 1
fi
grep -F 'accept it with: bazel run //:one_node -- --update' told || { cat told; exit 1; }
bazel run //:one_node -- --update
bazel test //:one_node
