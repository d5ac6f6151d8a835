import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Topics of one run, as Kafka's own clients see them. */
final class Topics {
    static final int PARTITIONS = 3;

    private final Map<String, Object> properties;
    private final String run;

    Topics(String server, String application) {
        properties = Map.of("bootstrap.servers", server);
        run = application + "-" + Long.toHexString(System.nanoTime());
    }

    /** The name that a topic or a group has in this run. */
    String name(String name) {
        return run + "-" + name;
    }

    String create(String name) throws Exception {
        try (Admin admin = Admin.create(properties)) {
            admin.createTopics(List.of(new NewTopic(name(name), PARTITIONS, (short) 1))).all().get();
        }
        return name(name);
    }

    /** Each value is its own key. */
    void send(String topic, List<String> values) {
        sendWithKeys(topic, values.stream().map(value -> Map.entry(value, value)).toList());
    }

    void sendWithKeys(String topic, List<Map.Entry<String, String>> records) {
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            records.forEach(record -> producer.send(new ProducerRecord<>(topic, record.getKey(), record.getValue())));
        }
    }

    /** All that are there and committed, by partition and offset. */
    List<ConsumerRecord<String, String>> records(String topic) {
        var records = new ArrayList<ConsumerRecord<String, String>>();
        try (var consumer = consumer()) {
            var ends = consumer.endOffsets(partitions(topic));
            consumer.assign(ends.keySet());
            consumer.seekToBeginning(ends.keySet());
            while (ends.entrySet().stream().anyMatch(end -> consumer.position(end.getKey()) < end.getValue())) {
                consumer.poll(Duration.ofMillis(200)).forEach(records::add);
            }
        }
        records.sort(Comparator.<ConsumerRecord<String, String>>comparingInt(ConsumerRecord::partition)
            .thenComparingLong(ConsumerRecord::offset));
        return records;
    }

    /** Whether the group has read all. */
    boolean isRead(String topic, String group) throws Exception {
        var committed = new HashMap<TopicPartition, Long>();
        try (Admin admin = Admin.create(properties); var consumer = consumer()) {
            admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get()
                .forEach((partition, offset) -> committed.put(partition, offset.offset()));
            return committed.equals(consumer.endOffsets(partitions(topic)));
        }
    }

    private KafkaConsumer<String, String> consumer() {
        var settled = new HashMap<>(properties);
        settled.put("isolation.level", "read_committed");
        return new KafkaConsumer<>(settled, new StringDeserializer(), new StringDeserializer());
    }

    private static List<TopicPartition> partitions(String topic) {
        return IntStream.range(0, PARTITIONS).mapToObj(partition -> new TopicPartition(topic, partition)).toList();
    }
}
