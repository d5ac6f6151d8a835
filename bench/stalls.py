#!/usr/bin/env python3
"""Measures delays from stuck parties, migrations, promotions and idle periods, and the memory that compressed batches take.

Each figure is printed with its ratio to a reference of the same run. Name several binaries to compare them.
"""

import argparse
import contextlib
import gzip
import signal
import struct
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cache, partial
from pathlib import Path

from kafka import Client
from postgres import Postgres
from standby import Standby
from harness.gateway import Gateway
from harness.wait import wait_for

DATABASE = "stalls"
MIB = 1 << 20
#: Defaults of --produce-memory-bytes and --coordinator-lease-ms.
BUDGET_MIB, LEASE_SECONDS = 256, 6
GIVE_UP_SECONDS = 40
#: The tables as DataHub creates them, with rows.
DATAHUB_TABLES = Path(__file__).parents[1] / "crates/store/tests/it/sql/datahub_made.sql"
INSERT = """INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload)
            SELECT id, 0, '', {sequence}, '' FROM queue.metadata_queue_topic WHERE topic_name = '{topic}'"""


def varint(number: int) -> bytes:
    number, out = number << 1, bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    return bytes([*out, number])


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def crc32c(data: bytes) -> int:
    table = list(range(256))
    for _ in range(8):
        table = [entry >> 1 ^ (entry & 1) * 0x82F63B78 for entry in table]
    crc = 0xFFFFFFFF
    for byte in data:
        crc = table[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


@cache
def batch(count: int, value_bytes: int) -> bytes:
    """A gzip batch of records with null keys and values of zeros."""
    tail = b"\1" + varint(value_bytes) + bytes(value_bytes + 1)
    records = (b"\0\0" + varint(index) + tail for index in range(count))
    body = struct.pack(">hiqqqhii", 1, count - 1, 0, 0, -1, -1, -1, count)
    body += gzip.compress(b"".join(varint(len(record)) + record for record in records), 1)
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body


def call(gateway: Gateway, api: int, version: int, head: bytes, topic: str, partition_data: bytes) -> bool:
    """Sends a request for partition 0 and returns whether it succeeded."""
    body = head + struct.pack(">i", 1) + string(topic) + struct.pack(">ii", 1, 0) + partition_data
    with Client(gateway.kafka, timeout=300) as client:
        response = client.call(api, version, body)
    response.int32(), response.string(), response.int32(), response.int32()
    return not response.int16()


def produce(gateway: Gateway, topic: str, records: bytes) -> bool:
    return call(gateway, 0, 7, struct.pack(">hhi", -1, -1, 30_000), topic, struct.pack(">i", len(records)) + records)


def commit(gateway: Gateway, group: str, topic: str) -> bool:
    head = string(group) + struct.pack(">ihq", -1, 0, -1)
    return call(gateway, 8, 2, head, topic, struct.pack(">qh", time.monotonic_ns(), 0))


def fetch(gateway: Gateway, topic: str) -> bool:
    with Client(gateway.kafka) as client:
        return bool(client.fetch(topic, 0, 0, 1_000))


def report(name: str, value: float, unit: str, reference: float, reference_name: str) -> None:
    print(f"  {name}: {value:.2f} {unit}, {value / reference:.2f} x {reference_name}", flush=True)


def report_delay(name: str, gateway: Gateway, load: Sequence[Callable[[], object]]) -> list[object]:
    """Reports the slowest request for an unrelated topic while `load` runs, and returns the load's results."""
    probes = [partial(produce, gateway, "other", batch(1, 1)), partial(fetch, gateway, "other"),
              partial(commit, gateway, "other", "other")]
    slowest, start = 0.0, time.monotonic()
    with ThreadPoolExecutor(len(load)) as threads:
        running = []
        for task in load:
            running.append(threads.submit(task))
            time.sleep(0.01)
        while not all(task.done() for task in running):
            for probe in probes:
                sent = time.monotonic()
                while not probe() and time.monotonic() - sent < GIVE_UP_SECONDS:
                    time.sleep(0.02)
                slowest = max(slowest, time.monotonic() - sent)
            time.sleep(0.02)
    report(f"{name}, slowest unrelated request", slowest, "s", time.monotonic() - start, "the load's duration")
    return [task.result() for task in running]


class Scenarios:
    def __init__(self, postgres: Postgres, binary: Path) -> None:
        self.postgres, self.binary = postgres, binary

    def gateway(self, node: str, *options: str) -> Gateway:
        arguments = ["serve", "--database-url", self.postgres.url(DATABASE), "--node-id", node, *options]
        return Gateway(self.binary, arguments, self.postgres.directory / f"gateway-{node}.log")

    @contextlib.contextmanager
    def installation(self, *options: str) -> Iterator[Gateway]:
        self.postgres.create(DATABASE)
        with self.gateway("1", *options) as gateway:
            with Client(gateway.kafka) as client:
                for topic in ("other", "a", "b"):
                    client.create_topic(topic, 1, {"max.message.bytes": str(16 * MIB)})
            yield gateway
        self.postgres.drop(DATABASE)

    def wait_for_session(self, condition: str) -> None:
        sessions = f"SELECT count(*) FROM pg_stat_activity WHERE {condition}"
        wait_for(f"a session with {condition}", lambda: self.postgres.number(DATABASE, sessions), GIVE_UP_SECONDS, interval=0)

    def frozen(self) -> None:
        with self.installation() as frozen, self.gateway("2") as live, ThreadPoolExecutor() as threads:
            threads.submit(produce, frozen, "a", batch(700_000, 0))
            self.wait_for_session("query LIKE 'COPY%'")
            frozen.process.send_signal(signal.SIGSTOP)
            start, written = time.monotonic(), False
            try:
                while not written and time.monotonic() - start < GIVE_UP_SECONDS:
                    written = produce(live, "a", batch(1, 1))
            finally:
                frozen.process.send_signal(signal.SIGCONT)
            state = "writable" if written else "still blocked"
            report(f"frozen in COPY, {state} after", time.monotonic() - start, "s", LEASE_SECONDS, "the lease")

    def large_batches(self) -> None:
        with self.installation() as gateway:
            load = [partial(produce, gateway, topic, batch(700_000, 0)) for topic in "ab"]
            if not all(report_delay("2 batches of 700,000 records", gateway, load)):
                print("  some batches were rejected")

    def row_lock(self) -> None:
        lock = "SELECT FROM queue.metadata_queue_topic WHERE topic_name <> 'other' FOR UPDATE; SELECT pg_sleep(8)"
        with self.installation("--schema-profile", "datahub") as gateway, ThreadPoolExecutor() as threads:
            threads.submit(self.postgres.psql, DATABASE, lock)
            self.wait_for_session("wait_event = 'PgSleep'")
            load = [partial(commit, gateway, f"group-{number}", "a") for number in range(50)]
            load += [partial(produce, gateway, topic, batch(1, 1)) for topic in "ab"]
            report_delay("locked topic rows with 50 groups", gateway, load)

    def migration(self) -> None:
        reader_seconds, slowest, sequence = 8, 0.0, 200_000
        self.postgres.create(DATABASE)
        self.postgres.psql(DATABASE, f"\\i {DATAHUB_TABLES}")
        with ThreadPoolExecutor() as threads:
            threads.submit(self.postgres.psql, DATABASE, f"SELECT count(*), pg_sleep({reader_seconds}) FROM queue.metadata_queue_message")
            self.wait_for_session("wait_event = 'PgSleep'")
            command = [str(self.binary), "migrate", "--database-url", self.postgres.url(DATABASE)]
            migrating = threads.submit(subprocess.run, command, check=True, capture_output=True)
            while not migrating.done():
                sequence += 1
                slowest = max(slowest, self.postgres.timed(DATABASE, INSERT.format(topic="MetadataChangeProposal_v1", sequence=sequence)))
            migrating.result()
        self.postgres.drop(DATABASE)
        report("migration behind a long reader, slowest INSERT", slowest, "s", reader_seconds, "the reader's duration")

    def promotion(self) -> None:
        with Postgres(self.postgres.directory.with_name("primary")) as primary, \
                Standby(self.postgres.directory.with_name("standby"), primary) as standby:
            url = primary.url("postgres").replace(f":{primary.port}/", f":{primary.port},127.0.0.1:{standby.port}/")
            with Gateway(self.binary, ["serve", "--database-url", url], primary.directory / "gateway.log") as gateway:
                with Client(gateway.kafka) as client:
                    client.create_topic("a", 1, {})
                standby.wait_for_replay()
                primary.kill()
                standby.pg_ctl("promote", standby.data)
                start = time.monotonic()
                requests = {"Produce": partial(produce, gateway, "a", batch(1, 1)), "OffsetCommit": partial(commit, gateway, "g", "a")}
                for name, request in requests.items():
                    wait_for(name, request, GIVE_UP_SECONDS, interval=0.02)
                    report(f"promotion, first {name} after", time.monotonic() - start, "s", LEASE_SECONDS, "the lease")

    def idle(self) -> None:
        """An INSERT sends no notification, so the gateway has to poll for it."""
        def delay(offset: int, idle_seconds: float) -> float:
            received = threads.submit(client.fetch, "a", 0, offset, 1_000, 2_000 * GIVE_UP_SECONDS)
            time.sleep(idle_seconds)
            start = time.monotonic()
            self.postgres.psql(DATABASE, INSERT.format(topic="a", sequence=offset + 1))
            received.result()
            return time.monotonic() - start

        with self.installation() as gateway, Client(gateway.kafka, timeout=300) as client, ThreadPoolExecutor() as threads:
            busy = max(delay(offset, 0.3) for offset in range(5))
            report("INSERT after 30 idle seconds, fetched after", delay(5, 30), "s", busy, "the slowest of five on a busy topic")

    def memory(self) -> None:
        for storage in ("rows", "batches"):
            with self.installation("--default-storage-format", storage) as gateway:
                load = [partial(produce, gateway, topic, batch(900, 100_000)) for topic in "ab" * 6]
                name = f"12 batches of 90 MB as {storage}"
                if not all(report_delay(name, gateway, load)):
                    print("  some batches were rejected")
                status = Path(f"/proc/{gateway.process.pid}/status").read_text()
                peak = int(status.split("VmHWM:")[1].split()[0]) / 1024
                report(f"{name}, peak memory", peak, "MiB", BUDGET_MIB, "the budget")


def main() -> None:
    names = ["frozen", "large_batches", "row_lock", "migration", "promotion", "idle", "memory"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", nargs="+", type=Path)
    parser.add_argument("--only", action="append", choices=names)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        Path(directory).chmod(0o755)  # PostgreSQL may run as another user
        with Postgres(Path(directory) / "postgres") as postgres:
            for binary in options.binaries:
                print(binary)
                for name in options.only or names:
                    getattr(Scenarios(postgres, binary.resolve()), name)()


if __name__ == "__main__":
    main()
