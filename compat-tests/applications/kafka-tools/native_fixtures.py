"""The input files and key stores that native-commands.txt refers to."""

import subprocess
from pathlib import Path

PASSWORD = "changeit"
TRUST = f"ssl.truststore.location=trust.jks\nssl.truststore.password={PASSWORD}\n"


def sasl(mechanism: str, module: str, password: str) -> str:
    return (
        f"security.protocol=SASL_SSL\nsasl.mechanism={mechanism}\n{TRUST}"
        f'sasl.jaas.config=org.apache.kafka.common.security.{module} required \\\n  username="alice" password="{password}";\n'
    )


FILES = {
    "lines.txt": "one\r\ntwo\n\nfour\rfünf\nlast without a line break",
    "keys.txt": "".join(f"{key}:value:{n}\n" for n, key in enumerate(["", "a", "ab", "abc", "abcd", "abcde", "schlüssel", "k" * 33])),
    "headers.txt": "a:1,b:NULL,a:x:y,\tkey\tvalue\twith a tab\nNULL\tNULL\tNULL\n",
    "broken.txt": "a\t1\nno separator\nb\t2\n",
    "numbers.txt": "1234\tABCDEFGH\nabcd\t@@@@@@@@\nshort\tx\nwxyz\t12345678\n",
    "large.txt": "small\n" + "x" * 1_100_000 + "\nafter\n",
    "reader.properties": "parse.key=true\nkey.separator=:\n",
    "formatter.properties": "print.key=true\nkey.separator=\\ =>\\ \n",
    "topic.properties": "retention.bytes=1000000\ncleanup.policy=compact,delete\n",
    "group.properties": "group.id=other\n",
    "consumer.properties": "group.protocol=consumer\n",
    "impatient.properties": "request.timeout.ms=500\ndefault.api.timeout.ms=500\n",
    "delete.json": '{"partitions": [{"topic": "trimmed", "partition": 0, "offset": 2}], "version": 1}',
    "delete-past.json": '{"partitions": [{"topic": "trimmed", "partition": 0, "offset": 99}]}',
    "plan.csv": "plain,0,1\n",
    "plans.csv": "readers,plain,0,2\nfresh,plain,0,99\n",
    "scram256.properties": sasl("SCRAM-SHA-256", "scram.ScramLoginModule", "secret"),
    "scram512.properties": sasl("SCRAM-SHA-512", "scram.ScramLoginModule", "other"),
    "plain.properties": sasl("PLAIN", "plain.PlainLoginModule", "secret"),
    "wrong.properties": sasl("SCRAM-SHA-256", "scram.ScramLoginModule", "wrong"),
    "mutual-jks.properties": f"security.protocol=SSL\n{TRUST}ssl.keystore.location=key.jks\nssl.keystore.password={PASSWORD}\n",
    "mutual-p12.properties": f"security.protocol=SSL\n{TRUST}ssl.keystore.location=key.p12\nssl.keystore.password={PASSWORD}\n",
    "untrusted.properties": "security.protocol=SSL\n",
    "any-host.properties": sasl("PLAIN", "plain.PlainLoginModule", "secret") + "ssl.endpoint.identification.algorithm=\n",
}


def create(directory: Path) -> None:
    """One self-signed certificate, named only in its CN as in many quick starts, serves the gateway and the clients."""
    for name, text in FILES.items():
        (directory / name).write_bytes(text.encode())
    keytool = f"keytool -J-XX:TieredStopAtLevel=1 -noprompt -storepass {PASSWORD}"
    for command in (
        "openssl req -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key.pem -out request.pem -addext basicConstraints=CA:FALSE",
        "openssl x509 -req -in request.pem -key key.pem -copy_extensions copy -days 2 -out certificate.pem",
        f"openssl pkcs12 -export -inkey key.pem -in certificate.pem -out key.p12 -passout pass:{PASSWORD}",
        f"{keytool} -importkeystore -srckeystore key.p12 -srcstorepass {PASSWORD} -destkeystore key.jks -deststoretype JKS",
        f"{keytool} -importcert -file certificate.pem -keystore trust.jks -storetype JKS",
    ):
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)
