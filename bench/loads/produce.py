"""Throughput of one producer beside one COPY of the same rows, and of batches that are stored as they come beside Kafka.

rdkafka_performance with linger.ms=5, librdkafka's default, and once as the tool itself sets it (a
second). The floor is one COPY and its commit, of the rows that the gateway wrote for this load. What batches take in the
tables, with their indexes, and in the WAL is set beside the values that were sent.
"""

from floor import MESSAGE, SCHEMA, copy_batches_in, copy_in, export_batches, export_rows
from load import Load, Row, listed, thousands, times
from peers import BATCHES, gateway_on_new_database

PARTITIONS = 4


class Produce(Load):
    size = 0
    limit = 0.0
    #: Kafka's own tool, and the settings of rdkafka_performance itself.
    others = False
    #: What a topic of batches is set beside, the figure, and what it is called.
    beside_batches = {"kafka-flush": (1.0, "kafka-flush"), "kafka": (0.6, "kafka")}
    #: Of `WRITTEN`.
    storage_limits = ()

    def records(self, bench):
        raise NotImplementedError

    def lanes(self, bench):
        lanes = ["gateway", "floor"]
        if bench.kafka:
            lanes += ["batches", "floor of batches", "kafka", "kafka-flush"]
            if self.others:
                lanes += ["gateway, linger 1 s", "gateway, Java", "kafka, Java"]
        return lanes

    def measure(self, bench, lane, prepared):
        if lane == "floor":
            return {"records_per_s": copy_in(bench)}
        if lane == "floor of batches":
            return {"records_per_s": self.records(bench) / copy_batches_in(bench)}
        if lane.startswith("kafka"):
            return self.send(bench, bench.kafka.of(lane), lane)
        with gateway_on_new_database(bench, "produce") as gateway:
            self.warm_up(bench, gateway, lane)
            before = written(bench, gateway.database)
            measured = self.send(bench, gateway, lane)
            if lane == "gateway":
                export_rows(bench, gateway.database)
            if lane == "batches":
                export_batches(bench, gateway.database)
                sent = self.size * self.records(bench)
                measured |= {name: (after - of_before) / sent for (name, after), of_before in
                             zip(written(bench, gateway.database).items(), before.values())}
            return measured

    def warm_up(self, bench, gateway, lane: str) -> None:
        """Kafka is a broker that has been running. A new gateway has yet to open its connections and to allocate its buffers."""
        topic = gateway.topic(PARTITIONS, BATCHES if lane == "batches" else None)
        bench.clients.produce(gateway.bootstrap, topic, self.size, self.records(bench) // 4)
        bench.postgres.psql(gateway.database, f"TRUNCATE {MESSAGE}")
        bench.postgres.settle()

    def send(self, bench, server, lane):
        topic = server.topic(PARTITIONS, BATCHES if lane == "batches" else None)
        if lane.endswith("Java"):
            return bench.clients.java_produce(server.bootstrap, topic, self.size, bench.sizes.java_records)
        settings = {"linger.ms": 1000} if lane.endswith("linger 1 s") else None
        count = self.records(bench)
        measured = bench.clients.produce(server.bootstrap, topic, self.size, count, settings)
        if server.records(topic, PARTITIONS) != count:
            raise RuntimeError(f"{lane} has another number of records than were acknowledged")
        return measured

    def rows(self, found):
        gateway, floor = (found.median(lane, "records_per_s") for lane in ("gateway", "floor"))
        more = [(lane, found.median(lane, "records_per_s")) for lane in
                ("kafka", "kafka-flush", "gateway, linger 1 s", "gateway, Java", "kafka, Java")]
        rows = [Row(
            load=f"produce, {self.size:,} B, acks=all, 4 partitions, one librdkafka producer",
            figure=f"≥ {self.limit} × the floor (COPY BINARY)", limit=self.limit, at_least=True,
            value=found.ratio("records_per_s", "gateway", "floor"), unit="×",
            behind=f"{thousands(gateway)} records/s, floor {thousands(floor)}",
            peers=listed(*((lane, value, f"{thousands(value)}/s ({times(gateway / value)})")
                           for lane, value in more if value)))]
        for peer, (limit, name) in self.beside_batches.items():
            batches = found.ratio("records_per_s", "batches", peer)
            if batches:
                rows.append(Row(
                    load=f"produce, {self.size:,} B, the same to a topic stored as batches", figure=f"≥ {limit} × {name}",
                    limit=limit, at_least=True, value=batches, unit="×",
                    behind=f"{thousands(found.median('batches', 'records_per_s'))} records/s, "
                           f"{name} {thousands(found.median(peer, 'records_per_s'))}"))
        if java := found.ratio("records_per_s", "gateway, Java", "kafka, Java"):
            rows.append(Row(
                load=f"produce, {self.size:,} B, Java client with default settings", figure="≥ 0.6 × kafka", limit=0.6, at_least=True,
                value=java, unit="×", behind=f"{thousands(found.median('gateway, Java', 'records_per_s'))} records/s"))
        if self.storage_limits:
            for (name, what), limit in zip(WRITTEN.items(), self.storage_limits):
                rows.append(Row(
                    load=f"batches of {self.size:,} B records: {what}", figure=f"≤ {limit} × the bytes produced", limit=limit,
                    at_least=False, value=found.median("batches", name), unit="×", behind="as they are after the load"))
        return rows


#: What is counted of what was written, and what it is called.
WRITTEN = {"tables": "bytes in the tables", "wal": "bytes of WAL"}


def written(bench, database):
    """Bytes so far."""
    tables, wal = bench.postgres.sql(database, f"""
        SELECT sum(pg_total_relation_size(oid)), pg_current_wal_lsn() - '0/0' FROM pg_class
        WHERE relnamespace = '{SCHEMA}'::regnamespace AND relkind = 'r'""")[0]
    return {"tables": float(tables), "wal": float(wal)}


class Produce100(Produce):
    name, size, limit, others = "produce-100", 100, 1.25, True

    def records(self, bench):
        return bench.sizes.small_records


class Produce1K(Produce):
    name, size, limit, storage_limits = "produce-1k", 1_000, 1.0, (1.1, 1.15)
    beside_batches = {"kafka-flush": (0.8, "kafka-flush"), "floor of batches": (0.9, "COPY of the same batches into one bytea column")}

    def records(self, bench):
        return bench.sizes.large_records
