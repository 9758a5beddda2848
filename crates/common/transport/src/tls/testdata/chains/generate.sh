#!/bin/bash
# Regenerates the certificates in this directory. Needs keytool and OpenSSL 3.0; from 3.2 on, it writes no version 1.
# Each PEM file holds a key, its certificate and the issuers. Files of CAs hold only the certificate.
set -euo pipefail
out=$(cd "$(dirname "$0")" && pwd)
rm -f "$out"/*.{pem,crl,jks,jceks,p12}
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$work"

cat > ca.cnf << 'END'
[ca]
default_ca = ca
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
default_startdate = 20200101000000Z
default_enddate = 21200101000000Z
default_crl_days = 36500
policy = any
[any]
commonName = supplied
END
touch index

# issue NAME ISSUER COMMON-NAME [EXTENSION...]. Without extensions, the certificate is version 1.
issue() {
  local name=$1 issuer=$2 key options
  read -ra key <<< "${KEY-ec -pkeyopt ec_paramgen_curve:P-256}"
  read -ra options <<< "${OPTIONS-}"
  openssl req -new -newkey "${key[@]}" -nodes -keyout "$name.key" -out csr -subj "/CN=$3"
  if [ $# -gt 3 ]; then printf '%s\n' "${@:4}" > extensions && options+=(-extfile extensions); fi
  if [ "$issuer" = self ]; then options+=(-selfsign -keyfile "$name.key"); else options+=(-cert "$issuer.crt" -keyfile "$issuer.key"); fi
  openssl ca -config ca.cnf -batch -notext -in csr -out "$name.crt" "${options[@]}"
  cat "$name.crt" > "$name.chain"
  [ "$issuer" = self ] || cat "$issuer.chain" >> "$name.chain"
}
root() { issue "$1" self "${@:2}" && cp "$1.crt" "$out/$1.pem"; }
leaf() { issue "$@" && cat "$1.key" "$1.chain" > "$out/$1.pem"; }
ca=basicConstraints=critical,CA:TRUE

root ca ca $ca
root ca-v1 ca-v1
issue impostor self ca $ca
issue intermediate ca intermediate $ca,pathlen:0
issue too-deep intermediate too-deep $ca
issue constrained ca constrained $ca 'nameConstraints=critical,permitted;DNS:example.org'
issue no-cert-sign ca no-cert-sign $ca keyUsage=digitalSignature
issue not-ca ca not-ca basicConstraints=CA:FALSE
issue intermediate-v1 ca intermediate-v1

leaf v1 ca localhost
KEY=rsa:2048 leaf v1-rsa ca localhost
leaf v1-under-v1 ca-v1 localhost
leaf v1-under-intermediate intermediate localhost
leaf v1-self-signed self localhost
leaf ca-true-self-signed self localhost $ca
leaf ca-true ca localhost $ca
leaf ip-name-only ca localhost subjectAltName=IP:127.0.0.2
leaf any-purpose ca localhost extendedKeyUsage=anyExtendedKeyUsage
leaf wildcard constrained '*.example.org'
leaf other-dns-name ca localhost subjectAltName=DNS:other
leaf address-in-cn ca 127.0.0.1
leaf outside-constraints constrained localhost

leaf wrong-signer impostor localhost
OPTIONS='-enddate 20210101000000Z' leaf expired ca localhost
OPTIONS='-startdate 21100101000000Z' leaf not-yet-valid ca localhost
for issuer in too-deep no-cert-sign not-ca intermediate-v1; do leaf "under-$issuer" $issuer localhost; done
leaf under-pinned v1 localhost-2
leaf wrong-purpose ca localhost $ca extendedKeyUsage=codeSigning
leaf no-signing ca localhost $ca keyUsage=keyCertSign
leaf critical-extension ca localhost $ca 1.2.3.4=critical,DER:0500
OPTIONS='-md sha1' leaf sha1 ca localhost
KEY=rsa:1024 leaf rsa-1024 ca localhost
KEY='ec -pkeyopt ec_paramgen_curve:secp256k1' leaf secp256k1 ca localhost

leaf revoked ca localhost
signer=(ca -config ca.cnf -cert ca.crt -keyfile ca.key)
openssl "${signer[@]}" -gencrl -out "$out/version-1.crl"
openssl "${signer[@]}" -revoke revoked.crt
openssl "${signer[@]}" -revoke intermediate.crt
sed -i '1a crlnumber = number' ca.cnf && echo 01 > number
openssl "${signer[@]}" -gencrl -out "$out/ca.crl"
openssl ca -config ca.cnf -cert intermediate.crt -keyfile intermediate.key -gencrl >> "$out/ca.crl"

for cipher in aes128 aes256 des3; do
  openssl ec -in v1.key "-$cipher" -passout pass:secret | cat - v1.chain > "$out/traditional-$cipher.pem"
done

store() { keytool "$1" -keystore "$out/$2" -storetype "${2##*.}" -storepass secret -noprompt "${@:3}"; }
generate() { store -genkeypair "$1" -keypass secret -dname CN=localhost -startdate 2020/01/01 -validity 36500 "${@:2}"; }
generate self-signed.jks -keyalg EC
generate dsa.jks -keyalg DSA -keysize 1024
generate store.jceks -keyalg EC
# import STORE NAME KEY-PASSWORD
import() {
  cat "$2.key" "$2.chain" > entry
  openssl pkcs12 -export -in entry -name "$2" -passout pass:secret -out entry.p12
  keytool -importkeystore -srckeystore entry.p12 -srcstorepass secret -srcalias "$2" \
    -destkeystore "$out/$1" -deststoretype "$4" -deststorepass secret -destkeypass "$3"
}
# A key from `ca`, in a store that trusts only `ca-v1`.
import both.jks v1 another JKS
import both.p12 v1 secret PKCS12
store -importcert both.jks -file ca-v1.crt
keytool -importcert -noprompt -keystore "$out/both.p12" -storepass secret -file ca-v1.crt
for name in ca rsa-1024 expired v1 v1-under-v1; do import aliases.jks $name secret JKS; done
