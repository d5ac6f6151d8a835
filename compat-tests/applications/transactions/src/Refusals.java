import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/** What a producer may not do, and how it goes on. */
final class Refusals {
    private final Server server;

    Refusals(Server server) {
        this.server = server;
    }

    void check(Checks checks) {
        checks.check("steps_in_a_wrong_order", this::wrongOrder);
        checks.check("a_time_out_above_the_longest", this::longTimeout);
        checks.check("with_a_failed_record_it_can_only_abort", this::failedRecords);
        checks.check("offsets_of_those_who_are_no_members", this::members);
    }

    private void wrongOrder() throws Exception {
        server.topics.create("order");
        try (var producer = server.producer("order", "value")) {
            producer.go("begin: IllegalStateException", "init", "init: IllegalStateException", "commit: IllegalStateException",
                "begin", "begin: IllegalStateException", "init: IllegalStateException", "send", "commit");
        }
        Checks.expect(List.of("value"), server.committed("order"));
    }

    private void longTimeout() {
        // One above the default of `transaction.max.timeout.ms`.
        try (var producer = server.producer("long", "value", 900_001)) {
            producer.go("init: KafkaException");
        }
    }

    private void failedRecords() throws Exception {
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, server.topics.create("failed"));
        var smaller = new AlterConfigOp(new ConfigEntry("max.message.bytes", "10000"), AlterConfigOp.OpType.SET);
        server.admin.incrementalAlterConfigs(Map.of(topic, List.of(smaller))).all().get();
        try (var producer = server.producer("failed", "value")) {
            producer.go("init");
            // The client refuses one, the server the other.
            for (String send : List.of("send too much", "send 20 kB")) {
                producer.go("begin", "send", send + ": RecordTooLargeException", "commit: RecordTooLargeException", "abort");
            }
            producer.go("begin", "send", "commit");
        }
        Checks.expect(List.of("value"), server.committed("failed"));
    }

    /** Of one that has missed a rebalance, one that has left, and one whose group.instance.id another one has. */
    private void members() throws Exception {
        server.topics.create("members");
        try (var producer = server.producer("members", "value"); var first = member(Map.of("group.instance.id", "first"))) {
            producer.go("init");
            awaitAssigned(List.of(first));
            producer.offsetsAs(first.groupMetadata());
            try (var second = member(Map.of())) {
                awaitAssigned(List.of(first, second));
                refuseOffsets(producer, "CommitFailedException");
                producer.offsetsAs(second.groupMetadata());
                producer.go("begin", "offsets", "abort");
            }
            awaitAssigned(List.of(first));
            refuseOffsets(producer, "CommitFailedException");
            producer.offsetsAs(first.groupMetadata());
            producer.go("begin", "offsets", "abort");
            try (var successor = member(Map.of("group.instance.id", "first"))) {
                awaitAssigned(List.of(successor));
                refuseOffsets(producer, "FencedInstanceIdException");
                Checks.expect(Set.of(), server.committedOffsets("members"));
                producer.offsetsAs(successor.groupMetadata());
                producer.go("begin", "offsets", "commit");
            }
        }
        Checks.expect(Set.of(server.partition("members")), server.committedOffsets("members"));
    }

    private static void refuseOffsets(Steps producer, String exception) {
        producer.go("begin", "offsets: " + exception, "commit: " + exception, "abort");
    }

    private KafkaConsumer<String, String> member(Map<String, Object> more) {
        var properties = new HashMap<>(more);
        properties.putAll(Map.of("bootstrap.servers", server.address, "group.id", server.topics.name("members"),
            "heartbeat.interval.ms", "300", "enable.auto.commit", "false"));
        var member = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        member.subscribe(List.of(server.topics.name("members")));
        return member;
    }

    /** Until they have all partitions between them. */
    private static void awaitAssigned(List<KafkaConsumer<String, String>> members) throws Exception {
        Checks.await("the members have all partitions", () -> {
            members.forEach(member -> member.poll(Duration.ofMillis(50)));
            return members.stream().noneMatch(member -> member.assignment().isEmpty())
                && members.stream().mapToInt(member -> member.assignment().size()).sum() == Topics.PARTITIONS;
        });
    }
}
