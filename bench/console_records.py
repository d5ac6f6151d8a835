"""The `console` load's measurements of browsing and searching a large topic."""

import contextlib
import json
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from console_client import PAGE_SIZE, PARTITIONS, QUERY, Console, Measure, console_on, expect
from floor import MESSAGE, SCHEMA, migrate
from peers import new_database

if TYPE_CHECKING:
    from run import Bench

SMALL_TOPIC, LARGE_TOPIC = "small topic", "large topic"
KEY_SEARCH, KCAT, CONTENT_SEARCH = "key search", "kcat", "content search"
TUNED_KCAT = "tuned kcat"
#: With its default queue limits, librdkafka stops fetching for a second whenever kcat falls behind.
KCAT_SETTINGS = {KCAT: [], TUNED_KCAT: ["-X", "queued.min.messages=10000000", "-X", "queued.max.messages.kbytes=2000000"]}
TOPIC = "events"
SESSIONS = 2


def key_of(number: int) -> str:
    return f"key-{number:09}"


def fill(bench: "Bench", database: str, records: int) -> None:
    """Inserts rows as the gateway writes them. Record i is in partition i % 4, and its value repeats "v" and i in nine digits."""
    migrate(bench, database)
    bench.postgres.psql(database, f"SELECT {SCHEMA}.metadata_queue_create_topic('{TOPIC}', {PARTITIONS})")
    first_timestamp = int(time.time() * 1000) - records

    def insert(session: int) -> None:
        bench.postgres.psql(database, f"""
            INSERT INTO {MESSAGE} (topic_id, partition_id, enqueue_seq, routing_key, payload, payload_compression, kafka_timestamp)
            SELECT (SELECT id FROM {SCHEMA}.metadata_queue_topic WHERE topic_name = '{TOPIC}'), i % {PARTITIONS}, 1 + i / {PARTITIONS},
                'key-' || digits, convert_to(repeat('v' || digits, 10), 'UTF8'), 0, {first_timestamp} + i
            FROM generate_series({session}, {records - 1}, {SESSIONS}) i, lpad(i::text, 9, '0') digits""")

    with ThreadPoolExecutor(SESSIONS) as sessions:
        list(sessions.map(insert, range(SESSIONS)))
    bench.postgres.psql(database, "VACUUM ANALYZE")


def newest_page(console: Console, records: int, requests: int) -> dict[str, float]:
    console.reconnect()
    millis, page = console.median_millis(requests, QUERY, {"topic": TOPIC, "start": "newest", "limit": PAGE_SIZE})
    expect("the keys of the newest page", [record["key"]["text"] for record in page["records"]],
           [key_of(records - 1 - index) for index in range(PAGE_SIZE)])
    return {"page_millis": millis}


def search(console: Console, condition: dict[str, str], key: str, records: int) -> dict[str, float]:
    """Follows the cursor to its end. Fails unless the search covers the whole topic and finds only the record with `key`."""
    console.reconnect()
    query, pages, started = {"topic": TOPIC, **condition}, [], time.perf_counter()
    while True:
        pages.append(json.loads(console.request(QUERY, query)))
        if pages[-1]["cursor"] is None:
            break
        query["cursor"] = pages[-1]["cursor"]
    seconds = time.perf_counter() - started
    expect(f"the keys found by {condition}", [record["key"]["text"] for page in pages for record in page["records"]], [key])
    expect(f"the offsets covered by {condition}", sum(int(page["scanned"]) for page in pages), records)
    return {"seconds": seconds, "records_per_s": records / seconds, "requests": len(pages)}


def kcat_and_grep(bootstrap: str, settings: list[str], key: str, records: int) -> dict[str, float]:
    started = time.perf_counter()
    with subprocess.Popen(["kcat", "-b", bootstrap, *settings, "-t", TOPIC, "-C", "-e", "-q", "-f", r"%k\n"],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as kcat:
        try:
            grep = subprocess.run(["grep", "-Fx", key], stdin=kcat.stdout, capture_output=True, text=True, timeout=600, check=False)
        except BaseException:
            kcat.kill()
            raise
    seconds = time.perf_counter() - started
    expect("the exit status of kcat", kcat.returncode, 0)
    expect("the keys found by kcat and grep", grep.stdout.split(), [key])
    return {"seconds": seconds, "records_per_s": records / seconds}


def kcat_version() -> str:
    output = subprocess.run(["kcat", "-V"], capture_output=True, text=True, check=True).stdout
    return output.partition("Version ")[2].split()[0]


@contextlib.contextmanager
def prepared(bench: "Bench") -> Iterator[Measure]:
    """Each topic has its own database, so that the small topic also has a small table."""
    bench.extra("console", "kcat_version", kcat_version())
    records = dict(zip((SMALL_TOPIC, LARGE_TOPIC), bench.sizes.console_records))
    wanted = records[LARGE_TOPIC] // 2
    key = key_of(wanted)
    conditions = {KEY_SEARCH: {"key": key}, CONTENT_SEARCH: {"contains": f"v{wanted:09}"}}
    with contextlib.ExitStack() as stack:
        consoles = {}
        for lane, count in records.items():
            database = stack.enter_context(new_database(bench, f"console_records_{count}"))
            fill(bench, database, count)
            consoles[lane] = stack.enter_context(console_on(bench, database))

        def measure(lane: str) -> dict[str, float]:
            if lane in KCAT_SETTINGS:
                return kcat_and_grep(consoles[LARGE_TOPIC].gateway.bootstrap, KCAT_SETTINGS[lane], key, records[LARGE_TOPIC])
            if lane in conditions:
                return search(consoles[LARGE_TOPIC], conditions[lane], key, records[LARGE_TOPIC])
            return newest_page(consoles[lane], records[lane], bench.sizes.console_page_requests)

        bench.settle()
        # The content search reads every row, which warms the caches for the other searches and for kcat alike.
        for lane in (CONTENT_SEARCH, SMALL_TOPIC, LARGE_TOPIC):
            measure(lane)
        yield measure
