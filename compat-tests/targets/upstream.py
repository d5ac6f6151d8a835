"""Versions and excluded tests of the test suites that clients ship."""

import json
import re
from typing import NamedTuple

from results import ROOT

#: The heading in FINDINGS.md after which tests need no broker.
LOCAL = "## Tests inside one process"


class Suite(NamedTuple):
    name: str
    folder: str
    version_file: str
    version_pattern: str
    test_pattern: str


SUITES = (
    Suite("librdkafka", "compat-tests/librdkafka",
          "Cargo.lock", r'name = "rdkafka-sys"\nversion = "[\d.]+\+([\d.]+)"', r"\b\d{4}\b"),
    Suite("franz-go", "compat-tests/franz-go",
          "compat-tests/franz-go/go.mod", r"twmb/franz-go v([\d.]+)", r"\bTest\w+"),
    Suite("Apache Kafka's, ported by franz-go", "compat-tests/suites/kfake",
          "compat-tests/suites/run.sh", r"pkg/kfake@v[\d.]+-(\d{8})", r"\bTest\w+"),
    Suite("sarama", "compat-tests/suites/sarama",
          "compat-tests/sarama/go.mod", r"IBM/sarama v([\d.]+)", r"\bTest\w+"),
    Suite("segmentio/kafka-go", "compat-tests/suites/kafka-go",
          "compat-tests/kafka-go/go.mod", r"segmentio/kafka-go v([\d.]+)", r"\bTest\w+"),
    Suite("kafka-python", "compat-tests/suites/kafka-python",
          "compat-tests/suites/kafka-python/requirements.txt", r"kafka-python==([\d.]+)", r"\btest_\w+(?!\.py)\b"),
    Suite("rdkafka (Rust)", "compat-tests/suites/rdkafka",
          "Cargo.lock", r'name = "rdkafka"\nversion = "([\d.]+)"', r"\btest_\w+"),
    Suite("rskafka", "compat-tests/suites/rskafka",
          "Cargo.lock", r'name = "rskafka"\nversion = "([\d.]+)"', r"\btest_\w+"),
)


def row(suite: Suite) -> str:
    folder = ROOT / suite.folder
    version = re.findall(suite.version_pattern, (ROOT / suite.version_file).read_text("utf-8"))[0]
    lines = [line for path in folder.glob("*.allow") for line in path.read_text("utf-8").splitlines() if not line.startswith("#")]
    listed = {name for line in lines for name in re.findall(suite.test_pattern, line.split(" but ")[0])}
    excluded = set(re.findall(suite.test_pattern, (folder / "FINDINGS.md").read_text("utf-8").split(LOCAL)[0])) - listed
    reference = json.loads((ROOT / "compat-tests/suites/reference.json").read_text("utf-8")).get(suite.name)
    on_kafka = f"{reference['passed']} of {reference['passed'] + len(reference['failed'])}" if reference else "not run"
    return f"| {suite.name} | {version} | [{len(excluded)}](../{suite.folder}/FINDINGS.md) | {on_kafka} |"
