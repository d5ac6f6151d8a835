import java.time.Duration;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A transactional producer of one partition. What it does are steps with a name, and each has an expected end. */
final class Steps implements AutoCloseable {
    private static final int MAX_REQUEST = 100_000;

    private final KafkaProducer<String, String> producer;
    private final TopicPartition partition;
    private final String value;
    private ConsumerGroupMetadata group;

    /** All of its records have this value. */
    Steps(String server, String transactionalId, int timeout, TopicPartition partition, String value) {
        Map<String, Object> properties = Map.of("bootstrap.servers", server, "transactional.id", transactionalId,
            "transaction.timeout.ms", timeout, "max.request.size", MAX_REQUEST,
            // What nobody waits for is not sent before the end of the transaction.
            "linger.ms", 600_000, "delivery.timeout.ms", 900_000, "max.block.ms", Checks.PATIENCE.toMillis());
        producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
        this.partition = partition;
        this.value = value;
        try (var consumer = new KafkaConsumer<>(Map.of("bootstrap.servers", server, "group.id", transactionalId),
                new StringDeserializer(), new StringDeserializer())) {
            group = consumer.groupMetadata();
        }
    }

    /** As this member it commits offsets; else as none, of a group that is called like its transactional id. */
    void offsetsAs(ConsumerGroupMetadata member) {
        group = member;
    }

    /** Each is "STEP", which must succeed, or "STEP: EXCEPTION" as `end` tells it. */
    void go(String... steps) {
        for (String step : steps) {
            String name = step.split(": ")[0], end = end(name);
            Checks.expect(step, end.isEmpty() ? name : name + ": " + end);
        }
    }

    /** Empty, or the exception and its causes, without those that only bring others: the client wraps some or not, as its threads run. */
    String end(String step) {
        try {
            take(step);
            return "";
        } catch (Exception failure) {
            var names = new ArrayList<String>();
            for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
                boolean isWrapper = cause instanceof ExecutionException || cause.getClass() == KafkaException.class;
                if (!isWrapper || cause.getCause() == null) {
                    names.add(cause.getClass().getSimpleName());
                }
            }
            return String.join(" by ", names);
        }
    }

    private void take(String step) throws Exception {
        switch (step) {
            case "init" -> producer.initTransactions();
            case "begin" -> producer.beginTransaction();
            case "buffer" -> producer.send(record(value));
            case "send" -> send(value);
            case "send 20 kB" -> send("x".repeat(20_000));
            case "send too much" -> send("x".repeat(MAX_REQUEST));
            case "offsets" -> producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(1)), group);
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            default -> throw new AssertionError("no such step: " + step);
        }
    }

    private void send(String text) throws Exception {
        var answer = producer.send(record(text));
        producer.flush();
        answer.get();
    }

    private ProducerRecord<String, String> record(String text) {
        return new ProducerRecord<>(partition.topic(), partition.partition(), null, text);
    }

    /** An open transaction stays open. */
    @Override
    public void close() {
        producer.close(Duration.ZERO);
    }
}
