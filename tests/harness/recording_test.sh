#!/usr/bin/env bash
# Five nodes are recorded while clients write, two leaders are killed, and an emptied node is sent a
# snapshot. Each node must do the same again. RECORDED_WRITES and RERUNS make the run longer.
source tests/rig/common.sh

writes=${RECORDED_WRITES:-300}
reruns=${RERUNS:-2}
value=$(printf 'v%.0s' {1..600})
nodes='"n1", "n2", "n3", "n4", "n5"'
asked=0
mkdir recorded

# write FIRST LAST NODE: clients write at the node, and read at another one.
write() {
  local i
  for ((i = $1; i <= $2; ++i)); do
    echo '{"src": "c1", "dest": "'"$3"'", "body": {"type": "write", "msg_id": '$i', "key": '$((i % 50))', "value": "'"$value$i"'"}}'
    echo '{"src": "c2", "dest": "n4", "body": {"type": "read", "msg_id": '$i', "key": '$((i % 50))'}}'
    echo '{"advance_ms": 5}'
  done
}
{
  echo '{"start": ['"$nodes"'], "args": ["--record", "'"$PWD"'/recorded/", "--snapshot-log-bytes", "65536"]}'
  write 1 $((writes / 3)) n3
  for request in '"changes", "prefix": "lock", "max_wait_ms": 500' '"scan", "limit": 2, "meta": true' \
    '"write", "key": "lock", "value": 1, "if_index": 0, "ttl_ms": 100' \
    '"ryw_read", "key": "lock", "session": {}, "max_staleness_ms": 50'; do
    echo '{"src": "c3", "dest": "n4", "body": {"msg_id": '$((++asked))', "type": '"$request"'}}'
    echo '{"advance_ms": 20}'
  done
  echo '{"kill": "n1"}'
  write $((writes / 3 + 1)) $((2 * writes / 3)) n3
  echo '{"restart": "n1"}'
  echo '{"restart": "n2", "wipe": true}'
  echo '{"advance_ms": 3000}'
  write $((2 * writes / 3 + 1)) "$writes" n5
  echo '{"kill": "n5"}'
  echo '{"advance_ms": 2000}'
} >run.jsonl
"$harness" replay --update --node "$node" run.jsonl >output || fail 'the run failed' "$(tail -20 output)"

for name in n1 n2 n3 n4 n5; do
  "$harness" rerun --repeat "$reruns" "recorded/$name" >output 2>errors
  ends 0 "$name is run again"
  cat output errors
done
grep -aq 'writes bytes 0 to .* of the snapshot' recorded/n2.* || fail 'n2 was sent no snapshot'

"$harness" merge recorded/n4 >merged.jsonl 2>errors
ends 0 'merge of a scan and changes'
"$harness" report --text --events 100000 merged.jsonl >output 2>errors
ends 0 'report of a scan and changes'
for words in 'scan_ok 2 keys' 'changes prefix "lock"' 'changes_ok 1 change'; do
  grep -q "$words" output || fail "the report lacks: $words"
done

# What a killed process leaves of its last step is left out.
cp recorded/n3.1 torn.1
truncate -s -5 torn.1
"$harness" rerun torn >output 2>errors
ends 0 'the end is torn'
grep -q 'no whole step' output || fail 'the end is torn: it does not say so' "$(cat output)"

# Whatever is in a recording, nothing crashes. FORGED_RECORDINGS makes the run longer.
for file in n1.2 n2.2 n3.1; do
  "${harness%/*}/recording/forged" recorded/$file "${FORGED_RECORDINGS:-30}" >output 2>errors
  ends 0 "forged recordings of $file"
  cat output
done

# Another format is refused by its name, and so is a recording without its beginning.
sed '1s/"tidemark_recording": [0-9]*/"tidemark_recording": 77/' recorded/n3.1 >newer.1
"$harness" rerun newer >output 2>errors
ends 2 'another format'
says 'has format 77' 'another format'

# one_node N RECORDING: a node is sent N writes. 60 kB of its recording follow from each.
one_node() {
  {
    echo '{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}'
    for ((i = 0; i < $1; ++i)); do
      echo '{"src":"c1","dest":"n1","body":{"type":"write","msg_id":'$i',"key":1,"value":"'"$long"'"}}'
    done
  } | "$node" --record "$2" --record-bytes 1048576 >/dev/null 2>log
}
long=$(printf 'v%.0s' {1..30000})

# A node that ends on its own leaves an end mark, the last 26 bytes. Without them, steps may be missing.
one_node 1 whole
"$harness" rerun whole >output 2>errors
ends 0 'a complete recording'
! grep -q 'no end mark' output || fail 'a complete recording is said to be incomplete' "$(cat output)"
truncate -s -26 whole.1
"$harness" rerun whole >output 2>errors
ends 0 'the end mark is missing'
grep -q 'whole.1 has no end mark' output || fail 'the end mark is missing: it does not say so' "$(cat output)"

# A recording that has become too large has lost its beginning. The next start of the node can be run
# again.
one_node 50 small
"$harness" rerun small >output 2>errors
ends 2 'the beginning is lost'
says 'contains no start' 'the beginning is lost'
one_node 3 small
"$harness" rerun small >output 2>errors
ends 0 'the next start'
grep -q 'files before it were removed' output || fail 'the next start: it does not say so' "$(cat output)"
[ "$(cat small.* | wc -c)" -lt 1200000 ] || fail 'the recording is larger than it may be'

# A file is missing, damaged or empty. What follows cannot be run again: the state is unknown.
one_node 12 gap/n1
cp -r gap damaged
cp -r gap emptied
rm gap/n1.2
: >emptied/n1.2
printf 'XX' | dd of=damaged/n1.1 bs=1 seek=60000 conv=notrunc status=none
for folder in gap damaged emptied; do
  "$harness" rerun "$folder/n1" >output 2>errors
  ends 0 "$folder"
  grep -q 'or are damaged' output || fail "$folder: it does not say what is left out" "$(cat output errors)"
done

# The same for a first line. The files that follow begin with a start of the node.
rm -r damaged
mkdir damaged
for _ in 1 2 3; do one_node 1 damaged/n1; done
cp -r damaged nameless
printf 'X' | dd of=damaged/n1.2 bs=1 seek=2 conv=notrunc status=none
sed -i '1s/"node": "n1"/"node": "n3"/' nameless/n1.2
rm -f gap/*
cp damaged/n1.[13] gap
for folder in damaged nameless gap; do
  "$harness" rerun "$folder/n1" >output 2>errors
  ends 0 "$folder: the others"
  grep -q 'starts: 2' output || fail "$folder: the others are not run" "$(cat output errors)"
  grep -q 'left out$\|is missing$' output || fail "$folder: it does not say so" "$(cat output errors)"
done
"$harness" merge damaged/n1 >output 2>errors
ends 0 'merge without the damaged file'
says 'n1.2 is no recording of a node. It is left out' 'merge without the damaged file'

# A node has ended, or its disk was full, before it had written the first line.
for bytes in 0 30; do
  head -c $bytes recorded/n3.1 >recorded/n3.3
  for command in rerun merge; do
    "$harness" $command recorded/n3 >output 2>errors
    ends 0 "$command, with $bytes bytes of another start"
  done
done
"$harness" merge recorded/n3.3 >output 2>errors
ends 2 'only an incomplete first line'
"$harness" rerun recorded >output 2>errors
ends 0 'a directory'
[ "$(grep -c '^same' output)" = 5 ] || fail 'a directory: not all nodes are run again' "$(cat output)"
mkdir nothing
"$harness" rerun nothing >output 2>errors
ends 2 'an empty directory'
says 'without a recording' 'an empty directory'

# Files that are no recordings are not removed to make room.
head -c 2000000 /dev/zero >other.1
one_node 1 other
grep -q 'goes on without recording: .*other.1 is no recording' log || fail 'another file is there' "$(cat log)"
[ -s other.1 ] || fail 'a file that is no recording was removed'

# A program of any kind is recorded from outside. Nobody notices.
said=$(printf 'hello\n' | "$harness" record --out lines.jsonl -- sh -c 'cat; echo error >&2; exit 7' 2>errors)
ends 7 'a recorded program'
[ "$said" = hello ] || fail "a recorded program says $said"
says error 'a recorded program'
grep -q '"prints": "hello"' lines.jsonl || fail 'it is not recorded what a program says' "$(cat lines.jsonl)"

# What is no text does not make the other lines unreadable. The file is complete when stdout ends,
# which may be after the program has ended, so `cat` waits for that.
"$harness" record --out binary.jsonl -- printf '\377A\000\n"tab"\t\n' <<<'not read' 2>errors | cat >output
ends 0 'a program that prints no text'
grep -qF '"prints": "\\xffA\\x00"' binary.jsonl || fail 'bytes that are no text' "$(cat binary.jsonl)"
grep -qF '"prints": "\"tab\"\t"' binary.jsonl || fail 'text with a tab' "$(cat binary.jsonl)"
cat >message.jsonl <<'END'
{"src": "c0", "dest": "n1", "body": {"type": "init", "node_id": "n1"}, "us": 5000000}
END
cat binary.jsonl >>message.jsonl
"$harness" merge message.jsonl >output 2>errors
ends 0 'merge with bytes that are no text'

# The clock of n2 is slow by a second. Still the message arrives after it was sent.
cat >one.jsonl <<'END'
{"src": "c0", "dest": "n1", "body": {"type": "init", "node_id": "n1"}, "us": 5000000}
{"src": "n1", "dest": "n2", "body": {"type": "vote", "term": 1}, "us": 5000100}
END
cat >two.jsonl <<'END'
{"src": "c0", "dest": "n2", "body": {"type": "init", "node_id": "n2"}, "us": 4000000}
{"id": 7, "src": "n1", "dest": "n2", "body": {"term": 1, "type": "vote"}, "us": 4000050}
{"src": "n2", "dest": "c1", "body": {"type": "echo_ok"}, "us": 4000060}
END
"$harness" merge one.jsonl two.jsonl >merged.jsonl
ends 0 'merge'
[[ $(tail -n 2 merged.jsonl) == *'"vote"'*'"us": [1000100, 1000100]}'*echo_ok* ]] || fail 'merge' "$(cat merged.jsonl)"

# The disk was full, or somebody has killed `harness record`.
truncate -s -9 two.jsonl
"$harness" merge one.jsonl two.jsonl >merged.jsonl 2>errors
ends 0 'merge with half a line'
grep -q '"vote"' merged.jsonl || fail 'merge with half a line' "$(cat merged.jsonl)"

# n1 passes a client's request on to n2. The client has sent it only once.
cat >one.jsonl <<'END'
{"src": "c0", "dest": "n1", "body": {"type": "init", "node_id": "n1"}, "us": 5000000}
{"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 1}, "us": 5000100}
{"src": "c1", "dest": "n2", "body": {"type": "read", "msg_id": 1}, "us": 5000200}
END
cat >two.jsonl <<'END'
{"src": "c0", "dest": "n2", "body": {"type": "init", "node_id": "n2"}, "us": 5000000}
{"src": "c1", "dest": "n2", "body": {"type": "read", "msg_id": 1}, "us": 5000300}
END
"$harness" merge --requests one.jsonl two.jsonl >merged.jsonl
ends 0 'merge --requests'
[ "$(grep -c '"read"' merged.jsonl)" = 1 ] || fail 'a request that was passed on' "$(cat merged.jsonl)"

# A service of Maelstrom is no client.
cat >one.jsonl <<'END'
{"src": "c0", "dest": "n1", "body": {"type": "init", "node_id": "n1"}, "us": 5000000}
{"src": "c1", "dest": "n1", "body": {"type": "add", "msg_id": 1}, "us": 5000100}
{"src": "n1", "dest": "seq-kv", "body": {"type": "read", "msg_id": 1, "key": "x"}, "us": 5000200}
{"src": "seq-kv", "dest": "n1", "body": {"type": "read_ok", "in_reply_to": 1, "value": 1}, "us": 5000300}
END
"$harness" merge --requests one.jsonl >merged.jsonl
ends 0 'merge --requests with a service'
grep -qx '{"start": \["n1"\], "services": \["seq-kv"\]}' merged.jsonl && ! grep -q read_ok merged.jsonl ||
  fail 'merge --requests with a service' "$(cat merged.jsonl)"

# A value may look like an init, or like a capture.
cat >one.jsonl <<'END'
{"src": "c0", "dest": "n1", "body": {"type": "init", "node_id": "n1"}, "us": 5000000}
{"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 1, "key": "x", "value": {"type": "init"}}, "us": 5000100}
{"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 2, "key": "x", "value": "$total"}, "us": 5000200}
END
"$harness" merge --requests one.jsonl >merged.jsonl
ends 0 'merge --requests with strange values'
cat >expected.jsonl <<'END'
{"start": ["n1"]}
{"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 1, "key": "x", "value": {"type": "init"}}}
{"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 2, "key": "x", "value": "$$total"}}
END
cmp expected.jsonl merged.jsonl || fail 'requests with strange values' "$(cat merged.jsonl)"

finish
