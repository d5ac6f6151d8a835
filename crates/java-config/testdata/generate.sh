#!/usr/bin/env bash
# Recreates the stores in this directory with keytool and openssl. They are for tests only and valid for 100 years.
# The CA signs X.509 v1 certificates, as `openssl x509 -req` does without extensions before OpenSSL 3.2.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
rm -f ./*.jks ./*.p12 ./*.pem
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

for ca in ca other-ca; do
    openssl req -x509 -newkey rsa:2048 -nodes -days 36500 -subj "/CN=$ca" -keyout "$work/$ca.key" -out "$work/$ca.pem"
done
cp "$work/ca.pem" ca.pem

# issue NAME CA: writes NAME.pem with an unencrypted key and a certificate.
issue() {
    openssl req -newkey rsa:2048 -nodes -subj "/CN=$1" -keyout "$work/$1.key" |
        openssl x509 -req -days 36500 -CA "$work/$2.pem" -CAkey "$work/$2.key" -out "$work/$1.crt"
    cat "$work/$1.key" "$work/$1.crt" >"$1.pem"
}
issue localhost ca
issue alice ca
issue mallory other-ca

openssl req -x509 -newkey rsa:2048 -nodes -days 36500 -subj /CN=alice -keyout - >self-signed.pem

export_server() {
    openssl pkcs12 -export -in localhost.pem -certfile "$work/both.pem" -name server -passout pass:storepass "$@"
}
cat "$work/other-ca.pem" ca.pem >"$work/both.pem"
export_server -out keystore.p12
export_server -legacy -out keystore-rc2.p12
keytool -importkeystore -srckeystore keystore.p12 -srcstorepass storepass -srcalias server \
    -destkeystore keystore.jks -deststoretype JKS -deststorepass storepass -destkeypass keypass
keytool -importcert -noprompt -file ca.pem -keystore truststore.jks -storetype JKS -storepass trustpass
keytool -importcert -noprompt -file ca.pem -keystore truststore.p12 -storetype PKCS12 -storepass trustpass
openssl pkcs8 -topk8 -in "$work/localhost.key" -passout pass:keypass | cat - "$work/localhost.crt" ca.pem >encrypted.pem

openssl ecparam -name prime256v1 -genkey -noout | openssl ec -no_public >"$work/ec.key"
openssl req -x509 -key "$work/ec.key" -days 36500 -subj /CN=localhost | cat "$work/ec.key" - >ec-no-public.pem
