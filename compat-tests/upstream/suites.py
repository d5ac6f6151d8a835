#!/usr/bin/env python3
"""Runs tests that clients bring for themselves, each suite at a gateway of its own; run.sh says how it is called."""

import contextlib
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import brokers
from harness.gateway import dev_gateway, set_password
from harness.ports import free_address
from harness.runner.own_tests import allowed, unnamed

HERE = Path(__file__).resolve().parent
#: Where kafka-go's tests look for a server, and for one that asks who they are.
PLAIN, SASL = "127.0.0.1:9092", "127.0.0.1:9093"
#: For one test of kafka-go; other suites may take three times as long.
PATIENCE = 200
#: What some of them have in their sources.
PASSWORD = "admin-secret"
#: As the servers with which the clients' authors test.
OPTIONS = ("--authorizer", "standard", "--allow-everyone-if-no-acl-found", "true")
#: So that a topic is compacted while a test waits for it.
SOON = ("--log-retention-check-interval-ms", "5000", "--aggressive-retention-floor-seconds", "0")
#: The broker configuration that kfake's tests request: all of them, and single tests.
KFAKE_COMMON = ("--group-initial-rebalance-delay-ms", "0", "--group-consumer-heartbeat-interval-ms", "100",
                "--group-consumer-min-heartbeat-interval-ms", "100")
KFAKE_OPTIONS = {
    "Test848SessionTimeout": ("--group-consumer-session-timeout-ms", "3000", "--group-consumer-min-session-timeout-ms", "3000"),
    "TestGroupMaxSizeClassic": ("--group-max-size", "1"),
    "TestShareGroupMaxDeliveryCount": ("--group-share-delivery-count-limit", "2"),
    "TestShareGroupAcquisitionLockExpiry": ("--group-share-record-lock-duration-ms", "1000",
                                            "--group-share-min-record-lock-duration-ms", "1000"),
    "TestShareGroupClientRejoinAfterFence": ("--group-share-session-timeout-ms", "500", "--group-share-min-session-timeout-ms", "500"),
}
#: For the share group tests. The fake broker assigns partitions at once, so they do not wait for a heartbeat of 5 s.
KFAKE_SHARE = ("--group-share-heartbeat-interval-ms", "100", "--group-share-min-heartbeat-interval-ms", "100")


def kafka_go(binary, work):
    """Each by itself: one that breaks takes no others with it. `TEST but PART|PART` leaves out parts."""
    program = work / "kafka-go/kafka-go.test"
    names = subprocess.run([program, "-test.list", "^Test"], check=True, capture_output=True, text=True).stdout.split()
    listed = allowed(HERE / "kafka-go/tests.allow")

    def run(line):
        test, _, parts = line.partition(" but ")
        command = [program, "-test.v", "-test.timeout", f"{PATIENCE}s", "-test.run", f"^{test}$"]
        command += ["-test.skip", f"^{test}$/^({parts})$"] if parts else []
        told, log = output(work, "kafka-go", command, {"KAFKA_VERSION": "3.7.0"}, test)
        return line, "" if re.search(f"^--- PASS: {test} ", told, re.MULTILINE) else f"see {log}"

    arguments = [*OPTIONS, *SOON, "--num-partitions", "1", "--sasl-enabled-mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
                 "--advertise", "PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9093"]
    listen = f"PLAINTEXT://{PLAIN},SASL_PLAINTEXT://{SASL}"
    with dev_gateway(binary, work / "kafka-go.log", arguments, listen) as (_, url), ThreadPoolExecutor(4) as pool:
        set_password(binary, url, "adminplain", PASSWORD)
        yield from pool.map(run, listed)
    yield from unlisted("kafka-go", names)


@contextlib.contextmanager
def server(binary, log, *arguments):
    """Where a gateway serves, or a server that runs already, if `binary` says so."""
    if not binary.is_file():
        yield binary.name
        return
    with dev_gateway(binary, log, arguments) as (gateway, _):
        yield gateway.kafka


def kafka_python(binary, work):
    """All at once, as its authors do."""
    listed = allowed(HERE / "kafka-python/tests.allow")
    command = [work / "kafka-python-venv/bin/python", "-m", "pytest", "-q", "-rA", "-p", "no:cacheprovider", "-o", "addopts=--timeout=100",
               "test/integration"]
    arguments = [*OPTIONS, "--num-partitions", "4", "--default-storage-format", "batches", "--group-min-session-timeout-ms", "1000"]
    with server(binary, work / "kafka-python.log", *arguments) as address:
        variables = {"KAFKA_VERSION": "4.1.0", "KAFKA_URI": f"kafka://{address}", "KAFKA_ROOT": str(work)}
        told, log = output(work, "kafka-python", command, variables)
    results = dict((name, word) for word, name in re.findall(r"^(PASSED|FAILED|ERROR) \S*?::(\S+)", told, re.MULTILINE))
    for test in listed:
        yield test, "" if results.get(test) == "PASSED" else f"{results.get(test, 'no result')}, see {log}"
    yield from unlisted("kafka-python", results)


def kfake(binary, work, suite="kfake", listed="tests.allow", common=KFAKE_COMMON):
    """One after the other: some share a topic. A server that is already running gets only the tests without KFAKE_OPTIONS."""
    by_options = {}
    for test in allowed(HERE / "kfake" / listed):
        by_options.setdefault(KFAKE_OPTIONS.get(test, ()), []).append(test)
    for options, tests in by_options.items():
        if options and not binary.is_file():
            continue
        name = f"{suite}-{tests[0]}" if options else suite
        with server(binary, work / f"{name}.log", *common, *options) as address:
            yield from go_tests(work, suite, tests, {"KAFKA_SEEDS": address}, "-test.parallel", "1", name=name)
    program = work / suite / f"{suite}.test"
    names = subprocess.run([program, "-test.list", "^Test"], check=True, capture_output=True, text=True).stdout.split()
    yield from unlisted("kfake", names, listed)


def kfake_share(binary, work):
    yield from kfake(binary, work, "kfake-share", "share.allow", KFAKE_SHARE)


def franz_go_share(binary, work):
    """TestShareGroupETL sends this many records through two groups; its default of 500,000 takes minutes."""
    with server(binary, work / "franz-go-share.log") as address:
        variables = {"KGO_SEEDS": address, "KGO_TEST_RF": "1", "KGO_TEST_RECORDS": "20000", "KGO_LOG_LEVEL": "none"}
        yield from go_tests(work, "franz-go", allowed(HERE / "franz-go/share.allow"), variables, name="franz-go-share")


def franz_go(binary, work):
    """Those that `franz-go/run.sh suite` leaves out: they want logins, and batches as they were sent."""
    address, sasl = free_address(), free_address()
    arguments = ["--default-storage-format", "batches", "--sasl-enabled-mechanisms", "SCRAM-SHA-256,OAUTHBEARER",
                 "--sasl-oauthbearer-unsecured"]
    variables = {"KGO_SEEDS": address, "KGO_TEST_RF": "1", "KGO_TEST_SCRAM": f"admin:{PASSWORD}", "KGO_TEST_SCRAM_SEEDS": sasl,
                 "KGO_TEST_OAUTH_SEEDS": sasl}
    listen = f"PLAINTEXT://{address},SASL_PLAINTEXT://{sasl}"
    with dev_gateway(binary, work / "franz-go.log", arguments, listen) as (_, url):
        set_password(binary, url, "admin", PASSWORD)
        yield from go_tests(work, "franz-go", allowed(HERE / "franz-go/settings.allow"), variables)


def sarama(binary, work):
    """At five gateways of one database, each behind a proxy that the tests break, delay and cut."""
    with brokers(binary, work) as environment:
        yield from go_tests(work, "sarama", allowed(HERE / "sarama/tests.allow"), {**environment, "KAFKA_VERSION": "4.1.0"})
    sources = "".join(path.read_text(encoding="utf-8") for path in (work / "sarama").glob("functional_*_test.go"))
    yield from unlisted("sarama", set(re.findall(r"^func (Test\w+)", sources, re.MULTILINE)) - {"TestMain"})


def go_tests(work, suite, listed, variables, *options, name=None):
    """Those of a list in one run of the program that `run.sh` has built."""
    command = [work / suite / f"{suite}.test", "-test.v", "-test.timeout", f"{3 * PATIENCE}s"]
    told, log = output(work, suite, [*command, "-test.run", f"^({'|'.join(listed)})$", *options], variables, name)
    passed = set(re.findall(r"^--- PASS: (\w+)", told, re.MULTILINE))
    return [(test, "" if test in passed else f"see {log}") for test in listed]


def rdkafka(binary, work):
    """With the broker ID and the defaults of the container that the tests expect."""
    address = free_address()
    arguments = ["--node-id", "1", "--num-partitions", "1", "--group-initial-rebalance-delay-ms", "0"]
    librdkafka = work.parent / "librdkafka"
    variables = {"KAFKA_HOST": address, "PKG_CONFIG_PATH": str(librdkafka), "LD_LIBRARY_PATH": str(librdkafka / "source/src")}
    yield from crate("rdkafka", binary, work, address, arguments, variables)


def rskafka(binary, work):
    """With Java's client, which they start inside themselves."""
    address, sasl = free_address(), free_address()
    arguments = ["--auto-create-topics", "false", "--sasl-enabled-mechanisms", "PLAIN"]
    variables = {"TEST_INTEGRATION": "1", "TEST_JAVA_INTEROPT": "1", "TEST_BROKER_IMPL": "kafka", "KAFKA_CONNECT": address,
                 "KAFKA_SASL_CONNECT": sasl}
    yield from crate("rskafka", binary, work, f"PLAINTEXT://{address},SASL_PLAINTEXT://{sasl}", arguments, variables)


def crate(suite, binary, work, listen, arguments, variables):
    """The integration tests of a Rust crate. `run.sh` builds them only where they are wanted."""
    listed = allowed(HERE / suite / "tests.allow")
    if not listed:
        return
    variables = {**variables, "CARGO_TARGET_DIR": str(work / "target"), "CARGO_PROFILE_DEV_DEBUG": "0"}
    command = ["cargo", "test", "--no-fail-fast", "--test", "*", "--"]
    names, _ = output(work, suite, [*command, "--list"], variables, f"{suite}-list")
    with dev_gateway(binary, work / f"{suite}.log", arguments, listen) as (_, url):
        set_password(binary, url, "admin", PASSWORD)
        told, log = output(work, suite, [*command, "--test-threads", "4", *listed], variables)
    results = re.findall(r"^test (?:\w+::)*(\w+) \.\.\. (\w+)", told, re.MULTILINE)
    passed = {test for test, _ in results} - {test for test, word in results if word != "ok"}
    yield from ((test, "" if test in passed else f"see {log}") for test in listed)
    yield from unlisted(suite, set(re.findall(r"(\w+): test$", names, re.MULTILINE)))


def output(work, suite, command, variables, name=None):
    """What a program of a suite says, and the log that keeps it, which has the suite's name if no other."""
    done = subprocess.run(command, cwd=work / suite, env={**os.environ, **variables}, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    log = work / "logs" / f"{name or suite}.log"
    log.write_text(done.stdout, encoding="utf-8")
    return done.stdout, log


def unlisted(suite, names, listed="tests.allow"):
    """Tests that nobody has looked at: a newer client may bring some."""
    for name in unnamed(names, HERE / suite / listed, HERE / suite / "FINDINGS.md"):
        yield name, f"in neither {listed} nor FINDINGS.md"


SUITES = {
    "kafka-go": kafka_go,
    "kafka-python": kafka_python,
    "kfake": kfake,
    "kfake-share": kfake_share,
    "franz-go": franz_go,
    "franz-go-share": franz_go_share,
    "sarama": sarama,
    "rdkafka": rdkafka,
    "rskafka": rskafka,
}


def main():
    work, binary, *wanted = sys.argv[1:]
    work, binary = Path(work), Path(binary).resolve()
    (work / "logs").mkdir(exist_ok=True)
    passed = failed = 0
    for name in wanted or SUITES:
        print(f"{name}:", flush=True)
        for test, why in SUITES[name](binary, work):
            print(f"{'FAIL' if why else 'ok  '}  {test}{why and f': {why}'}", flush=True)
            passed, failed = passed + (not why), failed + bool(why)
    print(f"{passed} passed, {failed} failed")
    return failed != 0


if __name__ == "__main__":
    sys.exit(main())
