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

# dated FILE NAME KEY CA BEGIN END [ARGUMENT...]: valid from day BEGIN to day END, counted from the time in the file
# "today". A root is its own CA. A key other than "leaf" makes the certificate a CA.
date +%s >today
day() { date -ud "@$(($(<today) + $1 * 86400))" +%Y%m%d%H%M%SZ; }
dated() {
  local extension=basicConstraints=critical,CA:TRUE arguments=("${@:7}")
  [ "$3" != leaf ] || extension=$host
  [ "$1" != "$4" ] || arguments+=(-selfsign)
  [ -f "$3.key" ] || openssl ecparam -name prime256v1 -genkey -noout -out "$3.key"
  [ "$1" = "$3" ] || cp "$3.key" "$1.key"
  openssl req -new -key "$1.key" -subj "/CN=$2" -addext "$extension" -out request
  signs "$4" -in request -out "$1.pem" -startdate "$(day "$5")" -enddate "$(day "$6")" "${arguments[@]}"
}
dated old team old old -3640 10
dated same-key team old same-key -1 3650
dated after-a-gap team old after-a-gap 15 3650
dated new team new new -1 3650
dated other other other other -1 3000
dated lapsed lapsed lapsed lapsed -3650 -3
dated middle middle middle old -1 200
dated brief-middle middle middle new -80 5
for ca in old new middle lapsed; do dated "by-$ca" db.example leaf $ca -1 100; done
echo authorityKeyIdentifier=none >no-key-id
dated no-key-id db.example leaf old -1 100 -extfile no-key-id
dated daily db.example leaf old 0 1
for days in 1 7 90 365 3650; do dated "days-$days" db.example leaf new 0 $days; done
