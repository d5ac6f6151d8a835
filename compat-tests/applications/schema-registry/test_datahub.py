"""DataHub Actions' pg_queue source reads records that a Kafka producer wrote, with the gateway as its only registry."""

import contextlib
import itertools
import json
import subprocess
import threading
from urllib.parse import unquote, urlsplit

from checks import assert_equal
from confluent_kafka.schema_registry import Schema
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from datahub.metadata.schema_classes import AuditStampClass, GenericAspectClass, MetadataChangeLogClass
from datahub_actions.pipeline.pipeline_context import PipelineContext
from datahub_actions.plugin.source.pgqueue.pg_queue_event_source import PgQueueEventSource
from datahub_registry import LOG, PATH, PROPOSAL, TOPICS, datahub_registry, schema_text, schemas_by_id
from serializers import schema_id
from servers import TIMEOUT_SECONDS

#: The source's default topics, in the order in which it reads them.
LOG_TOPICS = ("MetadataChangeLog_Versioned_v1", "MetadataChangeLog_Timeseries_v1")


def change_log(dataset):
    return MetadataChangeLogClass(
        entityType="dataset", entityUrn=f"urn:li:dataset:(urn:li:dataPlatform:kafka,{dataset},PROD)", changeType="UPSERT",
        aspectName="status", aspect=GenericAspectClass(value=b'{"removed": false}', contentType="application/json"),
        created=AuditStampClass(time=1_700_000_000_000, actor="urn:li:corpuser:datahub"),
    )


def read_events(server, count):
    url = urlsplit(server.database_url)
    queue = {"host_port": f"{url.hostname}:{url.port}", "database": url.path[1:], "username": url.username,
             "password": unquote(url.password or "unused")}
    config = {"queue": queue, "schema_registry_url": server.registry_url + PATH}
    with contextlib.closing(PgQueueEventSource.create(config, PipelineContext("actions", None))) as source:
        deadline = threading.Timer(TIMEOUT_SECONDS, source.request_stop)
        deadline.start()
        try:
            return list(itertools.islice(source.events(), count))
        finally:
            deadline.cancel()


def round_trip(server):
    """Sends a change log through each topic, and returns the records' schema IDs."""
    logs, ids = {topic: change_log(topic) for topic in LOG_TOPICS}, []
    for topic, log in logs.items():
        server.create_topic(topic, {"pgqueue.value.payload.validation": "true"})
        serializer = AvroSerializer(server.registry(PATH), schema_text(LOG), lambda log, _: log.to_obj(tuples=True))
        value = serializer(log, SerializationContext(topic, MessageField.VALUE))
        server.produce(topic, value, key=log.entityUrn)
        ids.append(schema_id(value))
    events = [(each.event_type, each.meta["pg_queue"]["topic"], each.meta["pg_queue"]["routing_key"], each.event.to_obj())
              for each in read_events(server, len(logs))]
    assert_equal(events, [("MetadataChangeLogEvent_v1", topic, log.entityUrn, log.to_obj()) for topic, log in logs.items()])
    return ids


def test_datahub_actions(server):
    first, second = round_trip(server)
    assert_equal(first, second)


def test_datahub_actions_with_imported_ids(server):
    with server.separate_gateway("datahub") as gateway:
        with datahub_registry() as url:
            command = [server.binary, "schemas", "import", "--from", url, "--database-url", gateway.database_url]
            done = subprocess.run(command, capture_output=True, text=True, timeout=2 * TIMEOUT_SECONDS, check=False)
        messages = [line for line in done.stderr.splitlines() if not line.startswith(("Reading subjects:", "Importing versions:"))]
        assert_equal((done.returncode, done.stdout, messages), (0, "Imported 23 versions; 0 already existed.\n", []))

        registry, expected = gateway.registry(PATH), schemas_by_id()
        assert_equal(sorted(expected), list(range(23)))
        assert_equal([id for id, text in expected.items() if registry.get_schema(id).schema_str != text], [])
        latest = {topic: registry.get_latest_version(f"{topic}-value").schema_id for topic in TOPICS}
        assert_equal(latest, {topic: ids[-1] for topic, (_, ids) in TOPICS.items()})

        # Producers get their topic's ID, although other IDs have the same text.
        proposal = Schema(json.dumps(json.loads(schema_text(PROPOSAL))), "AVRO")
        assert_equal(gateway.registry(PATH).register_schema("MetadataChangeProposal_v1-value", proposal), 16)
        assert_equal(round_trip(gateway), [18, 19])
        assert_equal(registry.register_schema("new-value", Schema('"string"', "AVRO")), 1001)
