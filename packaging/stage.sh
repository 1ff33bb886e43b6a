# shellcheck shell=bash
# What tools/install and tools/package have in common. They set `root` to the top of the checkout, and `tool` to their name.
: "${root:?}" "${tool:?}"
# For python3, strip and objdump.
# shellcheck source=../tools/toolchain.sh
. "$root/tools/toolchain.sh"
use_toolchain

fail() { echo "$tool: $*" >&2; exit 1; }
usage() { sed -n 's/^#   \(.*\)/\1/p' "$0" >&2; exit 2; }

# Sets `programs` to the value of --programs and `place` to the other argument. Each is empty if it is not given.
read_arguments() {
  programs='' place=''
  while [ $# -gt 0 ]; do
    case $1 in
      --programs) [ -n "${2:-}" ] || usage; programs=$2; shift ;;
      --programs=?*) programs=${1#*=} ;;
      '' | -*) usage ;;
      '~'*) fail "the shell has not expanded the ~ in $1: write the path in full" ;;
      *) [ -z "$place" ] || usage; place=$1 ;;
    esac
    shift
  done
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
}

# copy_program INSTALLED-NAME BAZEL-NAME FOLDER
copy_program() {
  local file
  for file in "$programs/$1" "$programs/$2/$2" "$programs/$2"; do
    [ -f "$file" ] || continue
    install -D --strip "$file" "$3/$1"
    return
  done
  fail "$programs has no $1, $2 or $2/$2: name the folder of tools/release, or bazel-bin"
}

# stage TREE: fills TREE with bin, lib and share.
stage() {
  local tree=$1 library
  umask 022
  if [ -z "$programs" ]; then
    programs=$work/release
    echo "$tool: building the programs, which takes ten minutes or more" >&2
    "$root/tools/release" "$programs" >/dev/null
    use_toolchain # it may be new
  fi
  copy_program tidemark client_cli "$tree/bin"
  copy_program tidemark-node node "$tree/bin"
  copy_program tidemark-harness harness "$tree/bin"
  python3 "$root/packaging/manuals.py" "$tree/bin" "$tree/share"
  install -D -m 644 -t "$tree/share/tidemark" "$root"/packaging/{tidemark.toml,replica.toml,alerts.yml,nginx.conf}
  install -D -m 644 "$root/packaging/tidemark.sysusers" "$tree/lib/sysusers.d/tidemark.conf"
  python3 "$root/packaging/pages.py" "$tree/share"
  # The programs contain these libraries, whose licences ask that their notices go along.
  for library in /usr/share/doc/{lib{absl,boost1.*,cli11,jemalloc,tomlplusplus,xxhash,zstd},nlohmann-json3}-dev; do
    [ ! -f "$library/copyright" ] ||
      install -D -m 644 "$library/copyright" "$tree/share/doc/tidemark/libraries/$(basename "$library" -dev).txt"
  done
}

# write_units TREE PREFIX: PREFIX is where the tree will be.
write_units() {
  local name unit program=${2//%/%%}/bin/tidemark-node
  [[ $program != *[[:space:]]* ]] || program=\"$program\"
  mkdir -p "$1/lib/systemd/system"
  for name in tidemark.service tidemark-replica.service; do
    unit=$(<"$root/packaging/$name")
    printf '%s\n' "${unit//\/usr\/bin\/tidemark-node/"$program"}" >"$1/lib/systemd/system/$name"
  done
}
