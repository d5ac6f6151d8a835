"""The `console` load's measurements of lists with few and with many topics."""

import contextlib
from collections.abc import Iterator
from typing import TYPE_CHECKING

from console_client import PAGE_SIZE, PARTITIONS, Console, Measure, console_on, expect
from floor import SCHEMA, migrate
from peers import new_database

if TYPE_CHECKING:
    from run import Bench

FEW_TOPICS, MANY_TOPICS = "few topics", "many topics"
TOPICS_PER_GROUP = 10
TOPICS_PER_TRANSACTION = 500


def create_topics(bench: "Bench", database: str, topics: int) -> None:
    """Creates empty topics, and for every tenth topic a group with an offset in each partition."""
    migrate(bench, database)
    creations = [f"""SELECT count({SCHEMA}.metadata_queue_create_topic('topic-' || lpad(i::text, 5, '0'), {PARTITIONS}))
                     FROM generate_series({first}, {min(first + TOPICS_PER_TRANSACTION, topics) - 1}) i"""
                 for first in range(0, topics, TOPICS_PER_TRANSACTION)]
    bench.postgres.psql(database, *creations, f"""
        INSERT INTO {SCHEMA}.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id)
        SELECT 'group-of-' || topic_name, id, p FROM {SCHEMA}.metadata_queue_topic, generate_series(0, {PARTITIONS - 1}) p
        WHERE right(topic_name, 5)::int % {TOPICS_PER_GROUP} = 0""", "VACUUM ANALYZE")


def list_times(console: Console, topics: int, requests: int) -> dict[str, float]:
    groups = topics // TOPICS_PER_GROUP
    # The path, the expected total and the expected page size.
    lists = {
        "first_page_millis": ("/topics", topics, PAGE_SIZE),
        "last_page_millis": (f"/topics?skip={topics - PAGE_SIZE}", topics, PAGE_SIZE),
        "name_search_millis": (f"/topics?search={topics // 2:05}", 1, 1),
        "groups_millis": ("/groups", groups, min(groups, PAGE_SIZE)),
    }
    console.reconnect()
    times = {}
    for metric, (path, total, items) in lists.items():
        times[metric], page = console.median_millis(requests, path)
        expect(f"the total and the page size of {path}", (page["total"], len(page["items"])), (total, items))
    times["overview_millis"], overview = console.median_millis(requests, "/overview")
    expect("the topics and groups of /overview", (overview["topics"], overview["groups"]), (topics, groups))
    return times


@contextlib.contextmanager
def prepared(bench: "Bench") -> Iterator[Measure]:
    topics = dict(zip((FEW_TOPICS, MANY_TOPICS), bench.sizes.console_topics))
    with contextlib.ExitStack() as stack:
        consoles = {}
        for lane, count in topics.items():
            database = stack.enter_context(new_database(bench, f"console_topics_{count}"))
            create_topics(bench, database, count)
            consoles[lane] = stack.enter_context(console_on(bench, database))

        def measure(lane: str) -> dict[str, float]:
            return list_times(consoles[lane], topics[lane], bench.sizes.console_list_requests)

        bench.settle()
        for lane in topics:
            measure(lane)
        yield measure
