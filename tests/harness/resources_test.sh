#!/usr/bin/env bash
# If a program gets no memory, thread or descriptor, or a file may not grow, it says so in one
# sentence and exits with a status for that.
source tests/rig/common.sh

no_resources=8
strace=(strace -f -qq -o /dev/null -E LSAN_OPTIONS=detect_leaks=0) # LeakSanitizer cannot run under it
init='{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}'
write='{"src":"c1","dest":"n1","body":{"type":"write","msg_id":2,"key":"x","value":1}}'

printf '%s\n' "$init" '{"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 0}}' >transcript.jsonl

# --- No thread. The node starts one for its log, two for its disk, and one more if it has jemalloc ---
threads=3
if grep -q '<jemalloc>' "$node"; then threads=4; fi
for nth in $(seq $threads); do
  { echo "$init"; echo "$write"; } | "${strace[@]}" -e trace=clone,clone3 -e "inject=clone,clone3:error=EAGAIN:when=$nth" \
    "$node" --data-dir "threads$nth" 2>errors >output
  ends $no_resources "node, thread $nth"
  says 'tidemark error: the operating system refuses a call: Resource temporarily unavailable' "node, thread $nth"
done
"${strace[@]}" -e trace=clone,clone3 -e 'inject=clone,clone3:error=EAGAIN:when=1+' "$harness" explore --depth=6 2>errors >output
ends $no_resources 'harness explore, no thread'
says 'harness: the operating system refuses a call: Resource temporarily unavailable; it stops. Allow it more threads' 'harness explore, no thread'
"${strace[@]}" -e trace=clone,clone3 -e 'inject=clone,clone3:error=EAGAIN:when=1+' "$harness" simulate --sim-seconds=1 2>errors >output
ends bad 'harness simulate, no process'
[ -s errors ] || fail 'harness simulate, no process: no sentence'
echo 'write x 1' | "${strace[@]}" -e trace=clone,clone3,vfork,fork -e 'inject=clone,clone3,vfork,fork:error=EAGAIN:when=1+' "$client" --nodes 1 --node "$node" 2>errors >output
ends 3 'client_cli, no process'
says 'cannot fork' 'client_cli, no process'

# --- No descriptor. Whichever one is refused, the program ends in an orderly way ---
{ echo "$init"; echo "$write"; } >requests
echo 'write x 1' >commands
# limited N INPUT WHAT PROGRAM...: runs the program with INPUT as its stdin and with descriptors
# below N only.
limited() {
  prlimit --nofile="$1" "${@:4}" <"$2" >output 2>errors
  local came=$?
  [ $came -lt 128 ] || fail "$3, $1 descriptors: ended with $came" "$(cat errors)"
  [ $came -eq 0 ] || [ -s errors ] || [ -s output ] || fail "$3, $1 descriptors: no sentence"
}
for limit in 3 4 5 6 7 8 9 10 11 12; do
  limited $limit requests node "$node" --data-dir "descriptors$limit"
  limited $limit commands client_cli "$client" --nodes 1 --node "$node"
  limited $limit /dev/null 'harness check' "$harness" check "$testdata/histories/sessions.history"
  limited $limit /dev/null 'harness replay' "$harness" replay --node "$node" transcript.jsonl
  limited $limit /dev/null 'harness simulate' "$harness" simulate --sim-seconds 1 --jobs 1
done

# --- A disk that hangs. A node that is told to stop then must end all the same ---
"${strace[@]}" -o syncs -e 'trace=fdatasync,?alarm,setitimer' -e 'inject=fdatasync:delay_enter=3600s:when=40+' \
  bash -c 'echo $$ >pid && exec "$@"' - \
  "$node" serve --id n1 --cluster n1=127.0.0.1 --bootstrap --client-listen 127.0.0.1:0 --peer-listen 127.0.0.1:0 --data-dir hangs 2>errors &
tracer=$!
python3 - <<'PY' || fail 'node serve: its disk does not hang'
import collections, re, select, socket, sys, time
port = None
while not port:
    port = re.search(r"clients on 127.0.0.1:(\d+)", open("errors").read())
    time.sleep(0.01)
client = socket.create_connection(("127.0.0.1", int(port[1])), timeout=120)
for i in range(200):
    client.sendall(b'{"body": {"type": "write", "msg_id": 1, "key": 1, "value": 1}}\n')
    while not select.select([client], [], [], 0.01)[0]:
        # strace counts the calls of each thread, and logs a call before the delay.
        if 40 in collections.Counter(re.findall(r"(\d+) +fdatasync\(", open("syncs").read())).values():
            sys.exit(0)
    client.recv(65536)
sys.exit(1)
PY
pid=$(<pid)
kill "$pid"
mkfifo pause # nothing comes out of it
deadline=$((SECONDS + 120))
# Then it is a zombie, because strace does not let go of the thread that hangs.
until grep -q '^State:.*zombie' "/proc/$pid/status"; do
  [ $SECONDS -lt $deadline ] || { fail 'node serve: it does not end while its disk hangs' "$(cat errors)"; break; }
  read -rt 0.05 <>pause
done
kill -9 "$pid" $tracer
wait $tracer
# The kernel keeps the time, so the timer's argument shows the limit on a machine of any speed.
grep -qE 'alarm\(5\b|it_value=\{tv_sec=5,' syncs || fail 'node serve: its limit is not five seconds' "$(grep -v fdatasync syncs)"

# --- A file that may not grow ---
(ulimit -f 1 && exec "$harness" simulate --sim-seconds 5 --history history --jobs 1 >output 2>errors)
ends bad 'harness simulate --history, ulimit -f'
[ -s errors ] || fail 'harness simulate --history, ulimit -f: no sentence'

# --- No memory. (Sanitizers need more than any such limit allows) ---
if ! grep -q __asan_init "$node" && ! grep -q __tsan_init "$node"; then
  {
    echo "$init"
    awk 'BEGIN { text = "v"; while (length(text) < 500000) text = text text; for (i = 0; i < 400; ++i) print "{\"src\":\"c1\",\"dest\":\"n1\",\"body\":{\"type\":\"write\",\"msg_id\":" i + 2 ",\"key\":\"k" i "\",\"value\":\"" text "\"}}" }'
  } >large
  (ulimit -v 300000 && exec "$node" <large >output 2>errors)
  ends $no_resources 'node, ulimit -v'
  says 'tidemark error: the system refuses more memory; it stops' 'node, ulimit -v'
  # least PROGRAM: sets `limit` to the thousands of KiB with which it just starts.
  least() {
    limit=40000
    while prlimit --as=$(((limit - 1000) * 1024)) "$1" --help >output 2>errors; do limit=$((limit - 1000)); done
  }
  least "$harness"
  for limit in $limit $((limit + 1000)) $((limit + 2000)) $((limit + 4000)) $((limit + 6000)); do
    (ulimit -v $limit && exec "$harness" simulate --sim-seconds 10 --seeds 2 --jobs 1 >output 2>errors)
    came=$?
    [ $came -ne 1 ] && [ $came -lt 128 ] || fail "harness simulate, ulimit -v $limit: ended with $came" "$(cat output errors)"
  done
  # Less and less, until the system cannot even load the program. Just above that, memory runs out
  # before main. The loader may crash too, so it is asked whether it has called any constructor.
  for program in "$node" "$client" "$harness"; do
    least "$program"
    for ((came = 0; came == 0 || came == no_resources; limit -= 40)); do
      prlimit --as=$((limit * 1024)) env LD_DEBUG=libs "$program" --help >output 2>errors
      came=$?
    done
    if grep -q 'calling init' errors || ! grep -q 'find library' errors; then
      fail "${program##*/} --help, ulimit -v $((limit + 40)): ended with $came" "$(tail errors)"
    fi
  done
  (ulimit -v 120000 && exec "$harness" explore --depth=11 >output 2>errors)
  ends $no_resources 'harness explore, ulimit -v'
  says 'harness: the system refuses more memory' 'harness explore, ulimit -v'
fi

finish
