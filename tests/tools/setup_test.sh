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

add_apt() {
  stand_in apt-cache </dev/null
  stand_in dpkg-query </dev/null
  stand_in apt-get <<'APT'
echo "apt-get $*" >>"$HOME/calls"
[ ! -e "$HOME/broken-apt" ] || exit 100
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
  for program in bash cat chmod cksum comm cut dirname env grep head mkdir mktemp mv readlink rm sed sort tail touch uname; do
    ln -s "$(command -v $program)" machine/bin
  done
  stand_in id <<<"echo $1"
  for program in "${@:2}"; do
    case $program in
      apt) add_apt ;;
      broken-apt) add_apt && touch machine/broken-apt ;;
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
takes 'sudo apt-get' 1000 apt sudo
takes 'apt-get micromamba' 0 broken-apt micromamba
takes mamba 0 mamba
takes conda 1000 apt conda

takes apt-get 0 apt bazel-8.4.1
! grep -q bazel machine/calls || fail 'a second Bazel is installed'
takes micromamba 1000 micromamba bazel-9.0.0
! grep -q bazel= machine/calls || fail 'a second Bazel is installed'

takes micromamba 1000 apt sudo micromamba
unpinned=$(cut -d' ' -f10- machine/calls | tr ' ' '\n' | grep -v '=[0-9]') && fail "no version: $unpinned"
[ "$(run which_bazel)" = "$tools/bazel" ] || fail 'the tools do not use tools/bazel'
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

# Node.js comes from conda-forge only if the system's is too old for the frameworks.
for too_old in true false; do
  new_machine 0 apt micromamba
  stand_in node <<<$too_old
  stand_in npm </dev/null
  run setup --browser || fail 'tools/setup has failed'
  [ "$(grep -q nodejs=20 machine/calls && echo true || echo false)" = $too_old ] || fail "Node.js is too old: $too_old"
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
