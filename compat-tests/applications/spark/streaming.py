"""Spark writes a topic and reads it, as a whole and as a stream: `streaming.py BOOTSTRAP WORK`."""

import contextlib
import sys
import time
import traceback
from pathlib import Path

from pyspark.errors import StreamingQueryException
from pyspark.sql import SparkSession

from harness.runner.server import Server

PARTITIONS = 3
RECORDS = 900
#: Records that a stream reads at a time.
BATCH = 300
#: Seconds until the stream must have failed.
PATIENCE = 180


class Topic:
    def __init__(self, spark, bootstrap, name):
        self._spark = spark
        self._options = {"kafka.bootstrap.servers": bootstrap, "subscribe": name, "topic": name,
                         "startingOffsets": "earliest", "maxOffsetsPerTrigger": BATCH}
        self._sent = 0
        with Server(bootstrap) as server:
            server.create_topic(name, PARTITIONS)

    def send(self):
        """The next numbers, to each partition in turn."""
        numbers = self._spark.range(self._sent, self._sent + RECORDS)
        records = numbers.selectExpr("CAST(id AS STRING) AS value", f"CAST(id % {PARTITIONS} AS INT) AS partition")
        records.write.format("kafka").options(**self._options).save()
        self._sent += RECORDS

    def read(self):
        return self._spark.read.format("kafka").options(**self._options).load()

    def stream(self, checkpoint, handle):
        records = self._spark.readStream.format("kafka").options(**self._options).load()
        return records.writeStream.option("checkpointLocation", str(checkpoint)).foreachBatch(handle).start()

    def check(self, records):
        """Each one is there once, and those of a partition are in order."""
        for partition in range(PARTITIONS):
            read = [(record.offset, int(record.value)) for record in records if record.partition == partition]
            sent = list(enumerate(range(partition, self._sent, PARTITIONS)))
            assert read == sent, f"partition {partition}: {len(read)} records read, {len(sent)} sent: {read}"


def a_topic_is_written_and_read(topic, _state):
    topic.send()
    topic.check(topic.read().collect())


def a_stream_that_fails_goes_on_from_its_checkpoint(topic, state):
    topic.send()
    records = []

    def fail_in_the_middle(batch, number):
        if number == 1:
            raise ValueError("the failure that this test makes")
        records.extend(batch.collect())

    with contextlib.suppress(StreamingQueryException):
        topic.stream(state, fail_in_the_middle).awaitTermination(PATIENCE)
    assert len(records) == BATCH, f"{len(records)} records before the failure, not {BATCH}"
    query = topic.stream(state, lambda batch, _number: records.extend(batch.collect()))
    topic.send()
    query.processAllAvailable()
    query.stop()
    topic.check(records)


def main(bootstrap, work):
    jars = ",".join(map(str, (work / "jars").glob("*.jar")))
    options = {"spark.jars": jars, "spark.driver.host": "127.0.0.1", "spark.driver.memory": "512m", "spark.ui.enabled": "false", "spark.ui.showConsoleProgress": "false",
               "spark.driver.defaultJavaOptions": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"}
    spark = SparkSession.builder.master("local[1]").config(map=options).getOrCreate()
    spark.sparkContext.setLogLevel("OFF")
    run, failed = f"spark-{time.time_ns():x}", 0
    checks = a_topic_is_written_and_read, a_stream_that_fails_goes_on_from_its_checkpoint
    for check in checks:
        try:
            check(Topic(spark, bootstrap, f"{run}-{check.__name__}"), work / "state")
            print(f"ok    {check.__name__}", flush=True)
        except Exception:  # noqa: BLE001 -- whatever it is, it is the outcome of this check
            failed += 1
            print(f"FAIL  {check.__name__}", flush=True)
            traceback.print_exc(file=sys.stdout)
    spark.stop()
    print(f"{len(checks) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], Path(sys.argv[2])))
