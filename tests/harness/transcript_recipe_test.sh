#!/usr/bin/env bash
# Follows the recipe of docs/golden.md with the real node, and checks that the transcript that
# comes out tests its answers.
set -uo pipefail

harness=$PWD/harness/harness
node=$PWD/node/node
page=$PWD/docs/golden.md
cd "$TEST_TMPDIR" || exit 1

fail() {
  printf '%s\n' "$@"
  exit 1
}

# part FROM TO: prints the page's lines between these two.
part() {
  awk -v from="$1" -v to="$2" '$0 == from { inside = 1; next } inside && $0 == to { exit } inside' "$page"
}

part "\$ cat >first.jsonl <<'END'" END >recipe.jsonl
grep -q '"start": \["n1", "n2", "n3"\]' recipe.jsonl || fail 'is this the recipe?' "$(cat recipe.jsonl)"
! grep -q ryw_read_ok recipe.jsonl || fail 'the recipe has its last answer already:' "$(cat recipe.jsonl)"
requests=$(grep -c '"msg_id"' recipe.jsonl)

"$harness" replay --node "$node" recipe.jsonl >told && fail 'without its answers it passes' "$(cat told)"
"$harness" replay --node "$node" --update recipe.jsonl >told || fail 'the update fails' "$(cat told)"
part '$ harness replay --update first.jsonl' '```' | sed 's/first\.jsonl/recipe.jsonl/' >expected
diff <(grep -vE '^ok  |passed' expected) <(grep -vE '^ok  |passed' told) || fail 'the update prints something else than the page says'
[ "$(grep -c '"dest": "c1"' recipe.jsonl)" -eq "$requests" ] || fail 'not an answer for each request:' "$(cat recipe.jsonl)"

"$harness" replay --node "$node" --match bytes recipe.jsonl >told || fail 'what was written does not pass' "$(cat told)"
# Every answer is checked: if one is changed or removed, the replay fails.
for answer in $(grep -n '"dest": "c1"' recipe.jsonl | cut -d: -f1); do
  sed "${answer}s/_ok/_wrong/" recipe.jsonl >wrong.jsonl
  "$harness" replay --node "$node" wrong.jsonl >told && fail "a wrong line $answer passes"
  sed "${answer}d" recipe.jsonl >less.jsonl
  "$harness" replay --node "$node" less.jsonl >told && fail "without line $answer it passes"
done
echo 'all as the page says'
