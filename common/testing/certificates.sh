#!/usr/bin/env bash
# Creates certificates for tests: those of tools/certs, and some that must be refused.
#
#   certificates.sh TOOLS-CERTS DIR
set -euo pipefail
"$1" "$2" n1 n2
cd "$2"
exec >openssl.log 2>&1

# request NAME PURPOSES ALTERNATIVE-NAMES
request() {
  openssl ecparam -name prime256v1 -genkey -noout -out "$1.key"
  openssl req -new -key "$1.key" -subj "/CN=$1" -out "$1.csr" -addext "extendedKeyUsage=$2" -addext "subjectAltName=$3"
}
# sign NAME CA DAYS
sign() {
  openssl x509 -req -in "$1.csr" -CA "$2.pem" -CAkey "$2.key" -days "$3" -copy_extensions copy -out "$1.pem"
}

request expired clientAuth URI:tidemark:access/admin
sign expired client-ca 0
request expired-node serverAuth,clientAuth URI:tidemark:node/n1
sign expired-node peer-ca 0
request no-access clientAuth URI:tidemark:access/everything
sign no-access client-ca 365
request named-like-a-node clientAuth URI:tidemark:node/n2
sign named-like-a-node client-ca 365

openssl ecparam -name prime256v1 -genkey -noout -out other-ca.key
openssl req -new -x509 -key other-ca.key -subj /CN=client-ca -days 365 -out other-ca.pem
request forged clientAuth URI:tidemark:access/admin
sign forged other-ca 365
request forged-node serverAuth,clientAuth URI:tidemark:node/n2
sign forged-node other-ca 365
openssl req -new -x509 -key forged.key -subj /CN=self-signed -days 365 -out self-signed.pem \
  -addext subjectAltName=URI:tidemark:access/admin

openssl ec -in admin.key -aes256 -passout pass:secret -out encrypted.key
echo "no certificate" >garbage.pem

# A CA file in which write.pem is revoked.
cat >ca.cnf <<'CNF'
[ca]
default_ca = d
[d]
database = index.txt
rand_serial = yes
default_md = sha256
default_crl_days = 30
copy_extensions = copy
policy = any
[any]
commonName = supplied
CNF
touch index.txt
openssl ca -config ca.cnf -cert client-ca.pem -keyfile client-ca.key -revoke write.pem
openssl ca -config ca.cnf -cert client-ca.pem -keyfile client-ca.key -gencrl -out crl.pem
cat client-ca.pem crl.pem >client-ca-with-revocation.pem

# openssl x509 cannot set the first day.
request later clientAuth URI:tidemark:access/admin
openssl ca -batch -config ca.cnf -cert client-ca.pem -keyfile client-ca.key -notext -outdir . -startdate 21000101000000Z \
  -enddate 21010101000000Z -in later.csr -out later.pem
request elsewhere serverAuth DNS:db1.example
sign elsewhere client-ca 365
