#!/usr/bin/env bash
# Runs the harness from the command line and checks what it prints and how it exits.
set -uo pipefail

harness=$PWD/harness/harness
node=$PWD/cluster/testing/fake_node
conversation=$PWD/tests/harness/conversation.jsonl
cd "$TEST_TMPDIR" || exit 1
export HARNESS_PENDING_DIR=$PWD/outside
failures=0

# expect STATUS PATTERN ARGUMENT…: `harness ARGUMENT…` must exit with STATUS and print PATTERN.
# What it printed is in $output afterwards.
expect() {
  local status=$1 pattern=$2
  shift 2
  output=$("$harness" "$@" 2>&1)
  local came=$?
  if [ $came -ne "$status" ] || ! grep -qE -- "$pattern" <<<"$output"; then
    printf 'harness %s\n  exited with %s, expected %s, printing %s:\n%s\n' "$*" $came "$status" "$pattern" "$output"
    failures=$((failures + 1))
  fi
}

mkdir -p all/b
cp "$conversation" all/b/good.jsonl
sed 's/"at_ms": 2}/"at_ms": 3}/' "$conversation" >all/wrong.jsonl
echo '{"start": "n1"}' >unreadable.jsonl

expect 0 '^ok +all/b/good\.jsonl +[0-9]+ ms$' replay --node "$node" all/b/good.jsonl
expect 0 '^1 passed, 0 failed$' replay --node "$node" --match bytes all/b
expect 1 '^1 passed, 1 failed$' replay --node "$node" --jobs 2 all
expect 1 '^all/wrong\.jsonl:4: a different message came \(at 2 ms\)$' replay --node "$node" all
expect 1 'body\.at_ms: expected 3, got 2' replay --node "$node" all
expect 2 '^unreadable\.jsonl:1: "start" must be a list of strings, not "n1"$' replay --node "$node" unreadable.jsonl
expect 2 'there is no nowhere\.jsonl' replay --node "$node" nowhere.jsonl
expect 2 'required' replay
expect 2 'subcommand' 
expect 2 '^there is no command "repaly" \(did you mean replay\?\)$' repaly --update all
expect 2 '^there is no command "frobnicate"$' frobnicate
expect 2 'did you mean replay all/wrong\.jsonl' all/wrong.jsonl
expect 2 'did you mean --update' replay --udpate all
expect 2 'did you mean old_leader' run --print-scenario old-leader
expect 2 'match' replay --match roughly all
printf '' >empty.jsonl
expect 1 '^empty\.jsonl: the transcript expects no message' replay --node "$node" empty.jsonl
expect 1 '^empty\.jsonl: the transcript expects no message' replay --node "$node" --update empty.jsonl
expect 3 '/no/such/node' replay --node /no/such/node all/b
expect 0 'replay' --help
expect 0 '^Everyday commands:$' --help
expect 0 '^Commands for recordings:$' --help
expect 0 '^Everyday options of replay:$' -h
expect 0 '^Choosing transcripts:$' replay -h

expect 0 '^updated all/wrong\.jsonl\. Check each changed line, because the test now expects it:$' replay --node "$node" --update all
cmp all/wrong.jsonl "$conversation" || failures=$((failures + 1))

# Whatever a file is called, its name is shown as text, and the suggested commands work.
for name in "-it's \$(touch ran).jsonl" $'\e[2J\xff\n.jsonl'; do
  for accept in 'replay --update' 'review --accept'; do
    sed 's/"at_ms": 2}/"at_ms": 3}/' "$conversation" >"./$name"
    HARNESS_COMMAND=$harness expect 1 'accept it with: ' replay --node "$node" -- "$name"
    [[ $output != *$'\e'* ]] || failures=$((failures + 1))
    output=$(HARNESS_NODE=$node sh -c "$(sed -n 's/.*accept it with: //p' <<<"${output/replay --update/$accept}")")
    cmp "./$name" "$conversation" && [[ ! -e ran && $output != *$'\e'* ]] || failures=$((failures + 1))
  done
  rm "./$name"
done
for command in check diff merge replay report rerun shrink; do
  "$harness" $command $'\e[2J' 2>&1 | grep -q $'\e' && failures=$((failures + 1))
done

# Selection, repetition and results for CI.
expect 0 '^1 passed, 0 failed$' replay --node "$node" --name b/good all
expect 0 '^1 passed, 0 failed$' replay --node "$node" --note 'THREE nodes' all/b
expect 2 'none of the 2 transcripts has "goood" in its path' replay --node "$node" --name goood all
expect 0 '^0 passed, 0 failed$' replay --node "$node" --shard 3/3 all
expect 2 '"3/2" is not a shard' replay --node "$node" --shard 3/2 all
expect 0 '^ok +all/b/good\.jsonl +20 runs, [0-9]+ ms$' replay --node "$node" --repeat 20 all/b
expect 0 '^ +2 ms ← \{"src": "n1"' replay --node "$node" --trace all/b
expect 0 'passed' replay --node "$node" --junit results.xml all
python3 -c 'import xml.etree.ElementTree as tree; assert len(tree.parse("results.xml").findall(".//testcase")) == 2' ||
  failures=$((failures + 1))
# A picture changes neither the results nor the exit status, even if there is nothing to draw.
expect 2 '^0 passed, 1 failed$' replay --node "$node" --report run.html unreadable.jsonl
expect 1 'a picture of this run, for a browser: run\.html' replay --node "$node" --report run.html empty.jsonl
# In a terminal the results have colours, which a picture cannot show.
sed 's/"at_ms": 2}/"at_ms": 3}/' "$conversation" >coloured.jsonl
TERM=xterm script -qc "'$harness' replay --node '$node' --report coloured.html coloured.jsonl" /dev/null >told
if ! grep -qF $'\033[1mcoloured.jsonl:4: ' told || ! grep -qF '"coloured.jsonl:4: a different message came' coloured.html; then
  printf 'no colours, or colours in the picture:\n%s\n' "$(cat told)"
  failures=$((failures + 1))
fi
expect 0 '^0 accepted, 1 refused, 0 still pending$' review --refuse coloured
expect 2 '--to-ms is before --from-ms' report --from-ms 5 --to-ms 4 "$conversation"

expect 2 '--changes needs --change' explore --changes 1 --depth 3

# A number that would wrap around or be cut off is refused: otherwise nothing would run, and nothing fail.
for number in -1 99999999999999999999; do
  expect 2 'not in range' simulate --seed "$number" --sim-seconds 1
  expect 2 'not in range' explore --max-states "$number" --depth 1
done

# The program alone is enough, without its runfiles and without any settings.
mkdir alone
cp "$harness" "$conversation" alone
(cd alone && env -i ./harness replay --node "$node" conversation.jsonl) || failures=$((failures + 1))

# Its advice then names it as the user did.
(cd alone && env -i ./harness new first | grep -qx '  ./harness replay first.jsonl') || failures=$((failures + 1))
# An installed harness is in PATH, and Bazel has a command of its own.
mv alone/harness alone/tidemark-harness
(cd alone && env -i ./tidemark-harness new second | grep -qx '  tidemark-harness replay second.jsonl') ||
  failures=$((failures + 1))
expect 0 '^  bazel run //harness -- replay third\.jsonl$' new third

# What a failing replay leaves is shown, refused and accepted.
sed 's/"at_ms": 2}/"at_ms": 3}/' "$conversation" >all/wrong.jsonl
expect 0 '^no changes are pending$' review
expect 1 '^1 passed, 1 failed$' replay --node "$node" all
[[ -f all/wrong.jsonl.pending ]] || failures=$((failures + 1))
expect 0 'wrong\.jsonl:4: a different message came' diff
expect 2 'in a transcript with "good"' diff good
expect 2 'not a terminal' review
expect 0 '^0 accepted, 1 refused, 0 still pending$' review --refuse wrong
expect 1 '^0 passed, 1 failed$' replay --node "$node" --name wrong all
expect 0 '^1 accepted, 0 refused, 0 still pending$' review --accept wrong
cmp all/wrong.jsonl "$conversation" || failures=$((failures + 1))

# The report names the transcript as the user did, and "review" understands that.
mkdir -p deep
for name in ./all/wrong.jsonl "$PWD/all/wrong.jsonl" deep/../all/wrong.jsonl; do
  sed 's/"at_ms": 2}/"at_ms": 3}/' "$conversation" >all/wrong.jsonl
  expect 1 "accept it with: .* $name\$" replay --node "$node" "$name"
  (cd deep && expect 0 'different message' diff "../all/wrong.jsonl" && exit $failures) || failures=$((failures + 1))
  expect 0 '^1 accepted, 0 refused, 0 still pending$' review --accept "$name"
  expect 0 '^no changes are pending$' review
done

# Of a node that answers differently each time, no changes are kept: the next run would remove them.
cat >flaky_node.sh <<'FLAKY'
#!/bin/sh
echo >>starts
while read -r line; do
  case $line in
  *'"init"'*) echo '{"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1}}' ;;
  *) echo '{"src": "n1", "dest": "c1", "body": {"type": "starts", "in_reply_to": 1, "n": '"$(wc -l <starts)"'}}' ;;
  esac
done
FLAKY
chmod +x flaky_node.sh
cat >flaky.jsonl <<'FLAKY'
{"start": ["n1"]}
{"src": "c1", "dest": "n1", "body": {"type": "starts", "msg_id": 1}}
{"src": "n1", "dest": "c1", "body": {"type": "starts", "in_reply_to": 1, "n": "<3..>"}}
FLAKY
expect 1 '^FAILED +flaky\.jsonl +1 of 2 runs' \
  replay --node ./flaky_node.sh --clock real --repeat 2 --jobs 1 --timeout-ms 60000 flaky.jsonl
[[ ! -e flaky.jsonl.pending ]] || failures=$((failures + 1))
# A program in this folder needs no "./". By now the node has started often enough.
expect 0 '^ok +flaky\.jsonl' replay --node flaky_node.sh --clock real --timeout-ms 60000 flaky.jsonl
expect 0 '^ok +flaky\.jsonl' replay --node 'sh  flaky_node.sh' --clock real --timeout-ms 60000 flaky.jsonl
# A node is named as for `run`: also with --bin, with quotes, and without an executable bit.
install -m 644 flaky_node.sh 'plain node.sh'
expect 0 '^ok +flaky\.jsonl' replay --bin 'plain node.sh' --clock real --timeout-ms 60000 flaky.jsonl
expect 0 '^ok +flaky\.jsonl' replay --node 'sh "plain node.sh"' --clock real --timeout-ms 60000 flaky.jsonl
expect 1 'nothing to shrink' shrink --bin "$node" "$conversation"
# And `run` takes what `replay` takes. A program after -- overrides the variable.
expect 2 /no/such/flag run --node /no/such/flag
HARNESS_NODE=/no/such/variable expect 2 /no/such/variable run
HARNESS_NODE=/no/such/variable expect 2 /no/such/argument run -- /no/such/argument
HARNESS_NODE=./flaky_node.sh HARNESS_CLOCK=real expect 0 '^ok +flaky\.jsonl' replay --timeout-ms 60000 flaky.jsonl

# No command writes over what it reads, under any name.
cp "$conversation" input.jsonl
ln -s input.jsonl alias
for command in 'replay --junit' 'replay --report' 'report --out' 'check --report'; do
  read -ra words <<<"$command"
  HARNESS_NODE=$node expect 2 'would destroy input\.jsonl' "${words[@]}" alias input.jsonl
done
cmp input.jsonl "$conversation" || failures=$((failures + 1))

# These templates pass with any node that answers an echo.
for template in one-node peers; do
  expect 0 "^wrote new/$template\.jsonl$" new new/$template --template $template
done
expect 0 '^2 passed, 0 failed$' replay --node "$node" --match bytes new
expect 2 'exists already' new new/peers
expect 2 'one-node: a node, a request' new x --template y

sed 's/"at_ms": 2}/"at_ms": 3}/' "$conversation" >long.jsonl
expect 0 '^3 of 13 lines are left after [0-9]+ replays' shrink --node "$node" long.jsonl
expect 1 'nothing to shrink' shrink --node "$node" "$conversation"

# When a signal stops the harness, its nodes and files go too. This node tells where its stderr goes
# and holds a pipe open while it or its child lives.
cat >stuck_node.sh <<'STUCK'
#!/bin/sh
readlink /proc/$$/fd/2 >tell
exec 3>alive >/dev/null
sleep 1000 &
exec cat
STUCK
chmod +x stuck_node.sh
mkfifo tell alive
echo '{"start": ["n1"]}' >stuck.jsonl
for signal in INT TERM HUP; do
  "$harness" replay --node ./stuck_node.sh stuck.jsonl >/dev/null &
  pid=$!
  read -r file <tell
  exec 4<alive
  [ -e "$file" ] || { echo "no stderr at $file"; failures=$((failures + 1)); }
  kill -s $signal $pid
  wait $pid
  status=$?
  if [ $status -ne 130 ] || [ -e "$file" ]; then
    echo "SIG$signal: exited with $status, and $file may be left"
    failures=$((failures + 1))
  fi
  cat <&4  # ends when the node does
done

# Under `bazel run`, paths are relative to where the command was typed, or else to the workspace.
export BUILD_WORKSPACE_DIRECTORY=$PWD/all BUILD_WORKING_DIRECTORY=$PWD/all/b
expect 0 '^ok +good\.jsonl' replay --node "$node" good.jsonl
expect 0 '^ok .*wrong\.jsonl' replay --node "$node" wrong.jsonl

# But a golden_test names its transcript by the path in the workspace.
mkdir -p top/kv
sed 's/"at_ms": 2}/"at_ms": 3}/' "$conversation" | tee top/one.jsonl >top/kv/one.jsonl
export BUILD_WORKSPACE_DIRECTORY=$PWD/top BUILD_WORKING_DIRECTORY=$PWD/top/kv GOLDEN_TEST=//:one
expect 0 '^updated .*/top/one\.jsonl' replay --node "$node" --update one.jsonl
cmp top/one.jsonl "$conversation" || failures=$((failures + 1))
! cmp -s top/kv/one.jsonl "$conversation" || failures=$((failures + 1))

[ $failures -eq 0 ]
