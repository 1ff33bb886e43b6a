#!/usr/bin/env bash
# Runs the client with the real node and checks what it prints and how it exits. Nothing here
# sleeps, and the clocks stand still while a program waits for a core. So a busy machine causes no
# election or timeout. A session whose replies depend on exact times has --replayable, which gives the
# nodes virtual time. timeouts_test.py measures how long the client waits.
set -uo pipefail
[ -v IDLE_CLOCK_FILE ] || exec python3 common/testing/idle_clock.py "$0"

client=$PWD/client_cli/client_cli
node=$PWD/node/node
harness=$PWD/harness/harness
export HOME=$TEST_TMPDIR TMPDIR=$TEST_TMPDIR
cd "$TEST_TMPDIR" || exit 1
failures=0

fail() {
  printf '%s\n' "$@"
  failures=$((failures + 1))
}

# session STATUS FLAG… <<COMMANDS: runs the client, which must exit with STATUS; $output is what it
# prints.
session() {
  local status=$1
  shift
  output=$("$client" "$@" 2>"$TEST_TMPDIR/stderr")
  local came=$?
  [ $came -eq "$status" ] || fail "client_cli $*: exited with $came, not $status, printing:" "$output" "$(cat "$TEST_TMPDIR/stderr")"
}

# line N PATTERN: the Nth line of $output must match.
line() {
  local came
  came=$(sed -n "$1p" <<<"$output")
  grep -qE -- "^$2\$" <<<"$came" || fail "line $1 is not $2 but:" "  $came" "of:" "$output"
}

# field N NAME: prints the number in member NAME of the Nth line of $output.
field() { sed -n "$1p" <<<"$output" | sed -nE "s/.*\"$2\": ([0-9]+).*/\1/p"; }

# --- A write, read back from a follower at the write's index ---
session 0 --replayable --json < <(printf 'write x new\nuse n2\nget x\n')
# The session in a reply, which is its last member.
token='"session": \{"cluster": "[0-9a-f]{8}", "index": [0-9]+, "term": [0-9]+, "stamp": "[0-9a-f]{8}"\}'
line 1 '\{"type": "write_ok", "in_reply_to": [0-9]+, "msg_id": [0-9]+, "commit_index": [0-9]+, '"$token"'\}'
line 2 '\{"type": "use_ok", "node": "n2"\}'
line 3 '\{"type": "ryw_read_ok", .*"value": "new", "served_by": "n2", "follower_applied_index": [0-9]+, .*"waited_ms": [0-9]+.*'"$token"'\}'
[ "$(field 3 index)" -ge "$(field 1 commit_index)" ] || fail "n2 served below the write's index:" "$output"
[ "$(wc -l <<<"$output")" -eq 3 ] || fail "not three lines:" "$output"

# --- Every request, as text ---
session 1 --nodes 3 --delay-ms 0 <<'COMMANDS'
# comments and blank lines say nothing

write x {"b": 1, "a": "two words"}
read x
delete x
get x
txn w y 1 append l 2 r l
cas y 1 2
cas y 1 2
cas z 1 2 --create
session
get z --index 1000000
write x
use n4
COMMANDS
line 1 'ok at index [0-9]+ \(n1, [0-9]+ ms\)'
line 2 '\{"a": "two words", "b": 1\}   linearizable, asked n1, [0-9]+ ms'
line 3 'ok at index [0-9]+ \(n1, [0-9]+ ms\)'
line 4 'line 6: error 20: .*"x".*   served by n[123].*'
line 5 'w "y" 1, append "l" 2, r "l" = \[2\]   ok at index [0-9]+ .*'
line 6 'ok at index .*'
line 7 'line 9: error 22: .*'
line 8 'ok at index .*'
line 9 '[0-9a-f]{8}:[0-9]+:[0-9]+:[0-9a-f]{8}   cluster [0-9a-f]{8} up to index [0-9]+, term [0-9]+'
line 10 'last_write_index [0-9]+, using n1'
line 11 'line 12: error 22: .*; this session has seen index [0-9]+ .*'
line 12 'line 13: the value is missing; usage: write KEY VALUE'
line 13 'line 14: there is no node n4; the nodes are n1, n2, n3'

# --- The leader dies, and the next write succeeds without any action by the user ---
session 0 --nodes 3 --json <<'COMMANDS'
write x 1
kill n1
write x 2
get x
restart n1
use n1
get x
write x 3
get x
status
COMMANDS
line 1 '\{"type": "write_ok".*'
line 2 '\{"type": "kill_ok", "node": "n1", "using": "n2"\}'
line 3 '\{"type": "write_ok".*'
line 4 '\{"type": "ryw_read_ok".*"value": 2, .*'
line 5 '\{"type": "restart_ok", "node": "n1", "wiped": false, "using": "n2"\}'
line 7 '\{"type": "ryw_read_ok".*"value": 2, .*'
line 9 '\{"type": "ryw_read_ok".*"value": 3, .*'
line 10 '\{"type": "status_ok".*"node_id": "n1".*'
line 12 '\{"type": "status_ok".*"node_id": "n3".*'

# --- A restarted node still has what was written to it ---
session 1 --nodes 1 --json <<'COMMANDS'
write x 1
restart n1
read x
restart n1 --wipe
read x
write x 2
session
session reset
read x
write x 3
COMMANDS
line 3 '\{"type": "read_ok".*"value": 1, .*'
line 4 '\{"type": "restart_ok", "node": "n1", "wiped": true, "using": "n1"\}'
# The node has lost its data, and a session that has seen that data is refused. The refusal does not
# change the session.
line 5 '\{"type": "error".*"code": 22, .*"reason": "token_other_cluster".*'
line 6 '\{"type": "error".*"code": 22, .*"reason": "token_other_cluster".*'
line 7 '\{"type": "session_ok", "token": "[0-9a-f]{8}:[0-9]+:[0-9]+:[0-9a-f]{8}", .*'
line 8 '\{"type": "session_ok", "token": null, "last_write_index": 0, "node": "n1"\}'
line 9 '\{"type": "error".*"code": 20, .*'
line 10 '\{"type": "write_ok".*'

# --- A write that its node cannot commit is sent to the next node, and is executed once ---
session 0 --replayable --timeout-ms 9000 <<'COMMANDS'
txn append l 1
partition n1 | n2 n3
txn append l 2
heal
get l
COMMANDS
line 3 'append "l" 2   ok at index [0-9]+ \(n[23], [0-9]+ ms; .*n1 did not answer\)'
# A wait that has lasted a second says what it is waiting for.
grep -qE '^line 3: n1 has not answered for a second: it (leads and is waiting for a majority|knows no leader); partition n1 \| n2 n3; still waiting$' \
  stderr || fail 'what does it wait for?' "$(cat stderr)"
line 5 '\[1, 2\]   served by n1 .*'

# --- If a node does not report a write's outcome in time, the next one does; then its fate is asked for ---
cat >hasty_node.sh <<'HASTY'
#!/bin/sh
exec "$NODE" "$@" --request-timeout-ms 1000
HASTY
chmod +x hasty_node.sh
export NODE=$node
session 0 --json --replayable --node ./hasty_node.sh <<'COMMANDS'
write x 1
partition n1 | n2 n3
write x 2
heal
get x
COMMANDS
line 3 '\{"type": "write_ok".*'
line 5 '\{"type": "ryw_read_ok".*"value": 2, .*'
session 4 --nodes 2 --replayable --node ./hasty_node.sh <<'COMMANDS'
write x 1
kill n2
write x 2
restart n2
fate 3 2
get x
COMMANDS
line 3 'line 3: error 13: .*; `fate 3 2 [0-9a-f]{16}` shows its outcome \(n1, [0-9]+ ms; n2 is not running\)'
line 4 'line 3: its outcome is not known yet: .*; `fate 3 2 [0-9a-f]{16}` asks again'
line 6 'it was committed at index 5 \(n1, [0-9]+ ms\)'
line 7 '2   served by n1 .*'

# --- A minority serves reads from what it has, and reports the writes that it cannot do ---
session 4 --replayable --json --timeout-ms 3000 <<'COMMANDS'
write x 1
use n3
get x
partition n1 | n2 | n3
use n1
write x 2
session
heal
COMMANDS
line 3 '\{"type": "ryw_read_ok".*"value": 1, .*'
line 4 '\{"type": "partition_ok", "groups": \[\["n1"\], \["n2"\], \["n3"\]\]\}'
line 6 '\{"type": "client_error", "reason": "no_answer", "line": 6, "write_id": \{"writer": [0-9]+, "seq": 2, "tag": "[0-9a-f]{16}"\}, "text": "n1, n2 and n3 have not answered within [0-9]{4,} ms; asking for its outcome"\}'
line 7 '\{"type": "client_error", "reason": "fate_not_known", "line": 6, "write_id": \{"writer": [0-9]+, "seq": 2, "tag": "[0-9a-f]{16}"\}, "text": ".*`fate [0-9]+ 2 [0-9a-f]{16}` asks again"\}'
line 8 '\{"type": "session_ok", "token": ".*", "last_write_index": [0-9]+, "node": "n1"\}'
line 9 '\{"type": "heal_ok"\}'

# --- The cluster has all its nodes before the first command; from then on a majority is enough ---
session 0 --nodes 3 <<'COMMANDS'
kill n3
write x 1
COMMANDS
line 2 'ok at index [0-9]+ \(n1, [0-9]+ ms\)'

# --- With slow messages everything takes longer, but still works ---
session 0 --nodes 3 --delay-ms 300 <<<'write x 1'
line 1 'ok at index [0-9]+ \(n1, [0-9]+ ms\)'

# --- A wait longer than a node allows is refused; errors in a script name the line ---
session 1 --nodes 3 <<'COMMANDS'

get x --max-wait 30000
get x --max-wait 10000
COMMANDS
line 1 'line 2: these nodes answer within 10000 ms \(--request-timeout-ms\), so --max-wait can be at most that, not 30000'
line 2 'line 3: error 20: .*'
session 1 --nodes 3 --json < <(printf 'write x 1\nread y\nuse n9\n')
line 2 '\{"type": "error", .*"code": 20, .*'
line 3 '\{"type": "client_error", "reason": "unknown_node", "line": 3, "text": ".*"\}'
grep -qE '^client_cli: line 2: error 20: ' stderr || fail 'which line?' "$(cat stderr)"

# --- Nodes join and leave, and the session goes on ---
session 0 --replayable --timeout-ms 120000 <<'COMMANDS'
transfer n2
write x 1
members add n4
members add n5 --learner --wait
members remove n1 --no-wait
write x 2
use n4
get x
COMMANDS
line 1 'n2 leads now \(n1, [0-9]+ ms\)'
line 3 'ok at index [0-9]+ \(n1, [0-9]+ ms\); `members` shows when it is done'
line 4 'accepted at index [0-9]+ \(n1, [0-9]+ ms\)'
grep -q '^n5  learner$' <<<"$output" || fail 'was n5 awaited?' "$output"

# --- Wrong changes are refused in plain words ---
session 1 --nodes 3 <<'COMMANDS'
members add n2
members remove n7
members add n4 no:address:here
members grow n4
transfer n9
members add c1
COMMANDS
line 1 'line 1: error 22: the members were not changed: n2 is a member already: remove it first, or use another name [^;]*'
line 2 'line 2: error 22: the members were not changed: the cluster has no member n7: .*'
line 3 'line 3: "no:address:here" is no address: .*; usage: members .*'
line 4 'line 4: members can be added, removed, replaced, promoted and demoted, not grow; usage: members .*'
line 5 'line 5: error 22: the leadership was not handed over: n9 has no vote, .*'
line 6 'line 6: c1 is the name of this client: choose another one'

# --- The name of a node is no path, which --wipe would remove ---
mkdir -p precious/inside
session 1 --nodes 1 <<COMMANDS
members add ../../../../../../../../../../../../../../../../../../../..$PWD/precious
restart ../../../../../../../../../../../../../../../../../../../..$PWD/precious --wipe
COMMANDS
line 1 'line 1: ".*" is not a valid name for a node: .*'
[ -e precious/inside ] || fail "a folder of the user's was wiped"

# --- A wiped node counts toward no majority before it has caught up, and the client says so ---
session 1 --replayable --timeout-ms 3000 <<'COMMANDS'
hold n2 # so that it cannot catch up before n3 is wiped
restart n2 --wipe
restart n3 --wipe
use n1
read x
COMMANDS
line 2 'restarted n2 without data: it gets all data from the others, and counts toward no majority until then'
line 3 'restarted n3 without data: .*; there is no majority left, so this cluster cannot accept writes any more: `exit` and start another one'
line 5 'line 5: n1 has not answered within [0-9]{4,} ms; a majority of the nodes was wiped, so this cluster cannot recover: `exit` and start another one'

# --- A removed node that is added again does not vote as long as it has its data ---
session 0 --nodes 3 <<'COMMANDS'
members remove n2 --wait
members add n4 --wait
members add n2
kill n2
kill n3
COMMANDS
[[ $output == *'killed n3' ]] || fail 'kill counts a node that cannot join:' "$output"

# --- No node is left ---
session 3 --nodes 2 <<'COMMANDS'
kill n1
kill n2
kill n2
write x 1
use n1
restart n1
session
COMMANDS
line 1 'killed n1; using n2 now; no majority is running, so writes must wait for `restart n1`'
line 2 'killed n2; no node is running: `restart n2`'
line 3 'line 3: n2 is not running'
line 4 'line 4: n2 is not running, n1 is not running; nothing was written; `restart n2` brings it back'
line 5 'line 5: n1 is not running: `restart n1` brings it back'
line 6 'restarted n1; using n1 now'
line 7 'no token yet: the first answer contains one'
line 8 'last_write_index 0, using n1'

# --- The last line needs no newline, and nothing after `exit` is executed ---
session 0 --nodes 1 < <(printf 'exit\nwrite x')
session 1 --nodes 1 < <(printf 'session 5\nwrite x')
line 1 'no token, only an index: .*'
line 2 'last_write_index 5, using n1'
line 3 'line 2: the value is missing.*'

# --- Starts that fail ---
session 2 --nodes 8 </dev/null
session 2 --bogus </dev/null
session 0 --help </dev/null
session 3 --node /no/such/node </dev/null
grep -q 'cannot run /no/such/node' stderr || fail "which program?" "$(cat stderr)"
printf 'no program\n' >plain_node
session 3 --node plain_node </dev/null
grep -q 'not executable; use chmod +x .*plain_node' stderr || fail "why not?" "$(cat stderr)"
printf '#!/no/such/shell\n' >plain_node
chmod +x plain_node
session 3 --node plain_node </dev/null
grep -q 'its interpreter does not exist' stderr || fail "why not?" "$(cat stderr)"
session 3 --node /bin/false </dev/null
grep -q 'n1 exited with status 1 at init' stderr || fail "what happened?" "$(cat stderr)"
printf '#!/bin/sh\nprintf "\\033]0;title\\007" >&2\n' >noisy_node.sh
chmod +x noisy_node.sh
session 3 --nodes 1 --node ./noisy_node.sh </dev/null
grep -qF 'n1: \x1b]0;title\x07' stderr || fail "a node's stderr is not shown as text" "$(cat -v stderr)"
session 0 --nodes 3 --log logs < <(echo 'status')
[ -e logs/n1.stderr ] || fail "no logs kept"

# --- A token is carried from one session to another ---
mkfifo typed told
"$client" --nodes 1 --json <typed >told &
pid=$!
exec 6>typed 7<told
ask() {
  printf '%s\n' "$1" >&6
  read -r output <&7
}
ask 'write x 1'
ask session
text=$(sed -nE 's/.*"token": "([^"]*)".*/\1/p' <<<"$output")
ask 'session reset'
ask 'get x' # reads return a token as well
ask session
line 1 '\{"type": "session_ok", "token": "'"${text%%:*}"':.*'
ask 'session reset'
ask "session $text"
line 1 '\{"type": "session_ok", "token": "'"$text"'", "last_write_index": 0, "node": "n1", "taken": true\}'
ask 'get x'
line 1 '\{"type": "ryw_read_ok".*"value": 1, .*'
ask "session $text"
line 1 '.*"taken": false\}'
ask "session ${text}0"
line 1 '\{"type": "client_error", "reason": "syntax", "line": [0-9]+, "text": ".*"\}'
exec 6>&-
wait $pid
exec 7<&-
session 1 --nodes 1 <<<"session $text
get x"
line 3 'line 2: error 22: the session belongs to cluster '"${text%%:*}"', and this is another one.*`session reset` begins a new session, .*'

# --- One client id serves all sessions: no other session begins with an `open` ---
session 1 --nodes 1 --json --trace <<'COMMANDS'
write x 1
write x 2
session 11111111:5:1:22222222
write x 3
session reset
write x 4
session 9
write x 5
COMMANDS
line 2 '\{"type": "write_ok", .*'
line 4 '\{"type": "error", .*"reason": "token_other_cluster".*'
line 6 '\{"type": "write_ok", .*'
line 8 '\{"type": "write_ok", .*'
[ "$(grep -c '"type": "open"' stderr)" -eq 1 ] || fail 'not one open:' "$(cat stderr)"

# --- Nodes that are held, and nodes that lag ---
session 0 --replayable <<'COMMANDS'
hold n2
write x 1
use n2
get x
hold n2 --until-read
get x
hold n2
write x 2
hold n2 --until-read
read x
hold n2
lag n3 30
status
heal
read x
status
COMMANDS
line 4 '1   served by n1 .*: n2 was behind and forwarded the read, .*'
line 6 '1   served by n2 at index 4, waited [0-9]+ ms until it had index 4'
line 8 'ok at index 5 .*'
line 10 '2   linearizable, asked n2, .*'
line 12 'messages to and from n3 are 30 ms late until `heal`'
[ "$(grep '^faults' <<<"$output")" = 'faults: n2 is held; n3 lags by 30 ms' ] || fail 'wrong faults' "$output"
session 0 --nodes 2 --json < <(printf 'lag n2 30\nhold n1 --until-read\n')
line 1 '\{"type": "lag_ok", "node": "n2", "ms": 30\}'
line 2 '\{"type": "hold_ok", "node": "n1", "until_read": true\}'
# The write needs n2, so it takes a message in each direction.
session 0 --nodes 2 < <(printf 'write x 1\nlag n2 50\nwrite x 2\n')
line 3 'ok at index [0-9]+ \(n1, [0-9]{3,} ms\)'
session 1 --nodes 1 < <(printf 'lag n1\nlag n1 5001\nlag n9 1\nhold\nhold n1 --until\nhold n9\n')
line 1 'line 1: the time in ms is missing; usage: lag NODE MS'
line 2 'line 2: a lag in ms must be a whole number from 0 to 5000, not 5001; .*'
line 3 'line 3: there is no node n9; .*'
line 4 'line 4: the node is missing; usage: hold NODE \[--until-read\]'
line 5 'line 5: unknown option --until; .*'
line 6 'line 6: there is no node n9; .*'

# --- A recorded session replays exactly, with its faults and the node that joined ---
session 1 --replayable <<'COMMANDS'
write x new
record session.jsonl
use n2
get x
kill n1
write "$y" "<any>"
restart n1
partition n1 | n2 n3
write z 1
status
heal
lag n2 20
members add n4
get "$y"
restart n3 --wipe
write x newer
record another.jsonl
record
hold n2 --until-read
read x
heal
read x
COMMANDS
line 2 'this session is recorded from its beginning to its end in session.jsonl'
line 3 'to run it as a test: .*harness.* replay .*session.jsonl'
grep -q '^line 17: this session is being recorded already, from its beginning, in session.jsonl$' <<<"$output" ||
  fail 'recorded twice?' "$output"
replayed=$("$harness" replay --match=bytes --node "$node" session.jsonl) || fail "$replayed" "$(cat session.jsonl)"
grep -m1 '"dest": "c1"' session.jsonl | grep -q '"type": "scan_ok"' || fail 'how does it begin?' "$(head session.jsonl)"
grep -qF '{"note": "write x newer"}' session.jsonl || fail 'commands are not noted' "$(cat session.jsonl)"
for quoted in '"key": "$$y", "value": "<any>"' '"value": "<<any>"' '{"note": "get \"$y\""}'; do
  grep -qF "$quoted" session.jsonl || fail "no $quoted" "$(cat session.jsonl)"
done
# Only the delays of links that carry messages are recorded, and any node may lead.
for delay in '21, "link": \[.*"n2".*\]' 1; do
  grep -q "{\"delay_ms\": $delay}" session.jsonl || fail "no delay of $delay" "$(cat session.jsonl)"
done
session 0 --replayable -c 'hold n2 --until-read; write x 1; use n2; get x; hold n3; write x 2; use n3; get x' \
  -c 'heal; hold n3; read x; record held.jsonl; diagram held.html'
line 4 '1   served by n2 at index 4, waited 5[0-9] ms until it had index 4'
line 8 '2   served by n1 .*: n3 was behind and forwarded the read, .*'
replayed=$("$harness" replay --match=bytes --node "$node" held.jsonl) || fail "$replayed" "$(cat held.jsonl)"
grep -q 'gets no entries' held.html || fail 'the hold is not drawn'
session 1 --nodes 1 <<<'diagram real.html'
line 1 'line 1: the nodes of this session have real clocks, .* --replayable'
session 1 --nodes 1 --replayable <<'COMMANDS'
record session.jsonl
record no/such/folder.jsonl
diagram
diagram no/such/folder.html
COMMANDS
line 1 'line 1: session.jsonl exists already: choose another name'
line 2 'line 2: cannot write no/such/folder.jsonl: No such file or directory'
line 3 'a picture of this session, for a browser: .*session.html'
line 4 'line 4: .*no/such/folder.html.*'
grep -q 'A session of client_cli' session.html || fail 'no page'

# --- The client finds the other programs in its folder, and says how to get a missing harness ---
built_client=$client
for prefix in '' tidemark-; do
  folder=$PWD/copied/${prefix}bin
  mkdir -p "$folder"
  cp "$built_client" "$folder"
  ln -s "$node" "$folder/${prefix}node"
  client=$folder/client_cli
  commands=$(printf 'write x 1\nrecord %s\ndiagram %s\n' "$folder/s.jsonl" "$folder/s.html")
  RUNFILES_DIR=/none session 1 --nodes 1 --replayable <<<"$commands"
  grep -q 'need the harness: .*bazel build //harness' stderr || fail 'not told at the start' "$(cat stderr)"
  line 2 'line 2: .* need the harness: .*'
  line 3 'line 3: .* need the harness: .*'
  ln -s /bin/false "$folder/${prefix}harness"
  RUNFILES_DIR=/none session 1 --nodes 1 --replayable <<<"$commands"
  line 2 'line 2: the harness exited with status 1'
  line 3 'line 3: the harness exited with status 1'
  ln -sf "$harness" "$folder/${prefix}harness"
  RUNFILES_DIR=/none session 0 --nodes 1 --replayable <<<"$commands"
  grep -q write_ok "$folder/s.jsonl" || fail "nothing is recorded in $folder"
  grep -q write_ok "$folder/s.html" || fail "nothing is drawn in $folder"
done
client=$built_client

# --- When the client ends, so do its nodes, and the next session removes leftover files ---
cat >holding_node.sh <<'HOLDING'
#!/bin/sh
echo "$2" >>dirs # --data-dir DIR
exec "$NODE" "$@" 9>alive
HOLDING
chmod +x holding_node.sh
mkfifo alive commands results
set -m # otherwise the shell makes its children in the background ignore SIGINT
for signal in INT TERM HUP KILL; do
  : >dirs
  "$client" --nodes 2 --node ./holding_node.sh <commands >results &
  pid=$!
  exec 6<>commands 7<results 8<alive
  echo 'write x 1' >&6
  read -r result <&7 # so the nodes are alive, and the client waits for the next command
  dir=$(head -1 dirs)
  # Without its marker, the sessions of other tests do not take the folder for a leftover.
  marker=${dir%/files*}/temporary
  [ $signal != KILL ] || mv "$marker" "$marker.hidden"
  kill -s $signal $pid
  wait $pid 2>/dev/null
  status=$?
  cat <&8 >/dev/null # ends when the nodes do
  exec 6>&- 7<&- 8<&-
  grep -q 'ok at index' <<<"$result" || fail "no session to end: $result"
  [ $status -eq $((128 + $(kill -l $signal))) ] || fail "SIG$signal: exited with $status"
  [ $signal = KILL ] || [ ! -e "$dir" ] || fail "SIG$signal: $dir is left"
done
[ -e "$dir" ] || fail 'SIGKILL should have left something to clean up'
mv "$marker.hidden" "$marker" || fail "$marker was not there"
session 0 --nodes 1 </dev/null
[ ! -e "$dir" ] || fail "$dir is still there"

[ $failures -eq 0 ] && echo 'all as expected'
[ $failures -eq 0 ]
