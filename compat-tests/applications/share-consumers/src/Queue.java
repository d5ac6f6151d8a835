import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The topic and the share group of one scenario. Both have the same name. */
record Queue(String bootstrap, Admin admin, String name) {
    static final Duration PATIENCE = Duration.ofSeconds(60);
    static final Duration POLL = Duration.ofMillis(200);

    /** The group starts at the earliest record. */
    void create(int partitions, Map<String, String> topicConfigs, Map<String, String> groupConfigs) throws Exception {
        admin.createTopics(List.of(new NewTopic(name, partitions, (short) 1).configs(topicConfigs))).all().get();
        var changes = with(groupConfigs, Map.of("share.auto.offset.reset", "earliest")).entrySet().stream()
            .map(config -> new AlterConfigOp(new ConfigEntry(config.getKey(), config.getValue()), AlterConfigOp.OpType.SET)).toList();
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), changes)).all().get();
    }

    KafkaProducer<String, String> producer(Map<String, Object> configs) {
        return new KafkaProducer<>(with(configs, Map.of("bootstrap.servers", bootstrap)), new StringSerializer(), new StringSerializer());
    }

    /** A record with this key and value. The headers alternate between names and values. */
    ProducerRecord<String, String> record(String value, String... headers) {
        var record = new ProducerRecord<>(name, value, value);
        for (int i = 0; i < headers.length; i += 2) {
            record.headers().add(headers[i], headers[i + 1].getBytes(StandardCharsets.UTF_8));
        }
        return record;
    }

    void send(Map<String, Object> configs, List<String> values, String... headers) throws Exception {
        try (var producer = producer(configs)) {
            for (Future<?> sent : values.stream().map(value -> producer.send(record(value, headers))).toList()) {
                sent.get();
            }
        }
    }

    KafkaShareConsumer<String, String> consumer(Map<String, Object> configs) {
        var all = with(configs, Map.of("bootstrap.servers", bootstrap, "group.id", name));
        var consumer = new KafkaShareConsumer<>(all, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        return consumer;
    }

    /** A consumer that acknowledges explicitly and acquires at most `limit` records per poll. */
    KafkaShareConsumer<String, String> worker(int limit) {
        return consumer(Map.of("share.acknowledgement.mode", "explicit", "share.acquire.mode", "record_limit", "max.poll.records", limit));
    }

    /** The number of records that an ordinary consumer reads from partition 0. */
    int countRecords() throws InterruptedException {
        Thread.sleep(POLL.toMillis());
        var partitions = List.of(new TopicPartition(name, 0));
        Map<String, Object> configs = Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest", "fetch.max.wait.ms", 50);
        try (var consumer = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            int count = 0;
            for (long end = consumer.endOffsets(partitions).get(partitions.get(0)); consumer.position(partitions.get(0)) < end;) {
                count += consumer.poll(POLL).count();
            }
            return count;
        }
    }

    void awaitNoLag() throws Exception {
        await("a lag of 0", () -> {
            Thread.sleep(100);
            var offsets = admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec())).partitionsToOffsetInfo(name).get();
            return !offsets.isEmpty() && offsets.values().stream().allMatch(info -> info != null && info.lag().orElse(-1L) == 0);
        });
    }

    /**
     * The records of the first poll that returns any. The poll is long because every poll starts a fetch. One that starts while the
     * previous response arrives stays active in the background, and acquires the record again when it is released or its lock expires.
     */
    static List<ConsumerRecord<String, String>> next(KafkaShareConsumer<String, String> consumer) throws Exception {
        var records = new ArrayList<ConsumerRecord<String, String>>();
        await("records", () -> {
            consumer.poll(PATIENCE).forEach(records::add);
            return !records.isEmpty();
        });
        return records;
    }

    static void commit(KafkaShareConsumer<String, String> consumer) {
        consumer.commitSync().values().forEach(error -> error.ifPresent(cause -> {
            throw cause;
        }));
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (!condition.call()) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError("timed out waiting for " + what);
            }
        }
    }

    static void expect(String what, Object expected, Object actual) {
        if (!Objects.equals(expected, actual)) {
            throw new AssertionError(what + ": expected " + expected + ", got " + actual);
        }
    }

    /** Values in ascending order. */
    static List<String> numbered(String prefix, int count) {
        return IntStream.range(0, count).mapToObj(number -> "%s%05d".formatted(prefix, number)).toList();
    }

    /** The value and the delivery count, as in "job:2". */
    static String delivery(ConsumerRecord<String, String> record) {
        return record.value() + ":" + record.deliveryCount().orElseThrow();
    }

    static String header(ConsumerRecord<String, String> record, String name) {
        return new String(record.headers().lastHeader(name).value(), StandardCharsets.UTF_8);
    }

    private static <V> Map<String, V> with(Map<String, V> configs, Map<String, V> more) {
        var all = new HashMap<>(configs);
        all.putAll(more);
        return all;
    }
}
