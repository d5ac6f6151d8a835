import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** The group tools on share groups (KIP-932). */
final class ShareGroupCommands {
    private static final TopicPartition JOBS = new TopicPartition("jobs", 0);
    private static final int RECORDS = 5;

    private final Server server;
    private final Tools tools;

    ShareGroupCommands(Server server, Tools tools) {
        this.server = server;
        this.tools = tools;
    }

    void run() throws Exception {
        // The tools came with Kafka 4.
        if (!tools.have("kafka-groups")) {
            return;
        }
        server.admin.createTopics(List.of(new NewTopic("jobs", 1, (short) 1), new NewTopic("idle", 2, (short) 1))).all().get();
        for (int n = 0; n < RECORDS; n++) {
            server.produce("jobs", 0, Server.LONG_AGO + n * Server.MINUTE);
        }
        tools.run("kafka-configs --alter --group workers --add-config share.auto.offset.reset=earliest");
        activeGroup();
        emptyGroup();
        tools.run("kafka-configs --alter --group workers --delete-config share.auto.offset.reset");
    }

    /** The member accepts all records except the first, because Kafka stores an advanced start offset only later. */
    private void activeGroup() throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", server.bootstrap, "group.id", "workers", "client.id", "worker",
            "share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            Server.until("the member has received the last record", () -> {
                boolean isLast = false;
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(200))) {
                    consumer.acknowledge(record, record.offset() == 0 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                    isLast |= record.offset() == RECORDS - 1;
                }
                return isLast;
            });
            consumer.commitSync();
            Server.until("the acknowledgments are stored", () -> lag() == 1);
            describe();
            tools.run("""
                kafka-share-groups --reset-offsets --group workers --topic jobs --to-earliest --execute
                kafka-share-groups --delete-offsets --group workers --topic jobs
                kafka-share-groups --delete --group workers""");
        }
        Server.until("the member has left",
            () -> server.admin.describeShareGroups(List.of("workers")).all().get().get("workers").members().isEmpty());
    }

    private void emptyGroup() throws Exception {
        describe();
        tools.run("""
            kafka-consumer-groups --describe --group workers
            kafka-share-groups --reset-offsets --group workers --topic jobs --to-latest --dry-run
            kafka-share-groups --reset-offsets --group workers --topic jobs --to-datetime 2023-11-14T22:01:00.000 --execute
            kafka-share-groups --reset-offsets --group workers --topic idle:1 --to-earliest --execute
            kafka-share-groups --describe --group workers
            kafka-share-groups --reset-offsets --group workers --all-topics --to-latest --execute
            kafka-share-groups --reset-offsets --group created --topic jobs --to-earliest --execute
            kafka-share-groups --describe --all-groups
            kafka-share-groups --delete-offsets --group workers --topic idle
            kafka-share-groups --delete-offsets --group workers --topic idle
            kafka-share-groups --delete-offsets --group workers --topic unknown
            kafka-share-groups --describe --group workers
            kafka-share-groups --delete --group workers
            kafka-share-groups --delete --all-groups
            kafka-share-groups --describe --group workers
            kafka-share-groups --delete --group workers
            kafka-share-groups --list""");
    }

    private void describe() throws Exception {
        tools.run("""
            kafka-groups --list --share
            kafka-share-groups --list --state
            kafka-share-groups --describe --group workers
            kafka-share-groups --describe --group workers --members
            kafka-share-groups --describe --group workers --state""");
    }

    private long lag() throws InterruptedException, ExecutionException {
        var request = Map.of("workers", new ListShareGroupOffsetsSpec().topicPartitions(List.of(JOBS)));
        var offset = server.admin.listShareGroupOffsets(request).all().get().get("workers").get(JOBS);
        return offset == null ? -1 : offset.lag().orElse(-1L);
    }
}
