# shellcheck shell=bash
# What tools/install and tools/package have in common. They set `root` to the top of the checkout, and `tool` to their name.
: "${root:?}" "${tool:?}"
# For python3, strip and objdump.
# shellcheck source=../tools/toolchain.sh
. "$root/tools/toolchain.sh"
use_toolchain
# shellcheck source=../tools/cross.sh
. "$root/tools/cross.sh"
export PYTHONDONTWRITEBYTECODE=1

fail() { echo "$tool: $*" >&2; exit 1; }
usage() { sed -n 's/^#   \(.*\)/\1/p' "$0" >&2; exit 2; }

# Sets `programs` to the value of --programs and `place` to the other argument. Each is empty if it is not given.
# Sets `machine` to the processor that the programs are for.
read_arguments() {
  programs='' place='' machine=''
  while [ $# -gt 0 ]; do
    case $1 in
      --programs) [ -n "${2:-}" ] || usage; programs=$2; shift ;;
      --programs=?*) programs=${1#*=} ;;
      --arch) machine=$(machine_named "${2:-}") || usage; shift ;;
      --arch=*) machine=$(machine_named "${1#*=}") || usage ;;
      '' | -*) usage ;;
      '~'*) fail "the shell has not expanded the ~ in $1: write the path in full" ;;
      *) [ -z "$place" ] || usage; place=$1 ;;
    esac
    shift
  done
  [ -z "$programs" ] || find_programs
  machine=${machine:-$(uname -m)}
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
}

# Sets `files` to the path of each program by its installed name, and `machine` to their processor.
find_programs() {
  local names name built file found
  declare -gA files
  for names in tidemark:client_cli tidemark-node:node tidemark-harness:harness; do
    name=${names%:*} built=${names#*:}
    for file in "$programs/$name" "$programs/$built/$built" "$programs/$built"; do [ ! -f "$file" ] || break; done
    [ -f "$file" ] || fail "$programs has no $name, $built or $built/$built: name the folder of tools/release, or bazel-bin"
    found=$(python3 "$root/packaging/programs.py" "$file")
    [ "$found" = "${machine:=$found}" ] || fail "$file is for $found, not for $machine"
    files[$name]=$file
  done
}

is_foreign() { [ "$machine" != "$(uname -m)" ]; }

# stage TREE [OPTION-OF-RELEASE...]: fills TREE with bin, lib and share.
stage() {
  local tree=$1 name
  umask 022
  if [ -z "$programs" ]; then
    programs=$work/release
    echo "$tool: building the programs, which takes 10 to 30 minutes on two cores" >&2
    "$root/tools/release" --arch "$machine" "${@:2}" "$programs" >/dev/null
    use_toolchain # it may be new
    find_programs
  fi
  if is_foreign; then
    [ "$machine" = aarch64 ] || fail "the programs are for $machine: package them on such a machine"
    [ -d "$arm64_root" ] || "$root/tools/setup" --arm64
    export QEMU_LD_PREFIX=$arm64_root STRIP=aarch64-linux-gnu-strip
  fi
  for name in "${!files[@]}"; do install -D --strip --strip-program="${STRIP:-strip}" "${files[$name]}" "$tree/bin/$name"; done
  python3 "$root/packaging/manuals.py" "$tree/bin" "$tree/share"
  install -D -m 644 -t "$tree/share/tidemark" "$root"/packaging/{tidemark.toml,replica.toml,backup.env,nginx.conf} \
    "$root/packaging/helm/tidemark/alerts.yml"
  install -D -m 644 "$root/packaging/tidemark.sysusers" "$tree/lib/sysusers.d/tidemark.conf"
  python3 "$root/packaging/pages.py" "$tree/share"
  python3 "$root/packaging/notices.py" "$tree/share/doc/tidemark/libraries"
}

# write_units TREE PREFIX: PREFIX is where the tree will be.
write_units() {
  local file unit name bin=${2//%/%%}/bin quote=''
  [[ $bin != *[[:space:]]* ]] || quote='"'
  mkdir -p "$1/lib/systemd/system"
  for file in "$root"/packaging/*.{service,timer}; do
    unit=$(<"$file")
    for name in tidemark tidemark-node; do unit=${unit//"=/usr/bin/$name "/"=$quote$bin/$name$quote "}; done
    printf '%s\n' "$unit" >"$1/lib/systemd/system/${file##*/}"
  done
}
