package fixture;

import java.lang.reflect.Field;
import java.lang.reflect.Proxy;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import kafka.network.SocketServer;
import kafka.server.BrokerServer;
import kafka.server.KafkaApis;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.image.MetadataImage;
import org.objenesis.ObjenesisStd;

/** Implements the methods of BrokerServer and ControllerServer that core.replacements replaces. */
public final class Brokers {
    private static final Map<KafkaConfig, Gateway> GATEWAYS = Collections.synchronizedMap(new IdentityHashMap<>());
    /** The APIs of which Kafka 4.4 has a later version than the gateway. */
    private static final Map<String, Integer> LATEST_VERSIONS =
        Map.of("AddPartitionsToTxn", 3, "DeleteGroups", 2, "InitProducerId", 5, "ListOffsets", 10, "TxnOffsetCommit", 5);

    private Brokers() {
    }

    public static void start(BrokerServer broker) {
        GATEWAYS.computeIfAbsent(broker.config(), config -> {
            Map<String, Object> settings = new HashMap<>(config.originals());
            settings.put("cluster.id", broker.clusterId());
            return new Gateway(settings);
        }).start();
    }

    public static void stop(BrokerServer broker) {
        if (isRunning(broker)) {
            GATEWAYS.get(broker.config()).stop();
        }
    }

    public static void stopCluster() {
        GATEWAYS.values().forEach(Gateway::stop);
        GATEWAYS.clear();
        Database.drop();
    }

    public static boolean isRunning(BrokerServer broker) {
        return GATEWAYS.containsKey(broker.config()) && GATEWAYS.get(broker.config()).isRunning();
    }

    public static int port(KafkaConfig config, ListenerName listener) {
        return GATEWAYS.get(config).port(listener.value());
    }

    /** Tests use it only for the broker's ports and ID. */
    public static SocketServer socketServer(BrokerServer broker) throws ReflectiveOperationException {
        return withField(SocketServer.class, "config", broker.config());
    }

    /** Tests use it only for the broker's metadata. */
    public static KafkaApis apis(BrokerServer broker) throws ReflectiveOperationException {
        return withField(KafkaApis.class, "metadataCache", broker.metadataCache());
    }

    public static short latestVersion(String api, short ofKafka) {
        return (short) LATEST_VERSIONS.getOrDefault(api, (int) ofKafka).intValue();
    }

    private static <T> T withField(Class<T> type, String name, Object value) throws ReflectiveOperationException {
        T instance = new ObjenesisStd().newInstance(type);
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        field.set(instance, value);
        return instance;
    }

    public static MetadataImage metadata(BrokerServer broker) {
        return isRunning(broker) ? Metadata.read(GATEWAYS.get(broker.config())) : MetadataImage.EMPTY;
    }

    /** Tests use it only to look up topic IDs. */
    public static Controller controller() {
        return (Controller) Proxy.newProxyInstance(Brokers.class.getClassLoader(), new Class<?>[] {Controller.class}, (self, method, arguments) -> {
            Map<String, Object> ids = new HashMap<>();
            switch (method.getName()) {
                case "isActive":
                    return true;
                case "waitForReadyBrokers":
                    return CompletableFuture.completedFuture(null);
                case "findAllTopicIds", "findTopicIds":
                    Gateway gateway = List.copyOf(GATEWAYS.values()).stream().filter(Gateway::isRunning).findAny().orElseThrow();
                    Metadata.read(gateway).topics().topicsByName().forEach((name, topic) ->
                        ids.put(name, arguments.length == 1 ? topic.id() : ResultOrError.of(topic.id())));
                    return CompletableFuture.completedFuture(ids);
                default:
                    throw new UnsupportedOperationException("Controller." + method.getName());
            }
        });
    }
}
