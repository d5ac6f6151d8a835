import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/** Scenarios for SQL workers, priorities and delays, which Apache Kafka does not have, and for prompt compaction. */
final class GatewayScenarios {
    private static final Map<String, String> SCHEDULING = Map.of("pgqueue.scheduling.headers", "true");

    private GatewayScenarios() {}

    /** A share consumer and a SQL worker hold records at the same time, and each record is processed once. */
    static void sqlWorker(Queue queue, Map<String, String> topicConfigs, String databaseUrl) throws Exception {
        queue.create(1, topicConfigs, Map.of());
        var sent = Queue.numbered("job", 200);
        queue.send(Map.of(), sent);
        var done = new ArrayList<String>();
        var sql = new SqlWorker(databaseUrl, queue);
        try (var consumer = queue.worker(10)) {
            var records = Queue.next(consumer);
            var jobs = sql.receive(10);
            Queue.expect("SQL records beside the consumer's", 10, jobs.size());
            records.forEach(record -> {
                consumer.acknowledge(record);
                done.add(record.value());
            });
            sql.settle("ack", jobs);
            jobs.forEach(job -> done.add(job.value()));
            Queue.await("all records", () -> {
                var more = sql.receive(10);
                sql.settle("ack", more);
                more.forEach(job -> done.add(job.value()));
                for (var record : consumer.poll(Queue.POLL)) {
                    consumer.acknowledge(record);
                    done.add(record.value());
                }
                return done.size() >= sent.size();
            });
            Queue.commit(consumer);
        }
        Queue.expect("records", sent, done.stream().sorted().toList());
        queue.awaitNoLag();
    }

    /** One delivery count follows a record between SQL and Kafka. */
    static void sqlRedelivery(Queue queue, String databaseUrl) throws Exception {
        queue.create(1, Map.of(), Map.of());
        queue.send(Map.of(), List.of("job"));
        var sql = new SqlWorker(databaseUrl, queue);
        sql.settle("nack", sql.receive(1));
        try (var consumer = queue.worker(1)) {
            var record = Queue.next(consumer).get(0);
            Queue.expect("after a nack", "job:2", Queue.delivery(record));
            Queue.expect("SQL records while the consumer holds the record", List.of(), sql.receive(1));
            consumer.acknowledge(record, AcknowledgeType.RELEASE);
            Queue.commit(consumer);
        }
        var jobs = sql.receive(1);
        Queue.expect("after a release", List.of("job:3"), jobs.stream().map(job -> job.value() + ":" + job.deliveryCount()).toList());
        sql.settle("ack", jobs);
        queue.awaitNoLag();
    }

    /** Compaction removes records that are in flight, released and unread. The group still reaches the end of the log. */
    static void compaction(Queue queue) throws Exception {
        queue.create(1, Map.of("cleanup.policy", "compact"), Map.of());
        var keys = Queue.numbered("key", 30);
        queue.send(Map.of(), keys);
        var replaced = IntStream.range(0, keys.size()).filter(number -> number % 2 == 0).mapToObj(keys::get).toList();
        var expected = LongStream.range(5, 45).filter(offset -> offset % 2 == 1 || offset >= 30).boxed().toList();
        var received = new ArrayList<Long>();
        try (var consumer = queue.worker(10)) {
            var held = Queue.next(consumer);
            Queue.expect("records in flight", 10, held.size());
            queue.send(Map.of(), replaced);
            Queue.await("compaction", () -> queue.countRecords() == keys.size());
            held.forEach(record -> consumer.acknowledge(record, record.offset() < 5 ? AcknowledgeType.ACCEPT : AcknowledgeType.RELEASE));
            Queue.commit(consumer);
            while (received.size() < expected.size()) {
                for (var record : Queue.next(consumer)) {
                    consumer.acknowledge(record);
                    received.add(record.offset());
                }
            }
            Queue.commit(consumer);
        }
        Queue.expect("offsets", expected, received.stream().sorted().toList());
        queue.awaitNoLag();
    }

    static void priorities(Queue queue) throws Exception {
        queue.create(1, SCHEDULING, Map.of());
        queue.send(Map.of(), Queue.numbered("low", 100), "pgqueue.priority", "9");
        queue.send(Map.of(), Queue.numbered("normal", 100));
        queue.send(Map.of(), Queue.numbered("urgent", 100), "pgqueue.priority", "0");
        var expected = new ArrayList<>(Queue.numbered("low", 10));
        expected.addAll(Queue.numbered("normal", 20));
        expected.addAll(Queue.numbered("urgent", 70));
        try (var consumer = queue.worker(100)) {
            Queue.expect("first poll", expected, Queue.next(consumer).stream().map(record -> record.value()).toList());
        }
        try {
            queue.send(Map.of(), List.of("invalid"), "pgqueue.priority", "10");
            throw new AssertionError("priority 10 was accepted");
        } catch (ExecutionException error) {
            Queue.expect("error for priority 10", InvalidRecordException.class, error.getCause().getClass());
        }
    }

    static void delay(Queue queue) throws Exception {
        queue.create(1, SCHEDULING, Map.of());
        queue.send(Map.of(), List.of("next hour"), "pgqueue.delay.ms", "3600000");
        queue.send(Map.of(), List.of("now"));
        try (var consumer = queue.consumer(Map.of())) {
            Queue.expect("first poll", List.of("now:1"), Queue.next(consumer).stream().map(Queue::delivery).toList());
            long sentAt = System.currentTimeMillis();
            queue.send(Map.of(), List.of("soon"), "pgqueue.delay.ms", "2000");
            Queue.expect("second poll", List.of("soon:1"), Queue.next(consumer).stream().map(Queue::delivery).toList());
            Queue.expect("waited for the delay", true, System.currentTimeMillis() - sentAt >= 2000);
        }
    }

    /** The client accepts a record below the log start offset. */
    static void delayBeyondRetention(Queue queue) throws Exception {
        queue.create(1, Map.of("pgqueue.scheduling.headers", "true", "retention.ms", "1000"), Map.of());
        queue.send(Map.of(), List.of("reminder"), "pgqueue.delay.ms", "15000");
        var partition = new TopicPartition(queue.name(), 0);
        Queue.await("retention", () -> {
            Thread.sleep(Queue.POLL.toMillis());
            return queue.admin().listOffsets(Map.of(partition, OffsetSpec.earliest())).partitionResult(partition).get().offset() == 1;
        });
        // The record must not expire while the consumer starts.
        var keep = new AlterConfigOp(new ConfigEntry("retention.ms", "3600000"), AlterConfigOp.OpType.SET);
        queue.admin().incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, queue.name()), List.of(keep))).all().get();
        try (var consumer = queue.worker(1)) {
            for (var type : List.of(AcknowledgeType.RELEASE, AcknowledgeType.ACCEPT)) {
                var record = Queue.next(consumer).get(0);
                Queue.expect("record", "0 reminder:" + (type == AcknowledgeType.RELEASE ? 1 : 2), record.offset() + " " + Queue.delivery(record));
                consumer.acknowledge(record, type);
                Queue.commit(consumer);
            }
        }
        queue.awaitNoLag();
    }

    /** One transaction's records are in one of four partitions, and each of four consumers gets some. */
    static void oneBusyPartition(Queue queue, String databaseUrl) throws Exception {
        queue.create(4, Map.of(), Map.of());
        new SqlWorker(databaseUrl, queue).send(2000);
        var served = ConcurrentHashMap.newKeySet();
        Callable<Void> work = () -> {
            try (var consumer = queue.worker(100)) {
                Queue.next(consumer);
                served.add(consumer);
                Queue.await("records for every consumer", () -> {
                    Thread.sleep(Queue.POLL.toMillis());
                    return served.size() == 4;
                });
            }
            return null;
        };
        for (var finished : Executors.newCachedThreadPool().invokeAll(Collections.nCopies(4, work))) {
            finished.get();
        }
    }
}
