#!/usr/bin/env bash
# Standard streams may be closed, full or unreadable. No program then writes its text into another
# file, takes a read error for the end of its input, or exits with 0 although its output was lost.
source tests/rig/common.sh

cat >input <<'LINES'
{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}
{"src":"c1","dest":"n1","body":{"type":"write","msg_id":2,"key":"x","value":1}}
this is no JSON and is logged
LINES

# --- Closed descriptors: files that are opened later must not get their numbers ---
# clean DIR: the node's data there must be intact, and contain no text that belongs on a standard
# stream.
clean() {
  "$node" check "$1" >checked 2>&1 || fail "$1:" "$(cat checked)"
  ! grep -qaE 'tidemark (error|warning|info)|"src"' "$1"/n1/* || fail "$1: text in the node's data"
}
"$node" --data-dir no_stderr <input 2>&- >output
ends 0 'stderr closed'
[ "$(wc -l <output)" -eq 2 ] || fail 'stderr closed: not two answers:' "$(cat output)"
clean no_stderr
"$node" --data-dir no_stdout <input >&- 2>errors
ends 1 'stdout closed'
says 'stdout cannot be written: Bad file descriptor' 'stdout closed'
clean no_stdout
"$node" --data-dir neither <input >&- 2>&-
ends 1 'stdout and stderr closed'
clean neither
"$node" <&- 2>errors
ends 6 'stdin closed'
says 'stdin cannot be read: Bad file descriptor' 'stdin closed'

# --- A read error is not the end of the input ---
"$node" <"$TEST_TMPDIR" 2>errors
ends 6 'stdin is a directory'
says 'stdin cannot be read: Is a directory' 'stdin is a directory'
"$client" --nodes 1 --node "$node" <"$TEST_TMPDIR" >output 2>errors
ends 1 'client_cli, stdin is a directory'
says 'stdin cannot be read: Is a directory' 'client_cli, stdin is a directory'

# --- Output that cannot be written is a failure ---
"$node" check no_stderr >/dev/full 2>errors
ends bad 'node check'
"$node" dump no_stderr >/dev/full 2>errors
ends bad 'node dump'
"$node" --help >/dev/full 2>errors
ends bad 'node --help'
"$harness" check "$testdata/histories/sessions.history" >/dev/full 2>errors
ends 1 'harness check'
says 'harness: stdout could not be written' 'harness check'
cat >transcript.jsonl <<'LINES'
{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}
{"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 0}}
LINES
"$harness" replay --node "$node" transcript.jsonl >/dev/full 2>errors
ends 1 'harness replay'
"$harness" simulate --sim-seconds 1 --jobs 1 >/dev/full 2>errors
ends 1 'harness simulate'
"$harness" --help >/dev/full 2>errors
ends 1 'harness --help'
"$harness" explore --depth 3 >/dev/full 2>errors
ends 1 'harness explore'
for file in --transcript --history --reached-json; do
  "$harness" simulate --sim-seconds 1 --jobs 1 $file /dev/full >output 2>errors
  ends 3 "harness simulate $file"
  says '/dev/full' "harness simulate $file"
done
echo 'write x 1' | "$client" --nodes 1 --node "$node" >/dev/full 2>errors
ends 1 'client_cli'
echo 'write x 1' | "$client" --nodes 1 --node "$node" >&- 2>errors
ends 1 'client_cli, stdout closed'
says 'client_cli: stdout could not be written' 'client_cli, stdout closed'

# --- A file that may not grow counts as a failed disk, and does not end the node by a signal ---
(ulimit -f 1 && exec "$node" --data-dir small_files <input >output 2>errors)
ends bad 'ulimit -f'
says 'File too large' 'ulimit -f'

# --- A directory instead of a file ---
"$harness" check "$TEST_TMPDIR" 2>errors
ends 2 'harness check DIR'
says 'Is a directory' 'harness check DIR'

# --- An empty name for the data directory is an error, and does not mean that there is none ---
"$node" --data-dir '' <input >output 2>errors
ends 2 '--data-dir ""'
says '--data-dir is empty' '--data-dir ""'

# --- A flag whose value is missing does not take the next argument for it ---
# lacks COMMAND…: it must be refused because of --NAME=, its last argument but one.
lacks() {
  "$@" <input >output 2>errors
  ends 2 "$*"
  says "${*: -2:1} has no value" "$*"
}
lacks "$node" --data-dir= --maelstrom
lacks "$node" serve --in-memory --insecure-network= --bootstrap
lacks "$harness" replay --node= transcript.jsonl
lacks "$client" --connect=localhost:1 --ca= status
"$client" --connect=localhost:1 write --k= 1 >output 2>errors
ends 3 'a key like a flag'

finish
