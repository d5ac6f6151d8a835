#!/usr/bin/env python3
"""Runs the suites that need nothing but a server at Apache Kafka, and notes in reference.json how many tests of their lists pass
there: what fails at both is the test's, not ours. `../targets/report.py` has it in its page then.

    reference.py [SUITE...]     those of RUNS, or all
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
REFERENCE = HERE / "reference.json"
SERVER = HERE.parent / "harness/apache-kafka/server.sh"
#: By the names that they have in the page.
RUNS = {
    "librdkafka": (HERE / "librdkafka/run.sh", "suite"),
    "franz-go": (HERE / "franz-go/run.sh", "suite"),
    "Apache Kafka's, ported by franz-go": (HERE / "run.sh", "at", "kfake"),
    "kafka-python": (HERE / "run.sh", "at", "kafka-python"),
}
#: As the servers that the clients' authors test with.
PROPERTIES = """
num.partitions=4
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
super.users=User:ANONYMOUS
group.min.session.timeout.ms=1000
group.consumer.heartbeat.interval.ms=100
group.consumer.min.heartbeat.interval.ms=100
log.cleaner.backoff.ms=1000
transaction.state.log.num.partitions=4
"""


def run(command, port):
    """How many tests have passed, and what was said of the others."""
    with tempfile.TemporaryDirectory() as folder:
        properties = Path(folder) / "more.properties"
        properties.write_text(PROPERTIES, encoding="utf-8")
        subprocess.run([SERVER, "start", folder, str(port), properties], check=True)
        try:
            told = subprocess.run([*command, f"127.0.0.1:{port}"], stdout=subprocess.PIPE, text=True, check=False).stdout
        finally:
            subprocess.run([SERVER, "stop", folder], check=True)
    passed = re.search(r"^(\d+) passed, \d+ failed$", told, re.MULTILINE)
    if not passed:
        sys.exit(f"{command[0]} has not counted its tests: {told[-600:]}")
    failed = re.findall(r"^(?:FAIL  |failed: )([^:\n]+?)(?: in \d+ s)?(?::|$)", told, re.MULTILINE)
    return {"passed": int(passed[1]), "failed": failed}


def main():
    # All of the lists: with CI in the environment their long tests are left out.
    os.environ.pop("CI", None)
    found = json.loads(REFERENCE.read_text(encoding="utf-8")) if REFERENCE.exists() else {}
    for suite in sys.argv[1:] or RUNS:
        found[suite] = run(RUNS[suite], 19_092)
        print(f"{suite}: {found[suite]}", flush=True)
        REFERENCE.write_text(json.dumps(found, indent=1) + "\n", encoding="utf-8")
    print(f"written: {REFERENCE.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
