#!/usr/bin/env bash
# Connects to a node with wrong certificates, tokens and protocols. Each attempt must be refused with a
# text that tells a person what is wrong, on both sides, and the node must go on serving others. A node
# that is started with wrong settings must say in one sentence what to do.
set -uo pipefail

node=$PWD/node/node
client=$PWD/client_cli/client_cli
certificates=$PWD/common/testing/certificates.sh
tools=$PWD/tools
export HOME=$TEST_TMPDIR TMPDIR=$TEST_TMPDIR
cd "$TEST_TMPDIR" || exit 1
exec </dev/null
mkfifo pause # nothing comes out of it

"$certificates" "$tools/certs" certs || { cat certs/openssl.log; exit 1; }
cp certs/read.pem certs/mixed.pem
cp certs/write.key certs/mixed.key
umask 077
reader=$("$tools/token" tokens reader read)
writer=$("$tools/token" tokens writer write)
other=$("$tools/token" tokens other read)

failures=0
count=0
fail() {
  printf '%s\n' "$@" ''
  failures=$((failures + 1))
}

# await FILE LINES TEXT: waits until the file contains the text behind its first LINES lines.
await() {
  local deadline=$((SECONDS + 20))
  until tail -n "+$(($2 + 1))" "$1" | grep -F -- "$3" >/dev/null; do
    [ $SECONDS -lt $deadline ] || return 1
    read -rt 0.05 <>pause
  done
  return 0
}

# --- The node ---

secure=(
  --client-cert certs/n1-client.pem --client-key certs/n1-client.key --client-ca certs/client-ca.pem --tokens tokens
  --peer-cert certs/n1.pem --peer-key certs/n1.key --peer-ca certs/peer-ca.pem
)

export TIDEMARK_CLIENT_LISTEN=127.0.0.1:0 TIDEMARK_PEER_LISTEN=127.0.0.1:0 TIDEMARK_IN_MEMORY=true

# start FLAG…: starts n1, and sets its ports. It logs at most ten different texts of a kind in a minute, so it is
# started several times.
start() {
  flags=("$@")
  : >log
  "$node" serve --id n1 --cluster n1=127.0.0.1 --bootstrap "$@" 2>>log &
  pid=$!
  await log 0 'n1 leads' || fail 'n1 does not start:' "$(cat log)"
  port=$(sed -n 's/.*listens for clients on 127.0.0.1:\([0-9]*\) .*/\1/p' log)
  peer_port=$(sed -n 's/.*for nodes on 127.0.0.1:\([0-9]*\)$/\1/p' log)
}

restart() {
  kill $pid
  wait $pid || fail "n1 ended with $?:" "$(cat log)"
  start "${flags[@]}"
}

# stop FLAG…: a client with these flags must still be served, and the node must end as it should.
stop() {
  "$client" --connect "127.0.0.1:$port" "$@" write x 1 >/dev/null 2>said || fail 'n1 does not serve others:' "$(cat said log)"
  kill $pid
  wait $pid || fail "n1 ended with $?:" "$(cat log)"
}

# refused WHAT SAID LOGGED COMMAND…: the command must print SAID, and n1 must log LOGGED.
refused() {
  local what=$1 said=$2 logged=$3 before
  shift 3
  [ "$1" != peer ] || restart # because a node tries again and again
  before=$(wc -l <log)
  "$@" >said 2>&1
  [ -z "$said" ] || grep -qaF -- "$said" said || fail "$what: the other side is not told \"$said\" but:" "$(tr -d '\0' <said)"
  [ -z "$logged" ] || await log "$before" "$logged" || fail "$what: n1 does not log \"$logged\" but:" "$(tail -n "+$((before + 1))" log)"
  count=$((count + 1))
}

# --- Those who connect to it ---

plainly() { "$client" --connect "127.0.0.1:$port" "$@"; }
# with CA NAME COMMAND…: a client that trusts this CA and has this certificate.
with() {
  local ca=$1 name=$2
  shift 2
  plainly --ca "certs/$ca.pem" --cert "certs/$name.pem" --key "certs/$name.key" "$@"
}
# token TOKEN COMMAND…: a client with this token.
token() {
  rm -f token
  printf '%s' "$1" >token
  shift
  plainly --ca certs/client-ca.pem --token-file token "$@"
}
# raw PORT BYTES [CA [CERTIFICATE]]: sends the bytes, over TLS if there is a CA, and prints what comes.
raw() {
  python3 - "$@" <<'PY'
import contextlib, socket, ssl, sys
port, data, ca, certificate = (sys.argv[1:] + ["", ""])[:4]
connection = socket.create_connection(("127.0.0.1", int(port)))
try:
    if ca:
        context = ssl.create_default_context(cafile=f"certs/{ca}.pem")
        context.check_hostname = False
        if certificate:
            context.load_cert_chain(f"certs/{certificate}.pem", f"certs/{certificate}.key")
        connection = context.wrap_socket(connection)
    with contextlib.suppress(OSError):  # it may be closed, but not before it says why
        connection.sendall(data.encode("latin1").decode("unicode_escape").encode("latin1"))
        socket.socket.shutdown(connection, socket.SHUT_WR)  # that of TLS connections ends the encryption
    while received := connection.recv(65536):
        sys.stdout.buffer.write(received)
except OSError as error:
    print(error)
PY
}
# connected TOKEN COMMAND: a client that has shown its token. Runs the command and prints what comes until the
# connection ends.
connected() {
  python3 - "$port" "$@" <<'PY'
import json, socket, ssl, subprocess, sys
port, token, command = sys.argv[1:]
context = ssl.create_default_context(cafile="certs/client-ca.pem")
context.check_hostname = False
connection = context.wrap_socket(socket.create_connection(("127.0.0.1", int(port)), timeout=20))
connection.sendall(json.dumps({"body": {"type": "auth", "msg_id": 1, "token": token}}).encode() + b"\n")
connection.recv(65536)
subprocess.run(["bash", "-c", command], check=True)
while received := connection.recv(65536):
    sys.stdout.buffer.write(received)
PY
}
# lines BODY…: sends requests over TLS without a certificate.
lines() { raw "$port" "$(printf '{"body": {"msg_id": 1, %s}}\\n' "$@")" client-ca; }
# peer port|peer_port [CERTIFICATE]: another node, until it has complained about its connection to this port of n1.
peer() {
  local security=()
  [ $# -lt 2 ] || security=(--peer-cert "certs/$2.pem" --peer-key "certs/$2.key" --peer-ca certs/peer-ca.pem)
  : >peer_log
  "$node" serve --id n2 --cluster "n1=127.0.0.1:${!1},n2=127.0.0.1:1" "${security[@]}" 2>>peer_log &
  await peer_log 0 'no connection to n1'
  kill $!
  wait $!
  cat peer_log
}
# stranger: the same for a node that has a cluster of its own.
stranger() (
  unset TIDEMARK_IN_MEMORY
  export TIDEMARK_DATA_DIR=elsewhere
  "$node" serve --id n2 --cluster n2=127.0.0.1 --bootstrap 2>own_log &
  await own_log 0 'n2 leads'
  # Only then the cluster is on its disk for certain.
  "$client" --connect "127.0.0.1:$(sed -n 's/.*listens for clients on 127.0.0.1:\([0-9]*\) .*/\1/p' own_log)" write x 1
  kill $!
  wait $!
  peer peer_port n2
)

# --- Certificates ---

unknown='does not know who signed this certificate'
wrong_ca='its certificate was not signed by the CA in'

start "${secure[@]}"
refused 'a certificate of another CA' "$unknown" "$wrong_ca" with client-ca forged get x
cp certs/forged.key certs/self-signed.key
refused 'a self-signed certificate' "$unknown" "$wrong_ca" with client-ca self-signed get x
refused 'the certificate that a node has for its peers' "$unknown" "$wrong_ca" with client-ca n2 get x
refused 'the certificate that a node has for clients' 'is for another purpose' 'is for another purpose' with client-ca n2-client get x
refused 'a certificate from the future' 'its log says why' 'not valid yet: compare the clocks' with client-ca later get x
refused 'a client of another CA' "$wrong_ca" "$unknown" with other-ca read get x
refused 'TLS 1.2' 'alert protocol version' 'it does not speak TLS 1.3' openssl s_client -tls1_2 -connect "127.0.0.1:$port"
refused 'a client without TLS' 'accepts connections with TLS only' 'it does not speak TLS' plainly get x
refused 'half a handshake' '' 'the handshake was not finished' raw "$port" '\x16\x03\x01\x02\x00\x01'
stop --ca certs/client-ca.pem --cert certs/write.pem --key certs/write.key

start "${secure[@]}"
refused 'garbage in place of a handshake' '' 'it does not speak TLS' raw "$port" '\x16\x03\x01garbage\xff\xff'
refused 'HTTP' 'with TLS only' 'it does not speak TLS' raw "$port" 'GET / HTTP/1.1\r\n\r\n'
refused 'HTTPS' 'HTTP/1.1 400 Bad Request' 'does not speak HTTP here' \
  raw "$port" 'POST / HTTP/1.1\r\n\r\n{"body": {"type": "read", "msg_id": 1, "key": "x"}}\n' client-ca admin
refused 'a node without TLS at the port for clients' 'accepts connections with TLS only' 'it does not speak TLS' peer port
refused 'a node at the port for clients' "$wrong_ca" "$unknown" peer port n2
refused 'an expired certificate' 'has expired: renew it' '' with client-ca expired get x
refused 'the key of another certificate' 'It has to be that of certs/mixed.pem' '' with client-ca mixed get x
refused 'a missing key' 'No such file or directory' '' plainly --ca certs/client-ca.pem --cert certs/read.pem --key missing get x
cp certs/client-ca.pem ca-without-revocation.pem
cp certs/client-ca-with-revocation.pem certs/client-ca.pem
kill -HUP $pid
await log 0 'were reloaded' || fail 'n1 does not reload its certificates'
refused 'a revoked certificate' 'the other side has this certificate revoked' 'its certificate is revoked' with client-ca write get x
stop --ca certs/client-ca.pem --cert certs/admin.pem --key certs/admin.key
cp ca-without-revocation.pem certs/client-ca.pem

start --client-cert certs/elsewhere.pem --client-key certs/elsewhere.key
refused 'a node with the certificate of another host' 'does not name the host 127.0.0.1' \
  'the other side refuses this certificate' plainly --ca certs/client-ca.pem get x
kill $pid
wait $pid

start "${secure[@]}"
refused 'a node without a certificate' 'certificate required' 'it has shown no certificate' raw "$peer_port" 'tidemark' peer-ca
refused 'a client at the port for nodes' "$wrong_ca" "$unknown" "$client" --connect "127.0.0.1:$peer_port" --ca certs/client-ca.pem get x
refused 'a client without TLS at the port for nodes' 'accepts other nodes with TLS only' 'it does not speak TLS' \
  "$client" --connect "127.0.0.1:$peer_port" get x
refused 'HTTPS at the port for nodes' 'start the node with --http-listen' 'this is the port for nodes' \
  raw "$peer_port" 'GET / HTTP/1.1\r\n\r\n' peer-ca n2
refused 'a node of another CA' "$unknown" "$wrong_ca" peer peer_port forged-node
refused 'a client that is named like a node' "$unknown" "$wrong_ca" peer peer_port named-like-a-node
refused 'a node without TLS' 'start them with --peer-cert' 'it does not speak TLS' peer peer_port
refused 'a node of another cluster' 'is in the wrong cluster' 'is in the wrong cluster' stranger
stop --ca certs/client-ca.pem --cert certs/write.pem --key certs/write.key

start
refused 'TLS with a node that has none' 'it does not speak TLS' 'n1 was started without --client-cert' plainly --ca certs/client-ca.pem get x
refused 'a web page that sends a write' 'does not speak HTTP here' 'does not speak HTTP here' \
  raw "$port" 'POST / HTTP/1.1\r\nHost: localhost\r\n\r\n{"body": {"type": "write", "msg_id": 1, "key": "x", "value": 1}}\n'
refused 'a web page with a method of its own' 'does not speak HTTP here' 'does not speak HTTP here' \
  raw "$port" 'x / HTTP/1.1\r\nHost: localhost\r\n\r\n{"body": {"type": "write", "msg_id": 1, "key": "x", "value": 1}}\n'
refused 'a client at the port for nodes, without TLS' 'the command line and the C++ library use' 'this is the port for nodes' \
  "$client" --connect "127.0.0.1:$peer_port" get x
refused 'a node with TLS, and one without' 'it does not speak TLS' 'the node was started without --peer-cert' peer peer_port n2
refused 'a node at the port for clients, without TLS' 'name the one for nodes' 'name the one for nodes' peer port
stop
certificates_refused=$count

# --- Access ---

count=0
invalid='the token is not valid'
# auth TOKEN: the body of a request, without its braces. TOKEN is JSON.
auth() { printf '"type": "auth", "token": %s' "$1"; }

start "${secure[@]}"
refused 'neither a token nor a certificate' 'this connection has \"none\"' 'needs the access' lines '"type": "read", "key": "x"'
refused 'a certificate that gives no access' 'this connection has "none"' 'needs the access' with client-ca no-access get x
refused 'a reader that writes' 'needs the access "write", and this connection has "read"' 'needs the access "write"' token "$reader" write x 1
refused 'a reader that deletes' 'needs the access "write"' 'needs the access "write"' token "$reader" delete x
refused 'a certificate for reading that writes' 'needs the access "write"' 'needs the access "write"' with client-ca read write x 1
refused 'an unknown token' "$invalid" "$invalid" token "nobody.${reader#*.}" get x
refused 'a wrong secret' "$invalid" "$invalid" token "reader.${writer#*.}" get x
stop --ca certs/client-ca.pem --cert certs/write.pem --key certs/write.key

start "${secure[@]}"
refused 'a part of the secret' "$invalid" "$invalid" token "${reader%?}" get x
refused 'a token with a word behind it' "$invalid" "$invalid" token "$reader x" get x
refused 'a token without an id' "$invalid" "$invalid" token "${reader#*.}" get x
refused 'the hash of the secret' "$invalid" "$invalid" token "reader.$(sed -n 's/^reader read //p' tokens)" get x
refused 'an empty token' 'a string that is not empty' 'a string that is not empty' lines "$(auth '""')"
refused 'a token that is no string' 'body.token' 'body.token' lines "$(auth 5)"
refused 'a request behind a wrong token' 'this connection has \"none\"' 'needs the access' lines "$(auth '"reader.x"')" '"type": "read", "key": "x"'
stop --ca certs/client-ca.pem --cert certs/write.pem --key certs/write.key

start "${secure[@]}"
wrong=$(auth '"reader.x"')
refused 'a fourth attempt' "$invalid" "disconnected the client" lines "$wrong" "$wrong" "$wrong" "$(auth "\"$reader\"")"
grep -q auth_ok said && fail 'A client may guess tokens as often as it likes.'
refused 'a node that has joined as a client' 'unknown request type \"append_entries\"' 'unknown request type' lines '"type": "append_entries"'
refused 'a client that founds a cluster' 'unknown request type \"init\"' 'unknown request type' lines '"type": "init", "node_id": "n1", "node_ids": ["n1"]'
chmod 644 token
refused 'a token that everybody can read' 'chmod o-r token' '' plainly --insecure-network --token-file token get x
refused 'no file with a token' 'there is no token in missing' '' plainly --insecure-network --token-file missing get x
sed -i /reader/d tokens
kill -HUP $pid
await log 0 'were reloaded' || fail 'n1 does not reload its tokens'
refused 'a token that was removed' "$invalid" "$invalid" token "$reader" get x
cp certs/n1-client.pem good.pem
refused 'a token that is revoked while a certificate is unusable' 'is not accepted any more' \
  'former certificate for clients stays in use' connected "$other" \
  "cp certs/garbage.pem certs/n1-client.pem; sed -i /other/d tokens; kill -HUP $pid"
cp good.pem certs/n1-client.pem
echo nonsense >>tokens
refused 'a malformed file of tokens' '' 'tokens, line 2: expected ID read|write|admin HASH' kill -HUP $pid
sed -i /nonsense/d tokens
stop --ca certs/client-ca.pem --token-file <(printf '%s' "$writer")

start
refused 'a token for a node that knows none' 'n1 was started without --tokens' '' plainly --insecure-network --token-file <(printf '%s' "$writer") get x
stop

# --- Too many connections ---

# crowd: connects 500 times to the port for nodes, and then writes 10 MB.
crowd() {
  python3 - "$port" "$peer_port" <<'PY'
import json, socket, sys
port, peer_port = map(int, sys.argv[1:])
crowd = [socket.create_connection(("127.0.0.1", peer_port)) for _ in range(500)]
client = socket.create_connection(("127.0.0.1", port), timeout=20)
replies = client.makefile()
for i in range(20):
    write = {"type": "write", "msg_id": i, "key": i, "value": "x" * 500_000}
    client.sendall(json.dumps({"body": write}).encode() + b"\n")
    print(replies.readline(), end="")
PY
}

printf '#!/usr/bin/env bash\nulimit -n 400\nexec %q "$@"\n' "$node" >limited
chmod +x limited
unset TIDEMARK_IN_MEMORY
node=./limited start --data-dir crowded --segment-bytes 4194304 --io-threads 4
refused 'a crowd at the port for nodes' '"in_reply_to": 19, "msg_id": 19, "commit_index"' 'there are too many' crowd
stop
export TIDEMARK_IN_MEMORY=true

# --- Wrong settings ---

# explained STATUS SENTENCE FLAG…: the node must exit with this status and say this in one line.
explained() {
  local status=$1 sentence=$2 came
  shift 2
  "$node" serve --id n1 --cluster n1=127.0.0.1 "$@" 2>said
  came=$?
  [ $came -eq "$status" ] || fail "\"$sentence\": ended with $came, not $status"
  { grep -qF -- "$sentence" said && [ "$(wc -l <said)" = 1 ]; } || fail "the node does not say \"$sentence\" in one line but:" "$(cat said)"
}
# clients CERTIFICATE KEY: flags.
clients() { set -- --client-cert "certs/$1.pem" --client-key "certs/$2.key"; flags=("$@"); }
peers() { flags=(--peer-cert "certs/$1.pem" --peer-key "certs/$1.key" --peer-ca "certs/$2.pem"); }

explained 9 '"nowhere.invalid" is not a known host' --client-listen nowhere.invalid
explained 9 'this machine does not have that address: name one that it has' --peer-listen 192.0.2.1
explained 2 'has 300 bytes, and may have 255 at most' --cluster "$(printf 'n%.0s' {1..300})=127.0.0.1"
explained 2 '--advertise-client: "\xff:1" is no address' --advertise-client $'\xff:1'
explained 2 'everything would be sent there unencrypted: use --client-cert and --client-key' --client-listen 0.0.0.0:0
explained 2 'clients cannot authenticate without TLS' --tokens tokens
explained 2 '--client-ca needs --client-cert and --client-key' --client-ca certs/client-ca.pem
explained 2 '--client-ca needs --client-cert and --client-key' --client-ca certs/client-ca.pem --insecure-network
explained 2 'give both or none' --client-cert certs/n1-client.pem
explained 2 'give all of them or none' --peer-cert certs/n1.pem
clients expired expired && explained 2 'certs/expired.pem has expired: renew it' "${flags[@]}"
clients n1-client n2-client && explained 2 'It has to be that of certs/n1-client.pem' "${flags[@]}"
clients admin encrypted && explained 2 'without a password' "${flags[@]}"
clients missing admin && explained 2 'cannot use the certificate in certs/missing.pem: No such file' "${flags[@]}"
peers n2 peer-ca && explained 2 'is not the certificate of n1' "${flags[@]}"
peers n1 garbage && explained 2 "It has to have the CA's certificate, in PEM" "${flags[@]}"

# Only a node with TLS needs OpenSSL.
mkdir damaged
: >damaged/libssl.so.3
clients n1-client n1-client
LD_LIBRARY_PATH=damaged explained 8 'OpenSSL: damaged/libssl.so.3: file too short' "${flags[@]}"
LD_LIBRARY_PATH=damaged explained 9 '"nowhere.invalid" is not a known host' --client-listen nowhere.invalid

echo "$certificates_refused wrong certificates and protocols, and $count wrong tokens and requests were refused"
[ "$certificates_refused" -ge 25 ] && [ "$count" -ge 15 ] || fail 'Some were left out.'
[ $failures -eq 0 ]
