#!/usr/bin/env python3
"""Each client sends a record by every protocol and mechanism that it has, and is refused with a wrong password."""

import concurrent.futures
import itertools
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from harness.gateway import Gateway, data_dir, set_password, url_of
from harness.ports import free_address
from harness.runner.tokens import AUDIENCE, Issuer

HERE = Path(__file__).resolve().parent
PROTOCOLS = ("SASL_PLAINTEXT", "SASL_SSL", "SSL")
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")
QUICK = (("SASL_PLAINTEXT", "SCRAM-SHA-256"), ("SASL_SSL", "PLAIN"), ("SASL_SSL", "SCRAM-SHA-512"), ("SASL_SSL", "OAUTHBEARER"))
#: kcat has no option for a token that is there already.
WITHOUT = {("kcat", "OAUTHBEARER")}
TOPIC = "logins"
PATIENCE = 90
PASSWORD = "a, b=c ü"


def clients(work):
    """Name → the command that takes the file with the settings."""
    python = {name: [work / name / "venv/bin/python", HERE / "login.py", name]
              for name in ("confluent-kafka", "kafka-python", "kafka-python-2.0.2", "aiokafka")}
    node = {name: ["node", work / name / "login.js", name] for name in ("kafkajs", "platformatic-kafka")}
    go = {name: [work / "logins/go", name] for name in ("franz-go", "sarama")}
    java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
            "-cp", f"{work}/java-newest/jars/*", HERE / "Login.java"]
    return {**python, **node, **go, "java-newest": java, "kcat": ["python3", HERE / "login.py", "kcat"]}


def certificates(folder):
    """They sign themselves."""
    def make(name, common_name, is_authority):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-days", "2", "-subj", f"/O=Example/CN={common_name}",
                        "-addext", "subjectAltName=DNS:localhost", "-addext", f"basicConstraints=critical,CA:{is_authority}",
                        "-keyout", folder / f"{name}.key", "-out", folder / f"{name}.crt"], check=True, capture_output=True)
        (folder / f"{name}.pem").write_bytes((folder / f"{name}.key").read_bytes() + (folder / f"{name}.crt").read_bytes())

    make("server", "localhost", "TRUE")
    make("client", "alice", "FALSE")


def login(command, settings, folder):
    """None, or why it has not worked."""
    with tempfile.NamedTemporaryFile("w", dir=folder, suffix=".json", delete=False) as file:
        json.dump(settings, file)
    try:
        done = subprocess.run([*map(str, command), file.name], stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE)
    except subprocess.TimeoutExpired:
        return f"not done within {PATIENCE} s"
    return None if done.returncode == 0 else (done.stderr or done.stdout).decode(errors="replace").strip()[-600:] or "no words"


def main(binary, work):
    passed = failed = 0

    def told(name, failure):
        nonlocal passed, failed
        passed, failed = passed + (failure is None), failed + (failure is not None)
        print(f"{'ok  ' if failure is None else 'FAIL'}  {name}{'' if failure is None else f': {failure}'}", flush=True)

    with tempfile.TemporaryDirectory() as folder, data_dir() as data:
        folder = Path(folder)
        certificates(folder)
        issuer = Issuer(folder)
        addresses = {protocol: free_address() for protocol in PROTOCOLS}
        listen = ",".join(f"{protocol}://{address}" for protocol, address in addresses.items())
        advertise = ",".join(f"{protocol}://localhost:{address.split(':')[1]}" for protocol, address in addresses.items())
        arguments = ["dev", "--data-dir", str(data), "--advertise", advertise, "--sasl-enabled-mechanisms", ",".join(MECHANISMS),
                     "--ssl-keystore-location", f"{folder}/server.pem", "--ssl-truststore-location", f"{folder}/client.crt",
                     "--ssl-client-auth", "required", "--ssl-principal-mapping-rules", "RULE:^CN=([a-z]*).*$/$1/",
                     "--sasl-oauthbearer-jwks-endpoint-url", f"file://{issuer.keys}", "--sasl-oauthbearer-expected-audience", AUDIENCE,
                     "--delegation-token-secret-key", "a key",
                     # Only a login that works makes somebody alice.
                     "--authorizer", "standard", "--super-users", "User:alice", "--topic", f"{TOPIC}:1"]
        with Gateway(binary, arguments, work / "logins/gateway.log", listen):
            url = url_of(data)
            set_password(binary, url, "alice", PASSWORD)
            settings = {"user": "alice", "password": PASSWORD, "token": issuer.token("alice"), "ca": f"{folder}/server.crt", "topic": TOPIC,
                        "certificate": f"{folder}/client.crt", "key": f"{folder}/client.key", "both": f"{folder}/client.pem"}
            sasl = itertools.product(PROTOCOLS[:2], MECHANISMS)
            # Each protocol and each mechanism once where somebody waits.
            sasl = [way for way in sasl if "CI" not in os.environ or way in QUICK]
            ways = [*sasl, ("SSL", None), ("SASL_SSL", "wrong password")]

            def attempt(client, way):
                (name, command), (protocol, mechanism) = client, way
                is_wrong = mechanism == "wrong password"
                wanted = {**settings, "protocol": protocol, "mechanism": MECHANISMS[1] if is_wrong else mechanism,
                          "bootstrap": f"localhost:{addresses[protocol].split(':')[1]}", "value": f"{name} {protocol} {mechanism}"}
                if is_wrong:
                    wanted["password"] = "wrong"
                failure = login(command, wanted, folder)
                if is_wrong:
                    failure = "it was let in" if failure is None else None
                return f"{name} {protocol} {mechanism or 'certificate'}", failure

            # Java's client alone can ask for one and log in by it.
            tokens = [(client, ("SASL_SSL", "DELEGATION_TOKEN")) for client in clients(work).items() if client[0] == "java-newest"]
            attempts = tokens + [(client, way) for client, way in itertools.product(clients(work).items(), ways)
                        if (client[0], way[1]) not in WITHOUT]
            with concurrent.futures.ThreadPoolExecutor(2) as pool:
                for name, failure in pool.map(lambda pair: attempt(*pair), attempts):
                    told(name, failure)
            values = subprocess.run(["psql", url, "-qAtc", "SELECT count(*), count(DISTINCT payload) FROM queue.metadata_queue_message"],
                                    check=True, capture_output=True, text=True).stdout.strip()
            expected = len(attempts) - len(clients(work))  # with a wrong password none
            told("each record is there once", None if values == f"{expected}|{expected}" else f"{values}, not {expected}")
    print(f"{passed} passed, {failed} failed")
    return failed != 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], Path(sys.argv[2])))
