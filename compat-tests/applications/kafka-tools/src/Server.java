import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The server that the tools talk to, and what is made there without them. */
final class Server implements AutoCloseable {
    /** For whatever is waited for. */
    static final Duration PATIENCE = Duration.ofSeconds(120);

    /** 2023-11-14T22:00:00Z. */
    static final long LONG_AGO = 1_699_999_200_000L;
    static final long MINUTE = 60_000;

    final String bootstrap;
    final Admin admin;
    private final KafkaProducer<byte[], byte[]> producer;

    Server(String bootstrap) {
        this.bootstrap = bootstrap;
        admin = Admin.create(Map.of(AdminClientConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap));
        producer = new KafkaProducer<>(
            Map.of(ProducerConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap), new ByteArraySerializer(), new ByteArraySerializer());
    }

    void produce(String topic, int partition, long timestamp) throws Exception {
        byte[] value = "value".getBytes(StandardCharsets.UTF_8);
        producer.send(new ProducerRecord<>(topic, partition, timestamp, null, value)).get();
    }

    /** With one record, by a producer that ends without a word. */
    void leaveTransactionOpen(String topic) throws Exception {
        Map<String, Object> config = Map.of(
            ProducerConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap, ProducerConfig.TRANSACTIONAL_ID_CONFIG, "hanging");
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, new byte[1])).get();
            producer.close(Duration.ZERO);
        }
    }

    /** Without topics and groups, as it was. */
    void clear() throws Exception {
        List<String> groups = admin.listGroups().all().get().stream().map(GroupListing::groupId).toList();
        admin.deleteConsumerGroups(groups).all().get();
        List<String> topics = List.copyOf(admin.listTopics().names().get());
        admin.deleteTopics(topics).all().get();
        until("no topics", () -> admin.listTopics().names().get().isEmpty());
    }

    static void until(String what, Callable<Boolean> done) throws Exception {
        Instant deadline = Instant.now().plus(PATIENCE);
        while (!done.call()) {
            if (Instant.now().isAfter(deadline)) {
                throw new IllegalStateException("waited in vain: " + what);
            }
            Thread.sleep(20);
        }
    }

    @Override
    public void close() {
        producer.close();
        admin.close();
    }
}
