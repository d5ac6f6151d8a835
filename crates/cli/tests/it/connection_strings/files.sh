#!/usr/bin/env bash
# Creates the certificates, revocation lists and home directories for cases.txt in the current directory.
set -euo pipefail
umask 077

printf '%s\n' '[req]' 'distinguished_name=dn' '[dn]' '[ca]' 'default_ca=crl' \
  '[crl]' 'database=index' 'default_md=sha256' 'default_crl_days=2' >openssl.cnf
export OPENSSL_CONF=openssl.cnf

# certificate NAME COMMON_NAME ISSUER [OPTION...]: self-signed if ISSUER is empty.
certificate() {
  [[ -e $1.key ]] || openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key"
  openssl req -new -x509 -key "$1.key" -subj "/CN=$2" -out "$1.crt" ${3:+-CA "$3.crt" -CAkey "$3.key"} "${@:4}"
}

authority=(-addext 'basicConstraints=critical,CA:TRUE')
names=(-addext 'subjectAltName=DNS:localhost,DNS:*.db.test,IP:127.0.0.1')
for name in ca other public; do certificate $name $name '' "${authority[@]}"; done
certificate intermediate intermediate ca "${authority[@]}"
certificate standard cn.test ca "${names[@]}"
certificate publicly-signed server public "${names[@]}" -sha384
certificate chained server intermediate "${names[@]}"
cat intermediate.crt >>chained.crt
certificate self-signed localhost '' "${authority[@]}"
certificate address-in-cn 127.0.0.1 ca -addext subjectAltName=DNS:other.test
certificate client-only server ca "${names[@]}" -addext extendedKeyUsage=clientAuth
openssl genpkey -algorithm RSA -out pss.key
certificate pss localhost '' -sha384 -sigopt rsa_padding_mode:pss
# OpenSSL 3.2 added this option. Earlier versions write version 1 when there are no extensions.
certificate v1 localhost ca -x509v1 || certificate v1 localhost ca
[[ $(openssl x509 -in v1.crt -noout -text) == *'Version: 1 '* ]]

touch index
echo 01 >serial
printf '%s\n' 'serial=serial' 'new_certs_dir=.' 'policy=policy' '[policy]' 'commonName=supplied' >>openssl.cnf
as_ca() { openssl ca -batch -cert ca.crt -keyfile ca.key "$@"; }
cp standard.key expired.key
openssl req -new -key expired.key -subj /CN=localhost -out expired.csr
as_ca -in expired.csr -startdate 200101000000Z -enddate 200102000000Z -out expired.crt
as_ca -gencrl -out empty.crl
as_ca -revoke standard.crt
as_ca -gencrl -out revoked.crl
for name in empty revoked; do
  mkdir $name
  cp $name.crl "$name/$(openssl crl -in $name.crl -noout -hash).r0"
done
cat other.crt ca.crt >bundle.crt

certificate client certified intermediate
cat intermediate.crt >>client.crt
openssl pkcs8 -topk8 -in client.key -passout pass:phrase -out encrypted.key
openssl pkcs8 -topk8 -in client.key -nocrypt -outform DER -out client.pk8
openssl pkcs12 -export -in client.crt -inkey client.key -passout pass:phrase -out client.p12
install -m 644 client.key readable.key

mkdir -p home-{full,other,revoked}/.postgresql
cp ca.crt home-full/.postgresql/root.crt
cp client.crt home-full/.postgresql/postgresql.crt
cp client.key home-full/.postgresql/postgresql.key
cp other.crt home-other/.postgresql/root.crt
cp ca.crt home-revoked/.postgresql/root.crt
cp revoked.crl home-revoked/.postgresql/root.crl
printf '%s\n' '# comment' 'other:*:*:*:wrong' 'localhost:*:*:tls:secret' '*:*:*:odd:a+b\:c ?ª' >home-full/.pgpass
install -m 644 home-full/.pgpass readable.pgpass
printf '%s\n' '[trusting]' 'sslmode=verify-full' 'sslrootcert=ca.crt' '' \
  '[distrusting]' '# comment' 'sslmode=verify-ca' 'sslrootcert=other.crt' >home-full/.pg_service.conf
