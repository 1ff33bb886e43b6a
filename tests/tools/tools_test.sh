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
export XDG_CACHE_HOME="$PWD/my cache"
# This Bazel prints its version, or else its arguments, one on each line.
with_bazel() {
  cat >bin/bazel <<BAZEL
#!/bin/sh
if [ "\$1" = --version ]; then echo "bazel $1"; else printf '%s\n' "\$@"; fi
BAZEL
  chmod +x bin/bazel
  PATH=$PWD/bin:$PATH "$tools/bazel" --version 2>said || true
}
for version in 4.2.3 8.4.1 9.0.0; do
  [ "$(with_bazel $version)" = "bazel $version" ] || fail "Bazel $version in PATH is not used"
  [ ! -s said ] || fail "a complaint about Bazel $version: $(cat said)"
  [ "$(PATH=$PWD/bin:$PATH "$tools/bazel" build 'a b')" = $'build\na b' ] || fail "Bazel $version gets other arguments"
done
[ "$(with_bazel 6.5.0)" != "bazel 6.5.0" ] || fail "Bazel 6 is used"
[[ $(cat said) == "Tidemark needs Bazel 4, 7, 8 or 9, but $PWD/bin/bazel is version 6.5.0"* ]] || fail "about Bazel 6: $(cat said)"
for real in /bin/false "$PWD/missing"; do
  BAZEL_REAL=$real "$tools/bazel" --nosuch_option >/dev/null 2>said || true
  [[ $(cat said) == "Tidemark needs Bazel 4, 7, 8 or 9, but $real "* ]] || fail "BAZEL_REAL=$real is ignored: $(cat said)"
done

# The launcher of conda-forge is passed over.
mkdir -p conda/{bin,conda-meta}
with_bazel 9.0.0 >/dev/null
cp bin/bazel conda/bin/bazel-real
cp /bin/false conda/bin/bazel
[ "$(BAZEL_REAL=$PWD/conda/bin/bazel "$tools/bazel" info)" = "--output_user_root=$PWD/conda/share/bazel"$'\ninfo' ] ||
  fail "Bazel 9 from conda-forge is not used"

# Bazel 7 gets stand-ins for its modules, and the links that Bazel 4 has left are removed.
ln -s /cache/execroot/tidemark "bazel-${PWD##*/}"
with_bazel 7.7.1 >/dev/null
mapfile -t arguments < <(PATH=$PWD/bin:$PATH "$tools/bazel" build 'a b')
[ "${arguments[*]:1}" = 'build a b' ] || fail "Bazel 7 gets ${arguments[*]}"
module=$(sed -n "s/.*--override_module=rules_cc=\(.*\)'/\1/p" "${arguments[0]#--bazelrc=}")
[ -e "$module/cc/cc_library.bzl" ] || fail "there is no stand-in for rules_cc in $module"
[ ! -L "bazel-${PWD##*/}" ] || fail "the link of Bazel 4 is still there"

# A launcher such as Bazelisk starts tools/bazel, which may have started the launcher.
mkdir launcher
printf '#!/bin/sh\nBAZEL_REAL="%s" exec "%s" "$@"\n' "$PWD/bin/bazel" "$tools/bazel" >launcher/bazel
chmod +x launcher/bazel
for first in launcher/bazel "$tools/bazel"; do
  [ "$(PATH=$PWD/launcher:$PATH "$first" info)" = "${arguments[0]}"$'\ninfo' ] || fail "$first does not add its option once"
done
