#!/bin/bash
# Regenerates the keystores in this directory. Needs keytool, and OpenSSL 3.4 or later with its legacy provider.
set -euo pipefail
cd "$(dirname "$0")"
rm -f ./*.p12 ./*.jks ./*.pem
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

new=(req -x509 -days 36500 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
openssl "${new[@]}" -subj /CN=ca -keyout "$work/ca.key" -out "$work/ca.crt"
openssl "${new[@]}" -subj /CN=node -keyout "$work/key" -out "$work/crt" -CA "$work/ca.crt" -CAkey "$work/ca.key" \
  -addext subjectAltName=DNS:localhost -addext basicConstraints=CA:FALSE
cat "$work/key" "$work/crt" "$work/ca.crt" > plain.pem

p12() { openssl pkcs12 -export -in plain.pem -passout "pass:${PASSWORD-secret}" -out "$@"; }
p12 openssl.p12
p12 rc2-40.p12 -legacy
p12 rc2-128.p12 -legacy -certpbe PBE-SHA1-RC2-128 -keypbe PBE-SHA1-RC2-128
p12 3des.p12 -certpbe PBE-SHA1-3DES -keypbe PBE-SHA1-3DES -nomaciter
p12 rc4.p12 -legacy -certpbe PBE-SHA1-RC4-128
p12 mac-sha224.p12 -macalg sha224 -keypbe aes-128-cbc
p12 mac-sha384.p12 -macalg sha384 -keypbe aes-192-cbc
p12 mac-sha512.p12 -macalg sha512
p12 mac-sha512-256.p12 -macalg sha512-256
p12 no-mac.p12 -nomac
p12 unencrypted.p12 -certpbe NONE -keypbe NONE
p12 pbmac1.p12 -certpbe NONE -keypbe NONE -pbmac1_pbkdf2
PASSWORD='' p12 empty-password.p12 -legacy
PASSWORD='geheïm水' p12 unicode-password.p12 -certpbe PBE-SHA1-3DES

pem() { openssl pkcs8 -topk8 -in "$work/key" -passout pass:secret "${@:2}" | cat - "$work/crt" "$work/ca.crt" > "$1"; }
pem pbes2-aes.pem
pem pbes2-3des-sha1.pem -v2 des3 -v2prf hmacWithSHA1
pem pbes1-3des.pem -v1 PBE-SHA1-3DES
pem pbes1-md5-des.pem -v1 PBE-MD5-DES -provider legacy -provider default
pem scrypt.pem -scrypt

convert() { keytool -importkeystore -srckeystore openssl.p12 -srcstorepass secret -deststorepass secret -destkeystore "$@"; }
convert keytool.p12
convert keytool-legacy.p12 -J-Dkeystore.pkcs12.legacy
convert keytool.jks -deststoretype JKS
convert key-password.jks -deststoretype JKS -srcalias 1 -destkeypass another
keytool -importcert -noprompt -file "$work/ca.crt" -keystore truststore.p12 -storepass secret
