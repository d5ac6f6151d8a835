import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.common.errors.InvalidRecordStateException;

/** Scenarios that also pass on Apache Kafka. */
final class KafkaScenarios {
    private KafkaScenarios() {}

    static void implicitAcknowledgment(Queue queue, Map<String, String> topicConfigs) throws Exception {
        queue.create(2, topicConfigs, Map.of());
        var sent = new ArrayList<String>();
        for (var codec : List.of("gzip", "lz4", "none", "snappy", "zstd")) {
            var values = Queue.numbered(codec, 300);
            queue.send(Map.of("compression.type", codec), values, "codec", codec);
            sent.addAll(values);
        }
        var received = new ArrayList<String>();
        try (var consumer = queue.consumer(Map.of())) {
            while (received.size() < sent.size()) {
                for (var record : Queue.next(consumer)) {
                    Queue.expect("delivery", record.key() + ":1", Queue.delivery(record));
                    Queue.expect("header", record.value().replaceAll("\\d{5}$", ""), Queue.header(record, "codec"));
                    received.add(record.value());
                }
            }
            Queue.commit(consumer);
        }
        Queue.expect("records", sent, received.stream().sorted().toList());
        queue.awaitNoLag();
    }

    static void explicitAcknowledgment(Queue queue, Map<String, String> topicConfigs) throws Exception {
        queue.create(1, topicConfigs, Map.of());
        queue.send(Map.of("compression.type", "lz4"), List.of("accept", "release", "reject"));
        var deliveries = new ArrayList<String>();
        try (var consumer = queue.worker(2)) {
            while (!deliveries.contains("release:5") || !deliveries.contains("reject:1")) {
                for (var record : Queue.next(consumer)) {
                    deliveries.add(Queue.delivery(record));
                    consumer.acknowledge(record, AcknowledgeType.valueOf(record.value().toUpperCase(Locale.ROOT)));
                }
            }
            Queue.commit(consumer);
        }
        var expected = List.of("accept:1", "reject:1", "release:1", "release:2", "release:3", "release:4", "release:5");
        Queue.expect("deliveries", expected, deliveries.stream().sorted().toList());
        queue.awaitNoLag();
    }

    /** Three consumers hold records of the partition at the same time. */
    static void severalConsumers(Queue queue, Map<String, String> topicConfigs) throws Exception {
        queue.create(1, topicConfigs, Map.of());
        var sent = Queue.numbered("job", 600);
        queue.send(Map.of("compression.type", "zstd"), sent);
        var received = new ConcurrentLinkedQueue<String>();
        var allHoldRecords = new CyclicBarrier(3);
        Callable<Void> work = () -> {
            try (var consumer = queue.worker(20)) {
                var first = Queue.next(consumer);
                allHoldRecords.await(Queue.PATIENCE.toSeconds(), TimeUnit.SECONDS);
                first.forEach(record -> {
                    consumer.acknowledge(record);
                    received.add(record.value());
                });
                Queue.await("all records", () -> {
                    for (var record : consumer.poll(Queue.POLL)) {
                        consumer.acknowledge(record);
                        received.add(record.value());
                    }
                    return received.size() >= sent.size();
                });
                Queue.commit(consumer);
            }
            return null;
        };
        var pool = Executors.newCachedThreadPool();
        for (var finished : pool.invokeAll(Collections.nCopies(3, work))) {
            finished.get();
        }
        Queue.expect("records", sent, received.stream().sorted().toList());
        queue.awaitNoLag();
    }

    static void renewal(Queue queue) throws Exception {
        var lock = Duration.ofSeconds(5);
        queue.create(1, Map.of(), Map.of("share.record.lock.duration.ms", Long.toString(lock.toMillis())));
        queue.send(Map.of(), List.of("slow"));
        try (var holder = queue.worker(1)) {
            var record = Queue.next(holder).get(0);
            long end = System.nanoTime() + lock.plusSeconds(2).toNanos();
            Queue.expect("lock duration", (int) lock.toMillis(), holder.acquisitionLockTimeoutMs().orElseThrow());
            while (System.nanoTime() < end) {
                Thread.sleep(500);
                holder.acknowledge(record, AcknowledgeType.RENEW);
                Queue.commit(holder);
                record = Queue.next(holder).get(0);
                Queue.expect("renewed record", "slow:1", Queue.delivery(record));
            }
            holder.acknowledge(record);
            Queue.commit(holder);
        }
        queue.awaitNoLag();
    }

    static void lockExpiry(Queue queue) throws Exception {
        queue.create(1, Map.of(), Map.of("share.record.lock.duration.ms", "3000"));
        queue.send(Map.of(), List.of("job"));
        try (var stalled = queue.worker(1)) {
            var record = Queue.next(stalled).get(0);
            try (var other = queue.worker(1)) {
                Queue.expect("redelivery", "job:2", Queue.delivery(Queue.next(other).get(0)));
                stalled.acknowledge(record);
                var error = stalled.commitSync().values().iterator().next();
                Queue.expect("late acknowledgment", InvalidRecordStateException.class, error.map(Object::getClass).orElse(null));
            }
        }
    }

    static void closeReleasesRecords(Queue queue) throws Exception {
        queue.create(1, Map.of(), Map.of("share.record.lock.duration.ms", "60000"));
        queue.send(Map.of(), List.of("job"));
        for (var expected : List.of("job:1", "job:2")) {
            try (var consumer = queue.worker(1)) {
                Queue.expect("delivery", expected, Queue.delivery(Queue.next(consumer).get(0)));
            }
        }
    }

    static void readCommitted(Queue queue, Map<String, String> topicConfigs) throws Exception {
        queue.create(1, topicConfigs, Map.of("share.isolation.level", "read_committed"));
        try (var producer = queue.producer(Map.of("transactional.id", queue.name()))) {
            producer.initTransactions();
            for (var value : List.of("first", "aborted", "last")) {
                producer.beginTransaction();
                producer.send(queue.record(value)).get();
                if (value.equals("aborted")) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
            }
        }
        var received = new ArrayList<String>();
        try (var consumer = queue.consumer(Map.of())) {
            while (!received.contains("last")) {
                Queue.next(consumer).forEach(record -> received.add(record.value()));
            }
        }
        Queue.expect("records", List.of("first", "last"), received);
    }

    static void deadLetters(Queue queue) throws Exception {
        var dead = new Queue(queue.bootstrap(), queue.admin(), "dlq." + queue.name());
        dead.create(1, Map.of("errors.deadletterqueue.group.enable", "true"), Map.of());
        queue.create(1, Map.of(), Map.of("errors.deadletterqueue.topic.name", dead.name(),
            "errors.deadletterqueue.copy.record.enable", "true", "share.delivery.count.limit", "2"));
        queue.send(Map.of(), List.of("rejected", "released"));
        try (var consumer = queue.worker(1)) {
            for (var type : List.of(AcknowledgeType.REJECT, AcknowledgeType.RELEASE, AcknowledgeType.RELEASE)) {
                consumer.acknowledge(Queue.next(consumer).get(0), type);
                Queue.commit(consumer);
            }
        }
        var letters = new ArrayList<String>();
        try (var consumer = dead.consumer(Map.of())) {
            while (letters.size() < 2) {
                for (var record : Queue.next(consumer)) {
                    Queue.expect("source topic", queue.name(), Queue.header(record, "__dlq.errors.topic"));
                    letters.add(String.join(" ", record.value(), Queue.header(record, "__dlq.errors.offset"),
                        Queue.header(record, "__dlq.errors.delivery.count")));
                }
            }
        }
        Queue.expect("dead letters", List.of("rejected 0 1", "released 1 2"), letters.stream().sorted().toList());
        queue.awaitNoLag();
    }
}
