#!/usr/bin/env bash
# A cluster on several machines needs certificates with their names, and more of them when it grows.
set -euo pipefail

certs=$PWD/tools/certs
cd "$TEST_TMPDIR"
fail() { echo "$*" >&2; exit 1; }

# verify NAME CA OPTION...
verify() { openssl verify -CAfile "certs/$2.pem" "${@:3}" "certs/$1.pem" >&2 || fail "$1: $*"; }

"$certs" certs n1=db1 n2=db2.example.com,10.0.0.2,fd00::2 n3
verify n1-client client-ca -verify_hostname db1
verify n1-client client-ca -verify_hostname localhost
for address in 127.0.0.1 10.0.0.2 fd00::2; do verify n2-client client-ca -verify_ip $address; done
verify n2-client client-ca -verify_hostname db2.example.com
verify n3-client client-ca -verify_hostname localhost
verify n1 peer-ca

cp -r certs before
"$certs" certs n4=db4 n1=db9
verify n4 peer-ca
verify n4-client client-ca -verify_hostname db4
verify n1-client client-ca -verify_hostname db9
for same in client-ca.pem peer-ca.pem n1-client.key n2-client.pem; do cmp "certs/$same" "before/$same"; done

mkdir other
"$certs" other n1 2>/dev/null && fail "it wrote into a directory of others"
[ -z "$(ls other)" ] || fail "it left files there: $(ls other)"
