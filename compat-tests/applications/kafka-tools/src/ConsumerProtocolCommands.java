import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.function.Predicate;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.errors.GroupIdNotFoundException;

/**
 * The group tools on groups that use the consumer protocol (KIP-848). Member IDs are random, so the members of a group
 * either read different topics, or are static and use the range assignor, which orders them by instance ID.
 */
final class ConsumerProtocolCommands {
    private static final Map<String, Object> CONSUMER = Map.of("group.protocol", "consumer");
    private static final Map<String, Object> CLASSIC = Map.of("group.protocol", "classic", "heartbeat.interval.ms", 200);

    private final Server server;
    private final Tools tools;

    ConsumerProtocolCommands(Server server, Tools tools) {
        this.server = server;
        this.tools = tools;
    }

    void run() throws Exception {
        server.admin.createTopics(List.of(new NewTopic("events", 4, (short) 1), new NewTopic("audit", 1, (short) 1))).all().get();
        for (int n = 0; n < 5; n++) {
            server.produce("events", 0, Server.LONG_AGO);
            server.produce("audit", 0, Server.LONG_AGO);
        }
        emptyGroup();
        activeGroup();
        reconcilingGroup();
        migratingGroup();
    }

    private void emptyGroup() throws Exception {
        tools.run("""
            kafka-console-consumer --topic audit --group modern --from-beginning --max-messages 2 --consumer-property group.protocol=consumer
            kafka-consumer-groups --reset-offsets --group legacy --topic audit --to-latest --execute""");
        awaitState("modern", GroupState.EMPTY, 0);
        list();
        describe("modern");
        tools.run("""
            kafka-consumer-groups --reset-offsets --group modern --topic audit --shift-by 1 --execute
            kafka-consumer-groups --reset-offsets --group modern --topic events --to-earliest --execute
            kafka-consumer-groups --delete-offsets --group modern --topic events:3
            kafka-consumer-groups --describe --all-groups
            kafka-consumer-groups --list --type""");
    }

    /** The server resolves the member's regular expression. */
    private void activeGroup() throws Exception {
        GroupMember member = new GroupMember(settings("modern", "pattern", CONSUMER),
            (consumer, listener) -> consumer.subscribe(new SubscriptionPattern("even.*"), listener));
        await("modern", "owns the matching topic", group -> group.groupState() == GroupState.STABLE
            && group.members().stream().anyMatch(found -> found.assignment().topicPartitions().size() == 4));
        list();
        describe("modern");
        tools.run("""
            kafka-consumer-groups --reset-offsets --group modern --all-topics --to-latest --execute
            kafka-consumer-groups --delete --group modern
            kafka-consumer-groups --delete-offsets --group modern --topic events:0 --topic audit
            kafka-consumer-groups --describe --group modern""");
        member.leave();
        awaitState("modern", GroupState.EMPTY, 0);
        tools.run("kafka-consumer-groups --delete --group modern");
        describe("modern");
    }

    private void reconcilingGroup() throws Exception {
        GroupMember first = join("moving", "first", staticMember("a"), "events");
        awaitState("moving", GroupState.STABLE, 1);
        var revocation = first.delayRevocation();
        GroupMember second = join("moving", "second", staticMember("b"), "events");
        Server.until("the first member is revoking", first::isRevoking);
        await("moving", "has a member at its epoch", group -> group.members().stream()
            .anyMatch(member -> member.memberEpoch().equals(group.groupEpoch())));
        list();
        describe("moving");
        tools.run("kafka-consumer-groups --reset-offsets --group moving --topic events --to-latest --dry-run");
        revocation.complete(null);
        awaitState("moving", GroupState.STABLE, 2);
        describe("moving");
        second.leave();
        first.leave();
        awaitState("moving", GroupState.EMPTY, 0);
        tools.run("kafka-consumer-groups --delete --group moving");
    }

    /** The group is converted when the first member with the consumer protocol joins, and again when the last one leaves. */
    private void migratingGroup() throws Exception {
        GroupMember classic = join("legacy", "classic", CLASSIC, "audit");
        awaitState("legacy", GroupState.STABLE, 1);
        GroupMember upgraded = join("legacy", "upgraded", CONSUMER, "events");
        awaitState("legacy", GroupState.STABLE, 2);
        list();
        describe("legacy");
        upgraded.leave();
        awaitState("legacy", GroupState.STABLE, 1);
        list();
        describe("legacy");
        classic.leave();
        awaitState("legacy", GroupState.EMPTY, 0);
    }

    private void list() throws Exception {
        tools.run("""
            kafka-consumer-groups --list --type --state
            kafka-consumer-groups --list --type consumer
            kafka-consumer-groups --list --type classic
            kafka-consumer-groups --list --state assigning,reconciling
            kafka-consumer-groups --list --type consumer --state stable""");
        if (tools.have("kafka-groups")) {
            tools.run("""
                kafka-groups --list
                kafka-groups --list --consumer
                kafka-groups --list --group-type consumer
                kafka-groups --list --protocol consumer""");
        }
    }

    private void describe(String group) throws Exception {
        for (String view : List.of("--offsets", "--members", "--state")) {
            tools.run("kafka-consumer-groups --describe --group " + group + " " + view);
            tools.run("kafka-consumer-groups --describe --group " + group + " " + view + " --verbose");
        }
    }

    private static Map<String, Object> staticMember(String instanceId) {
        return Map.of("group.protocol", "consumer", "group.remote.assignor", "range", "group.instance.id", instanceId);
    }

    private Map<String, Object> settings(String group, String clientId, Map<String, Object> protocol) {
        Map<String, Object> settings = new HashMap<>(protocol);
        settings.putAll(Map.of("bootstrap.servers", server.bootstrap, "group.id", group, "client.id", clientId));
        return settings;
    }

    private GroupMember join(String group, String clientId, Map<String, Object> protocol, String topic) {
        return new GroupMember(settings(group, clientId, protocol), (consumer, listener) -> consumer.subscribe(List.of(topic), listener));
    }

    private void awaitState(String id, GroupState state, int members) throws Exception {
        await(id, "is " + state + " with " + members + " members", group -> group.groupState() == state && group.members().size() == members);
    }

    private void await(String id, String description, Predicate<ConsumerGroupDescription> condition) throws Exception {
        Server.until(id + " " + description, () -> {
            try {
                return condition.test(server.admin.describeConsumerGroups(List.of(id)).all().get().get(id));
            } catch (ExecutionException failure) {
                if (failure.getCause() instanceof GroupIdNotFoundException) {
                    return false;
                }
                throw failure;
            }
        });
    }
}
