"""Produces one record to a broker that is still starting.

Client libraries wait 100 ms to 1 s between attempts, which is as long as the start that is measured.
"""

import struct
import subprocess
import time

from kafka import Client

RETRY_SECONDS = 0.01
TIMEOUT_SECONDS = 120
TOPIC = "first-record"


def produce_first_record(bootstrap: str, broker: "subprocess.Popen[bytes]") -> int:
    """Retries until the broker acknowledges the record, and returns its offset."""
    batch = record_batch(b"hello")
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        try:
            with Client(bootstrap, TIMEOUT_SECONDS) as client:
                client.auto_create_topic(TOPIC)
                error, offset = client.produce(TOPIC, 0, batch)
            if not error:
                return offset
            failure = f"Kafka error code {error}"
        except ConnectionError as cause:
            failure = str(cause)
        if broker.poll() is not None:
            raise RuntimeError(f"the broker exited with status {broker.returncode} before it acknowledged a record")
        if time.monotonic() > deadline:
            raise RuntimeError(f"no record was acknowledged within {TIMEOUT_SECONDS} s; last failure: {failure}")
        time.sleep(RETRY_SECONDS)


def record_batch(value: bytes) -> bytes:
    """A version 2 batch with one record that has no key and no headers. Every varint must fit in one byte."""
    null_key = 1  # -1 in zigzag encoding
    record = bytes([0, 0, 0, null_key, 2 * len(value)]) + value + bytes([0])
    now = int(time.time() * 1000)
    checked = struct.pack(">hiqqqhii", 0, 0, now, now, -1, -1, -1, 1) + bytes([2 * len(record)]) + record
    body = struct.pack(">ibI", -1, 2, crc32c(checked)) + checked
    return struct.pack(">qi", 0, len(body)) + body


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF
