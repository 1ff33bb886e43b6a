#!/usr/bin/env bash
# Creates CAs, certificates and revocation lists for tls_test.cc.
#
#   chains_for_test.sh DIR
set -euo pipefail
mkdir -p "$1"
cd "$1"
exec >openssl.log 2>&1

# The key is the same for all but the CAs.
openssl ecparam -name prime256v1 -genkey -noout -out leaf.key
openssl ec -in leaf.key -aes256 -passout pass:'se cret' -out encrypted.key

# signs CA ARGUMENT...: openssl ca with a database of its own for each CA.
signs() {
  local ca=$1
  shift
  touch "$ca.index"
  printf '%s\n' '[ca]' 'default_ca=c' '[c]' "database=$ca.index" "serial=$ca.serial" 'default_md=sha256' 'policy=p' \
    'unique_subject=no' 'copy_extensions=copy' 'default_days=365' 'default_crl_days=100' '[p]' 'commonName=supplied' >cnf
  [ -f "$ca.serial" ] || echo 01 >"$ca.serial"
  openssl ca -batch -notext -outdir . -config cnf -cert "$ca.pem" -keyfile "$ca.key" "$@"
}
# root NAME: it has the same number as the first certificate that it signs.
root() {
  openssl ecparam -name prime256v1 -genkey -noout -out "$1.key"
  openssl req -new -x509 -key "$1.key" -subj "/CN=$1" -set_serial 1 -days 3650 -out "$1.pem"
}
# leaf FILE CA EXTENSION [ARGUMENT...]
leaf() {
  openssl req -new -key leaf.key -subj /CN=db.example -addext "$3" -out request
  signs "$2" -in request -out "$1.pem" "${@:4}"
}

root root
root stranger
openssl req -new -x509 -key root.key -subj /CN=root -days 10 -out brief-root.pem
openssl req -new -x509 -key stranger.key -subj /CN=lasting -days 5000 -out lasting.pem
openssl ecparam -name prime256v1 -genkey -noout -out issuer.key
openssl req -new -key issuer.key -subj /CN=issuer -addext basicConstraints=critical,CA:TRUE -out request
signs root -in request -out issuer.pem -days 3000

host=subjectAltName=DNS:db.example
leaf by-root root "$host"
leaf by-issuer issuer "$host"
leaf by-stranger stranger "$host"
leaf renewed root subjectAltName=DNS:db.example,URI:test:renewed
leaf only-uri root subjectAltName=URI:tidemark:access/read
leaf only-common-name root keyUsage=digitalSignature
leaf only-server root extendedKeyUsage=serverAuth
leaf only-client root extendedKeyUsage=clientAuth
leaf later root "$host" -startdate 21000101000000Z -enddate 21010101000000Z

outdated=(-crl_lastupdate 20200101000000Z -crl_nextupdate 20200201000000Z)
signs root -gencrl -out empty-list.pem
signs root -gencrl "${outdated[@]}" -out outdated-empty-list.pem
signs root -revoke issuer.pem
signs root -gencrl -out list.pem
openssl crl -in list.pem -outform DER -out der-list.pem
{
  printf %s "$(cat root.pem)"
  sed '2,$s/.*/  &\r/' list.pem
} >pasted.pem
signs root -gencrl "${outdated[@]}" -out outdated-list.pem
