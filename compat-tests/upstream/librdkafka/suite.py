#!/usr/bin/env python3
"""Runs librdkafka's own tests, several at a time, each in a process of its own; run.sh says how it is called."""

import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from harness.gateway import Gateway, dev_gateway, set_password
from harness.ports import free_address
from harness.runner.own_tests import allowed, unnamed
from harness.runner.tokens import AUDIENCE, Client, Issuer, decoded, encoded, openssl, token_server
from harness.wait import wait_for

HERE = Path(__file__).resolve().parent
#: Most of them wait most of the time.
AT_A_TIME = 6
#: Before the names of those that measure how long something takes: they run after the others, one by one.
ALONE = "alone "
#: The group protocol that the tests' consumers use. A line of a list that starts with a protocol applies only to that protocol.
PROTOCOLS = ("classic", "consumer")
PROTOCOL = os.environ.get("TEST_CONSUMER_GROUP_PROTOCOL", "classic")
#: The tests end themselves when they are overdue; this is for one that hangs. 0113 takes seven minutes.
PATIENCE = 1800
#: They ask a server of this version for what it has, and leave out what Kafka 4 has no more.
VERSION = "4.0.0"
PASSWORD = "a password"


class Setting(NamedTuple):
    """What some tests need of a gateway: its options, the settings of clients, more variables, the protocol of its listener, and
    the options of more gateways on the same database."""

    options: tuple
    client: dict = {}
    variables: dict = {}
    protocol: str = "PLAINTEXT"
    others: tuple = ()


#: By their names in settings.allow.
SETTINGS = {
    # What the cluster has that librdkafka's authors test with (trivup).
    "cluster": Setting(("--num-partitions", "4", "--authorizer", "standard", "--allow-everyone-if-no-acl-found", "true")),
    "noautocreate": Setting(("--auto-create-topics", "false"), variables={"TEST_SCENARIO": "noautocreate"}),
    # The user must not be a super user: 0081 expects ACLs to restrict it.
    "login": Setting(
        ("--num-partitions", "4", "--authorizer", "standard", "--allow-everyone-if-no-acl-found", "true",
         "--connections-max-reauth-ms", "10000"),
        client={"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "admin",
                "sasl.password": PASSWORD},
        protocol="SASL_PLAINTEXT",
    ),
    "racks": Setting(("--broker-rack", "RACK1"), others=tuple(("--node-id", str(id), "--broker-rack", f"RACK{id}") for id in (2, 3))),
    "tokens": Setting(("--sasl-enabled-mechanisms", "OAUTHBEARER"), protocol="SASL_PLAINTEXT"),
}
#: For tests.allow. Test 0077 waits for compaction.
DEFAULT = Setting(("--log-retention-check-interval-ms", "1000", "--aggressive-retention-floor-seconds", "0"))
#: For share.allow. The tests skip themselves below Kafka 4.2, and expect the shorter locks that librdkafka's own clusters allow.
SHARE = Setting(("--group-share-min-record-lock-duration-ms", "1000", *SETTINGS["cluster"].options),
                variables={"TEST_KAFKA_VERSION": "4.2.0"})
#: With one broker, a failed authentication makes librdkafka bootstrap again and close its coordinator connection. 0142 reports the
#: resulting transport error as a failure.
SHARE_LOGIN = SETTINGS["login"]._replace(client={**SETTINGS["login"].client, "metadata.recovery.strategy": "none"},
                                         variables=SHARE.variables)
SHARE_SETTINGS = {"share": SHARE, "share-login": SHARE_LOGIN}
#: The share tests wait even more than the others.
SHARE_AT_A_TIME = 16
COLOURS = re.compile(r"\x1b\[[\d;]*m")
#: A line of the summary at the end, which is lost where a test fails so that the program is aborted: name, state, seconds, why.
RESULT = re.compile(r"^\| *(\d{4}_\w+) +\| +(\w+) \| +[\d.]+s +\| *(.*)$", re.MULTILINE)
SKIPPED_PART = re.compile(r"\[ (\w+):\d+.*: SKIP: ")
FAILURE = re.compile(r"^### Test .*###\n(.*)", re.MULTILINE)


def main():
    work, verb, where, *tests = sys.argv[1:]
    if PROTOCOL not in PROTOCOLS:
        sys.exit(f"TEST_CONSUMER_GROUP_PROTOCOL must be {' or '.join(PROTOCOLS)}, not {PROTOCOL!r}")
    work = Path(work)
    (work / "logs").mkdir(exist_ok=True)
    if verb == "settings":
        results = [result for name, setting in SETTINGS.items() for result in with_setting(name, setting, listed_for(name), work, where)]
        missing = 0
    elif verb == "share":
        results, missing = share_tests(tests, work, where), 0
    else:
        chosen = tests or listed("tests.allow")
        results = with_setting("default", DEFAULT, chosen, work, where) if verb == "test" else run(chosen, work, where, "default", DEFAULT)
        lists = [HERE / file for file in ("tests.allow", "settings.allow", "share.allow", "FINDINGS.md")]
        # A newer librdkafka may bring some.
        unknown = [] if tests else unnamed(numbers(work), *lists)
        for number in unknown:
            print(f"FAIL  {number}: in no list and not in FINDINGS.md")
        missing = len(unknown)
    passed = sum(results)
    failed = len(results) - passed + missing
    print(f"{passed} passed, {failed} failed")
    return failed != 0


def listed(file):
    """The lines of a list that apply to PROTOCOL, without the protocol's name."""
    return [line.removeprefix(f"{PROTOCOL} ") for line in allowed(HERE / file) if line.split()[0] not in {*PROTOCOLS} - {PROTOCOL}]


def listed_for(setting, file="settings.allow"):
    return [line.removeprefix(f"{setting} ") for line in listed(file) if line.startswith(f"{setting} ")]


def share_tests(tests, work, where):
    """The results of `tests`, or of share.allow. `where` is a gateway binary, or the address of a server without SASL."""
    if not Path(where).is_file():
        return run(tests or listed_for("share", "share.allow"), work, where, "share", SHARE)
    if tests:
        return with_setting("share", SHARE, tests, work, where)
    with ThreadPoolExecutor() as pool:
        runs = [pool.submit(with_setting, name, setting, listed_for(name, "share.allow"), work, where)
                for name, setting in SHARE_SETTINGS.items()]
        return [result for finished in runs for result in finished.result()]


def with_setting(name, setting, tests, work, binary):
    """Whether each of its tests has passed, with a gateway of their own."""
    if not tests:
        return []
    address = free_address()
    listen = f"{setting.protocol}://{address}"
    with contextlib.ExitStack() as stack:
        if name == "tokens":
            setting = stack.enter_context(with_tokens(setting))
        _, url = stack.enter_context(dev_gateway(binary, work / f"logs/gateway-{PROTOCOL}-{name}.log", setting.options, listen))
        if "sasl.username" in setting.client:
            set_password(binary, url, setting.client["sasl.username"], PASSWORD)
        for options in setting.others:
            log = work / f"logs/gateway-{PROTOCOL}-{name}-{options[1]}.log"
            stack.enter_context(Gateway(binary, ["serve", "--database-url", url, *options], log))
        wait_for_brokers(address, 1 + len(setting.others))
        return run(tests, work, address, name, setting)


def wait_for_brokers(address, count):
    """One that is ready leads partitions when the others know of it."""
    def brokers():
        return json.loads(subprocess.run(["kcat", "-b", address, "-L", "-J"], capture_output=True, check=True).stdout)["brokers"]

    wait_for(f"{count} brokers", lambda: count == 1 or len(brokers()) == count, interval=0.2)


class ClientIdIssuer(Issuer):
    """Adds the claim `client_id`, which 0126 uses as sasl.oauthbearer.sub.claim.name."""

    def token(self, user, seconds=3600):
        header, claims, _ = super().token(user, seconds).split(".")
        signed = f"{header}.{encoded(json.dumps({**json.loads(decoded(claims)), 'client_id': user}).encode())}"
        return f"{signed}.{encoded(openssl('dgst', '-sha256', '-sign', self.key, input=signed.encode()))}"


@contextlib.contextmanager
def with_tokens(setting):
    """The setting with a server where clients get tokens, whose key the gateway knows."""
    with tempfile.TemporaryDirectory() as folder:
        issuer, client = ClientIdIssuer(Path(folder)), Client(Path(folder))
        with token_server(issuer, client) as url:
            yield setting._replace(
                options=(*setting.options, "--sasl-oauthbearer-jwks-endpoint-url", f"file://{issuer.keys}",
                         "--sasl-oauthbearer-expected-audience", AUDIENCE),
                client={"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.method": "OIDC",
                        "sasl.oauthbearer.client.id": client.id, "sasl.oauthbearer.client.secret": client.secret},
                variables={"VALID_OIDC_URL": f"{url}/token", "INVALID_OIDC_URL": f"{url}/broken",
                           "EXPIRED_TOKEN_OIDC_URL": f"{url}/expired", "OAUTHBEARER_CLIENT_PRIVATE_KEY": str(client.key),
                           "OAUTHBEARER_CLIENT_PRIVATE_KEY_ENCRYPTED": str(client.encrypted_key),
                           "OAUTHBEARER_CLIENT_PRIVATE_KEY_PASSWORD": client.key_password})


def run(tests, work, bootstrap, name, setting):
    """Whether each has passed; says it."""
    concurrency = SHARE_AT_A_TIME if name in SHARE_SETTINGS else AT_A_TIME
    name = f"{PROTOCOL}-{name}"
    conf = work / f"{name}.conf"
    common = {"metadata.broker.list": bootstrap, "test.topic.random": "true", "test.timeout.multiplier": 3}
    conf.write_text("".join(f"{key}={value}\n" for key, value in {**common, **setting.client}.items()))
    variables = {"RDKAFKA_TEST_CONF": str(conf), "BROKERS": bootstrap, **setting.variables}

    def timed(test):
        started = time.monotonic()
        return test, complaint(test, work, variables, name), time.monotonic() - started

    alone = [test.removeprefix(ALONE) for test in tests if test.startswith(ALONE)]
    results = []
    for tests, at_a_time in (([test for test in tests if not test.startswith(ALONE)], concurrency), (alone, 1)):
        with ThreadPoolExecutor(at_a_time) as pool:
            for test, why, seconds in pool.map(timed, tests):
                print(f"{'FAIL' if why else 'ok  '}  {test} in {seconds:.0f} s{why and f': {why}'}", flush=True)
                results.append(not why)
    return results


def numbers(work):
    """Of all tests that librdkafka has."""
    return sorted({path.name[:4] for path in (work / "source/tests").glob("0*-*.c*")})


def complaint(test, work, variables, setting):
    """Runs `NUMBER`, or of it the parts whose names begin with what stands behind: `NUMBER PART`. What is wrong, or ''."""
    number, _, part = test.partition(" ")
    environment = {
        **os.environ,
        "TESTS": number,
        "TEST_KAFKA_VERSION": VERSION,
        **variables,
        "LD_LIBRARY_PATH": f"{work}/source/src:{work}/source/src-cpp",
        **({"SUBTESTS": part} if part else {}),
    }
    log = work / "logs" / f"{setting}-{test.replace(' ', '-')}.log"
    # One after the other, none that has a mock in the place of the server, none that is known to fail.
    command = ["./test-runner", "-p1", "-L", "-K"]
    with open(log, "wb") as output:
        try:
            subprocess.run(command, cwd=work / "source/tests", env=environment, stdout=output, stderr=output, timeout=PATIENCE)
        except subprocess.TimeoutExpired:
            return f"did not end within {PATIENCE} s, see {log}"
    said = COLOURS.sub("", log.read_text(errors="replace"))
    states = {state: why for name, state, why in RESULT.findall(said) if name.startswith(number)}
    if "FAILED" in states or "PASSED" not in states:
        failure = FAILURE.search(said)
        return f"{failure[1] if failure else states or 'no result'}, see {log}"
    if part and not re.search(rf"\[ {part}.*: PASS \(", said):
        return f"no such part, see {log}"
    skipped = SKIPPED_PART.findall(said)
    if skipped and ": PASS (" not in said:
        return f"every subtest skipped itself, see {log}"
    if unexplained := unnamed(sorted(set(skipped)), HERE / "FINDINGS.md"):
        return f"skipped subtests that are not in FINDINGS.md: {', '.join(unexplained)}, see {log}"
    return ""


if __name__ == "__main__":
    sys.exit(main())
