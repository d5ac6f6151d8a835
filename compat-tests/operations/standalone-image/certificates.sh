#!/usr/bin/env bash
# certificates.sh DIRECTORY: creates a test CA, a broker certificate in PEM, PKCS #12 and JKS, and a client certificate.
set -euo pipefail
cd "$1"

key=(-newkey rsa:2048 -nodes -days 2)
openssl req -x509 "${key[@]}" -subj /CN=test-ca -keyout ca.key -out ca.pem
for name in broker client; do
  openssl req -x509 "${key[@]}" -subj "/CN=$name" -CA ca.pem -CAkey ca.key -keyout "$name.key" -out "$name.pem" \
    -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:kafka,DNS:localhost
done
echo store-secret >store-password
echo key-secret >key-password
openssl pkcs12 -export -name broker -in broker.pem -inkey broker.key -certfile ca.pem -passout pass:store-secret -out broker.p12
keytool -importkeystore -srckeystore broker.p12 -srcstorepass store-secret -srcalias broker \
  -destkeystore broker.jks -deststoretype JKS -deststorepass store-secret -destkeypass key-secret
keytool -importcert -noprompt -file ca.pem -keystore truststore.jks -storetype JKS -storepass store-secret
# The container's user reads them.
chmod -R a+rX .
