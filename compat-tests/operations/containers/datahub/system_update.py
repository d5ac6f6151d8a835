"""Makes pgQueue's tables as DataHub does, and sends change logs with pgQueue's own client."""

import warnings
from pathlib import Path

import psycopg2

# A package far below warns of another, whatever the filter says.
with warnings.catch_warnings(record=True):
    from datahub.pgqueue.repository import EnqueueBatchItem, PgQueueRepository

TOPIC = "MetadataChangeLog_Versioned_v1"
DEFAULTS = {
    "partition_count": 2, "retention_max_age_seconds": 604800, "max_rows_per_topic": 0, "max_total_payload_bytes": 0,
}

connection = psycopg2.connect("postgres://datahub:datahub@postgres/datahub")
with connection, connection.cursor() as cursor:
    cursor.execute(
        Path("/datahub_schema.sql").read_text().replace("__SCHEMA__", "queue").replace("__PREFIX__", "metadata_queue")
    )
PgQueueRepository("queue", "metadata_queue").enqueue_batch(
    connection,
    [
        EnqueueBatchItem(
            topic_name=TOPIC, routing_key=f"urn:li:dataset:{number}", priority=5, payload=b"Avro",
            content_type="application/avro", headers=(), payload_compression=0,
        )
        for number in range(10)
    ],
    **DEFAULTS,
)
