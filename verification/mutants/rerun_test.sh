#!/usr/bin/env bash
# Records a node, and does the same again with a mutant. The first step with another output must be
# named, with its inputs. Without a mutant there is none.
set -uo pipefail
rerun=$PWD/verification/mutants/rerun
recording=$TEST_TMPDIR/n1

node/node --clock=virtual --record "$recording" >/dev/null <<'END' || exit 1
{"src": "c0", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1"]}}
{"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 1, "key": "x", "value": 1}}
{"src": "c0", "dest": "n1", "body": {"type": "advance", "msg_id": 2, "ms": 1000}}
{"src": "c1", "dest": "n1", "body": {"type": "cas", "msg_id": 2, "key": "x", "from": 2, "to": 3}}
{"src": "c0", "dest": "n1", "body": {"type": "advance", "msg_id": 3, "ms": 1000}}
END

said=$("$rerun" no_such_mutant "$recording" 2>&1)
[[ $? -eq 2 && $said == *no_such_mutant* ]] || { echo "it takes a mutant that there is not: $said"; exit 1; }
said=$("$rerun" none "$recording.missing" 2>&1)
[[ $? -eq 2 && $said == *missing* ]] || { echo "it does not say that there is no recording: $said"; exit 1; }
"$rerun" none "$recording" || { echo 'it differs without a mutant'; exit 1; }
said=$("$rerun" cas_ignores_value "$recording")
[ $? -eq 1 ] || { echo 'the mutant is not found'; exit 1; }
echo "$said"
for text in 'input     its records are on disk' 'expected  answers' 'holds 1, not 2' 'actual    answers' cas_ok; do
  [[ $said == *"$text"* ]] || { echo "it does not say: $text"; exit 1; }
done
