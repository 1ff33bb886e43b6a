# shellcheck shell=bash
# How the tools start a build. They set `root`, and source this file.
: "${root:?}"
# shellcheck source=toolchain.sh
. "$root/tools/toolchain.sh"

# available_memory_mib [ROOT]: the machine's available memory, or the limit of a cgroup around this process if that is less.
available_memory_mib() {
  local mib controllers group file bytes
  mib=$(awk '/^MemAvailable:/ { print int($2 / 1024) }' "${1:-}/proc/meminfo")
  while IFS=: read -r _ controllers group; do
    [[ ${controllers:-memory} == memory ]] || continue
    group+=/
    while [[ $group == /* ]]; do
      group=${group%/*}
      for file in "${1:-}/sys/fs/cgroup/$controllers$group"/memory.{max,high,limit_in_bytes}; do
        if [ -r "$file" ] && read -r bytes <"$file" && [[ $bytes == [0-9]* ]] && ((bytes >> 20 < mib)); then
          mib=$((bytes >> 20))
        fi
      done
    done
  done < <(cat "${1:-}/proc/self/cgroup" 2>/dev/null)
  echo "$mib"
}

# job_limit CORES MIB: Bazel starts a compiler for each core. Prints --jobs if the memory is too small for that many.
job_limit() {
  local for_bazel=500 for_compiler=1400
  local jobs=$((($2 - for_bazel) / for_compiler))
  ((jobs >= $1)) || echo "--jobs=$((jobs > 0 ? jobs : 1))"
}

report_failed_build() {
  local advice=". If this system's compiler, libraries or Bazel are the cause, run \`tools/setup --conda\` and try again."
  ! is_installed "$conda_toolchain" || advice=.
  echo "The build has failed, and the errors are above$advice" >&2
}

# run_bazel COMMAND ARGUMENT...: a --jobs in the arguments or in a bazelrc of the user takes precedence over the limit.
run_bazel() {
  local jobs='' cores status=0 interrupted=8
  cores=$(env -u OMP_NUM_THREADS -u OMP_THREAD_LIMIT nproc)  # nproc obeys these variables, and Bazel does not
  grep -qsE '^[^#]*--jobs' "$root/user.bazelrc" "${HOME:-}/.bazelrc" || jobs=$(job_limit "$cores" "$(available_memory_mib '')")
  if [ -t 2 ]; then
    "$root/tools/bazel" "$1" ${jobs:+"$jobs"} "${@:2}" || status=$?
  else
    { "$root/tools/bazel" "$1" ${jobs:+"$jobs"} --color=no --curses=no "${@:2}" 2>&1 >&3 3>&- |
      python3 "$root/tools/progress.py" "$@" >&2; } 3>&1 || status=$?
  fi
  # tools/test reports a failed build below its summary.
  [[ $status == 0 || $status == "$interrupted" || $1 == test ]] || report_failed_build
  return $status
}
