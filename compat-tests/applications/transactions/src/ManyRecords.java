import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** One transaction of a million records, in a partition that another producer writes to and a consumer reads all the while. */
final class ManyRecords {
    /** CI has a slow build of the gateway. */
    private static final int RECORDS = System.getenv("CI") == null ? 1_000_000 : 100_000;
    private static final String INSIDE = "inside", OUTSIDE = "outside";

    private final Server server;
    private final TopicPartition partition;
    private final Map<String, Integer> read = new HashMap<>(Map.of(INSIDE, 0, OUTSIDE, 0));
    private volatile boolean isCommitted;

    ManyRecords(Server server) {
        this.server = server;
        partition = server.partition("many");
    }

    void run() throws Exception {
        server.topics.create("many");
        var inside = CompletableFuture.runAsync(this::sendInside);
        var outside = CompletableFuture.supplyAsync(() -> sendOutside(inside));
        Map<String, Object> properties = Map.of("bootstrap.servers", server.address, "isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            long end = Long.MAX_VALUE;
            while (consumer.position(partition) < end) {
                if (end == Long.MAX_VALUE && outside.isDone()) {
                    end = consumer.endOffsets(List.of(partition)).get(partition);
                }
                consumer.poll(Duration.ofMillis(200)).forEach(this::see);
            }
        }
        inside.get();
        Checks.expect(Map.of(INSIDE, RECORDS, OUTSIDE, outside.get()), read);
    }

    /** Each producer's are there once and in order. */
    private void see(ConsumerRecord<String, String> record) {
        if (record.key().equals(INSIDE) && !isCommitted) {
            throw new AssertionError("a record can be read before its transaction is committed: " + record);
        }
        Checks.expect(read.merge(record.key(), 1, Integer::sum) - 1, Integer.valueOf(record.value()));
    }

    private void sendInside() {
        long start = System.nanoTime();
        try (var producer = producer(Map.of("transactional.id", partition.topic(), "transaction.timeout.ms", 900_000))) {
            producer.initTransactions();
            producer.beginTransaction();
            for (int i = 0; i < RECORDS; i++) {
                producer.send(record(INSIDE, i));
            }
            producer.flush();
            isCommitted = true;
            long commit = System.nanoTime();
            producer.commitTransaction();
            System.out.printf("      %,d records are sent in %,d ms, committed in %,d%n", RECORDS, millis(start) - millis(commit), millis(commit));
        }
    }

    /** One record after the other until the transaction has ended. Returns how many. */
    private int sendOutside(CompletableFuture<Void> transaction) {
        int sent = 0;
        long longest = 0;
        try (var producer = producer(Map.of("linger.ms", 0))) {
            while (!transaction.isDone()) {
                long start = System.nanoTime();
                producer.send(record(OUTSIDE, sent++)).get();
                longest = Math.max(longest, millis(start));
                Thread.sleep(5);
            }
        } catch (Exception failure) {
            throw new IllegalStateException(failure);
        }
        System.out.printf("      another producer sends %,d meanwhile, and waits for at most %,d ms%n", sent, longest);
        return sent;
    }

    private KafkaProducer<String, String> producer(Map<String, Object> more) {
        var properties = new HashMap<>(more);
        properties.putAll(Map.of("bootstrap.servers", server.address, "delivery.timeout.ms", 900_000, "max.block.ms", 900_000));
        return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    }

    private ProducerRecord<String, String> record(String key, int number) {
        return new ProducerRecord<>(partition.topic(), partition.partition(), key, "" + number);
    }

    private static long millis(long since) {
        return Duration.ofNanos(System.nanoTime() - since).toMillis();
    }
}
