"""Compiles and runs the consumer examples of docs/clients.md."""

import subprocess
import threading
from pathlib import Path

import blocks
from harness.wait import Failed
from sandbox import TIMEOUT, WORK

ROOT = Path(__file__).resolve().parents[3]
JAVA = """\
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

class Main { public static void main(String[] args) { %s } }
"""
GO = """\
package main

import ("context"; "fmt"; "github.com/twmb/franz-go/pkg/kgo")

func main() { %s }
"""


def build_python(_sandbox, code):
    return [WORK / "confluent-kafka/venv/bin/python", "-u", "-c", code]


def build_java(sandbox, code):
    (sandbox.folder / "Main.java").write_text(JAVA % code)
    return ["java", "-cp", f"{WORK}/java-newest/jars/*", sandbox.folder / "Main.java"]


def build_go(sandbox, code):
    source, program = sandbox.folder / "main.go", sandbox.folder / "consumer"
    source.write_text(GO % code)
    # That directory's go.mod pins the library.
    sandbox.run(["go", "build", "-buildvcs=false", "-o", program, source], cwd=ROOT / "compat-tests/clients/franz-go")
    return [program]


BUILDERS = {"python": build_python, "java": build_java, "go": build_go}


def check(open_sandbox, language):
    [example] = blocks.parse((ROOT / "docs/clients.md").read_text("utf-8"), [language])
    with open_sandbox(language) as sandbox:
        sandbox.start_gateway()
        sandbox.shell("for p in 0 1; do printf 'tea\\ncake\\n' | kcat -P -b 127.0.0.1:9092 -t orders -p $p; done")
        expected = ["0 0 tea\n", "0 1 cake\n", "1 0 tea\n", "1 1 cake\n"]
        command = BUILDERS[language](sandbox, sandbox.localize(example.code))
        log = sandbox.folder / "consumer.log"
        with log.open("wb") as stderr, subprocess.Popen(command, stdout=subprocess.PIPE, stderr=stderr, text=True) as consumer:
            timer = threading.Timer(TIMEOUT, consumer.kill)
            timer.start()
            printed = sorted(consumer.stdout.readline() for _ in expected)
            timer.cancel()
            consumer.kill()
        if printed != expected:
            raise Failed(f"the consumer printed {printed}:\n{log.read_text()}")
