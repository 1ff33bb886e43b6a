#!/usr/bin/env bash
# Where tools/setup takes its packages from. The package managers are stand-ins that write down how they were called.
set -euo pipefail

tools=$PWD/tools
cd "$TEST_TMPDIR"
fail() { echo "$machine: $*" >&2; tail machine/{calls,said} >&2; exit 1; }

# stand_in NAME: its text is on stdin.
stand_in() {
  { echo '#!/bin/sh'; cat; } >"machine/bin/$1"
  chmod +x "machine/bin/$1"
}

# add_apt VERSION-OF-GCC
add_apt() {
  stand_in apt-cache <<'CACHE'
[ "$1" != policy ] || [ ! -e "$HOME/lists" ] || echo "  Candidate: 4:$(cat "$HOME/apt-gcc")-3"
CACHE
  echo "$1" >machine/apt-gcc
  stand_in dpkg-query </dev/null
  stand_in ../apt-g++ <<<"echo ${1%%.*}"
  stand_in apt-get <<'APT'
echo "apt-get $*" >>"$HOME/calls"
[ ! -e "$HOME/broken-apt" ] || exit 100
touch "$HOME/lists"
case "$* " in *' g++ '*) [ -e "$HOME/bin/g++" ] || ln -s ../apt-g++ "$HOME/bin/g++" ;; esac
case $* in *bazel-bootstrap*) printf '#!/bin/sh\necho bazel 4.2.3\n' >"$HOME/bin/bazel" && chmod +x "$HOME/bin/bazel" ;; esac
APT
}

# Its arguments are: create --yes --quiet --override-channels -c conda-forge -p FOLDER PACKAGE...
add_conda() {
  stand_in "$1" <<'CONDA'
echo "${0##*/} $*" >>"$HOME/calls"
mkdir -p "$8/bin"
[ ! -e "$HOME/offline" ] || { echo 'no network'; exit 1; }
case $9 in bazel=*)
  printf '#!/bin/sh\nif [ "$1" = --version ]; then echo bazel 7.7.1; else cat "${1#*=}"; fi\n' >"$8/bin/bazel"
  chmod +x "$8/bin/bazel"
esac
CONDA
}

# new_machine USER-ID PROGRAM...: a machine on which nothing of the build is installed.
new_machine() {
  machine=$*
  rm -rf machine
  mkdir -p machine/bin
  touch machine/{calls,said}
  for program in bash cat chmod cksum comm cut dirname env grep head ln mkdir mktemp mv readlink rm sed sort tail touch uname; do
    ln -s "$(command -v $program)" machine/bin
  done
  stand_in id <<<"echo $1"
  for program in "${@:2}"; do
    case $program in
      apt) add_apt 16.1.0 ;;
      old-apt) add_apt 14.2.0 ;;
      gcc-*) stand_in g++ <<<"echo ${program#gcc-}" ;;
      broken-apt) add_apt 16.1.0 && touch machine/broken-apt ;;
      sudo) stand_in sudo <<<"echo sudo >>\"\$HOME/calls\"; exec \"\$@\"" ;;
      bazel-*) stand_in bazel <<<"echo bazel ${program#bazel-}" ;;
      *) add_conda "$program" ;;
    esac
  done
}
run() {
  env -i HOME="$PWD/machine" TMPDIR="$PWD" PATH="$PWD/machine/bin" BAZEL_REAL="${chosen_bazel:-}" "$tools/$1" "${@:2}" 2>machine/said
}

# takes CALLERS USER-ID PROGRAM...
takes() {
  new_machine "${@:2}"
  run setup || fail 'tools/setup has failed'
  [ "$(cut -d' ' -f1 machine/calls | uniq | paste -sd' ')" = "$1" ] || fail "expected calls of: $1"
}
takes apt-get 0 apt micromamba
takes 'sudo apt-get sudo apt-get' 1000 apt sudo
takes 'apt-get micromamba' 0 broken-apt micromamba
takes mamba 0 mamba
takes conda 1000 apt conda

# The compiler comes from PATH, or else from apt, or else from conda-forge. The libraries stay those of apt.
takes apt-get 0 old-apt gcc-16.2.0 micromamba
takes apt-get 0 old-apt gcc-17
for in_path in '' gcc-15.2.0; do
  takes 'apt-get micromamba' 0 old-apt micromamba $in_path
  [[ $(grep micromamba machine/calls) =~ \ gxx_impl_[^\ ]*=16[0-9.]*$ ]] || fail 'expected only GCC 16 from conda-forge'
  stand_in bazel <<'BAZEL'
if [ "$1" = --version ]; then echo bazel 4.2.3; else cat "${1#*=}"; fi
BAZEL
  [[ $(run bazel build) =~ CC=([^\']*) && $(<"${BASH_REMATCH[1]}") == *' --sysroot=/ '* ]] || fail 'the compiler is not used'

  new_machine 0 old-apt $in_path
  run setup && fail 'it accepts an older compiler'
  [[ $(<machine/said) == *'needs GCC 16'*'install micromamba'* ]] || fail 'it does not name the way on'
  ! grep -q install machine/calls || fail 'it installs something before it refuses'
done

takes apt-get 0 apt bazel-8.4.1
! grep -q bazel machine/calls || fail 'a second Bazel is installed'
takes micromamba 1000 micromamba bazel-9.0.0
! grep -q bazel= machine/calls || fail 'a second Bazel is installed'

takes micromamba 1000 apt sudo micromamba
unpinned=$(cut -d' ' -f10- machine/calls | tr ' ' '\n' | grep -v '=[0-9]') && fail "no version: $unpinned"
[[ $(run bazel build) == *"CC=$PWD/machine/.cache/tidemark/"*/gcc* ]] || fail 'the compiler is not used'
: >machine/calls
run setup
[[ ! -s machine/calls && ! -s machine/said ]] || fail 'the second call does something'
rm machine/bin/sudo
run setup --clients && fail 'it claims to have installed Django'

new_machine 0 apt micromamba bazel-7.7.1
run setup --conda || fail 'tools/setup --conda has failed'
[[ $(run bazel build) == *"CC=$PWD/machine/.cache/tidemark/"*/gcc* ]] || fail 'the Bazel in PATH is used after --conda'
[ "$(chosen_bazel=$PWD/machine/bin/bazel run bazel build)" = 'bazel 7.7.1' ] || fail 'BAZEL_REAL is ignored after --conda'

new_machine 0 broken-apt
run setup && fail 'it claims to have succeeded'
[[ $(tail -n 1 machine/said) == *'install micromamba'* ]] || fail 'it does not name the way on'
! grep -q 'apt-get install' machine/said || fail 'it advises the command that has failed'

# Node.js comes from conda-forge only if the system's is too old.
for version in v24.21.0:1 v26.0.0:0; do
  new_machine 0 apt micromamba
  stand_in node <<<"echo ${version%:*}"
  stand_in npm </dev/null
  run setup --clients || fail 'tools/setup has failed'
  [ "$(grep -c nodejs=26 machine/calls)" = "${version#*:}" ] || fail "Node.js is ${version%:*}"
done

for programs in '' apt; do
  new_machine 1000 $programs
  run setup && fail 'it claims to have succeeded'
  [[ $(wc -l <machine/said) = 1 && $(<machine/said) == *'install micromamba, mamba or conda'* ]] || fail 'expected one sentence'
done

for found in libstdc++.a /usr/lib/libstdc++.a; do
  new_machine 1000
  stand_in g++ <<<"echo $found"
  run setup && fail 'it claims to have succeeded'
  [ "$(grep -cF libstdc++.a machine/said)" = "$(grep -cv / <<<$found)" ] || fail "g++ finds $found"
done

new_machine 0 apt
OSTYPE=darwin24 HOME=$PWD/machine PATH=$PWD/machine/bin "$tools/setup" 2>machine/said && fail 'it goes on without Linux'
[[ ! -s machine/calls && $(<machine/said) == *'container image'* ]] || fail 'it does not point to the image'

new_machine 1000 micromamba
touch machine/offline
run setup && fail 'it claims to have succeeded'
grep -q 'no network' machine/said || fail 'the reason is not shown'
rm machine/offline
run setup || fail 'the second attempt has failed'
[ "$(grep -c gxx= machine/calls)" = 2 ] || fail 'a half-installed environment is used'
