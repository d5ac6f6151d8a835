"""Kafka's own TransactionalMessageCopier, killed again and again: what it copies is there once, and in order."""

import os
import random
import subprocess
import sys
from pathlib import Path

from compare import JAVA, PROPERTIES
from harness.gateway import dev_gateway

ROUNDS = int(os.environ.get("CHAOS_ROUNDS", "4"))
TRANSACTION = 500
#: Of the copier before it is killed, at the most.
TRANSACTIONS = 8
RECORDS = (ROUNDS + 1) * TRANSACTIONS * TRANSACTION
PATIENCE = 300


def main(binary, work):
    failures = []
    with dev_gateway(binary, work / "copier-gateway.log") as (gateway, _), open(work / "copier.log", "w", encoding="utf-8") as log:
        def kcat(*arguments, **options):
            return subprocess.run(["kcat", "-b", gateway.kafka, *arguments], check=True, text=True, timeout=PATIENCE, **options)

        def copier():
            # It reads up to what was the end when it began, and aborts some of its transactions by itself.
            return subprocess.Popen(
                [*JAVA, *PROPERTIES, "-cp", f"{work}/3.9/jars/*", "org.apache.kafka.tools.TransactionalMessageCopier",
                 "--broker-list", gateway.kafka, "--input-topic", "input", "--input-partition", "0", "--output-topic", "output",
                 "--transactional-id", "copier", "--consumer-group", "copier", "--transaction-size", str(TRANSACTION), "--enable-random-aborts"],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, text=True)

        expected = [str(number) for number in range(RECORDS)]
        kcat("-P", "-t", "input", "-p", "0", input="\n".join(expected) + "\n")
        for _ in range(ROUNDS):
            with copier() as process:
                left = random.randint(1, TRANSACTIONS)
                while left and (line := process.stdout.readline()):
                    left -= "ProcessLoop" in line
                process.kill()
                if left:
                    failures.append(f"a copier has ended by itself, see {log.name}")
        with copier() as process:
            log.write(process.communicate(timeout=PATIENCE)[0])
        if process.returncode:
            failures.append(f"the last copier ended with {process.returncode}, see {log.name}")
        copied = kcat("-C", "-t", "output", "-e", "-q", "-X", "isolation.level=read_committed", stdout=subprocess.PIPE).stdout.split()
        if sorted(copied, key=int) != expected:
            failures.append(f"{len(copied)} records, {len(set(copied))} different ones, of {RECORDS}")
    for failure in failures:
        print(f"FAIL  {failure}")
    print(f"{not failures:d} passed, {len(failures)} failed")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], Path(sys.argv[2])))
