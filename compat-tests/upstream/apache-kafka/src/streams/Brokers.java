package fixture;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.test.TestUtils;

/** Implements the methods of the Streams tests' embedded cluster that streams.replacements replaces. */
public final class Brokers {
    private static final List<Gateway> GATEWAYS = new ArrayList<>();
    private static final Map<Object, String> ADDRESSES = new HashMap<>();

    private Brokers() {
    }

    public static void start(Properties settings) {
        // The default of Kafka 3.9.
        settings.putIfAbsent("log.message.timestamp.after.max.ms", Long.MAX_VALUE);
        Gateway gateway = new Gateway(settings);
        GATEWAYS.add(gateway);
        ADDRESSES.put(settings.get("broker.id"), "localhost:" + gateway.port(settings.get("listeners").toString().split(":")[0]));
        gateway.start();
    }

    public static String address(Properties settings) {
        return ADDRESSES.get(settings.get("broker.id"));
    }

    public static void stopCluster() {
        GATEWAYS.forEach(Gateway::stop);
        GATEWAYS.clear();
        Database.drop();
    }

    public static Set<String> topics() {
        return new HashSet<>(GATEWAYS.get(0).withAdmin(admin -> admin.listTopics().names().get()));
    }

    /** The tests also expect the offsets topic, which Metadata lists only after a client has read it. */
    public static void waitForTopics(long timeoutMs, String[] names) throws InterruptedException {
        Set<String> expected = new HashSet<>(List.of(names));
        expected.remove("__consumer_offsets");
        TestUtils.waitForCondition(() -> topics().equals(expected), timeoutMs, () -> topics() + " instead of " + expected);
    }

    public static Properties topicOverrides(String topic) {
        ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        Properties overrides = new Properties();
        GATEWAYS.get(0).withAdmin(admin -> admin.describeConfigs(Set.of(resource)).all().get()).get(resource).entries().stream()
            .filter(entry -> entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG)
            .forEach(entry -> overrides.setProperty(entry.name(), entry.value()));
        return overrides;
    }
}
