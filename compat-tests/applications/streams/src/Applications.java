import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;

/** Each application reads and writes topics of its own; prints "N passed, N failed" at the end. */
public final class Applications {
    private final String server;
    private final Path state;
    private final Topics topics;

    private Applications(String server, Path state) {
        this.server = server;
        this.state = state;
        topics = new Topics(server, "streams");
    }

    public static void main(String[] arguments) {
        var all = new Applications(arguments[0], Path.of(arguments[1]));
        var checks = new Checks();
        checks.check("word_count_goes_on_from_its_changelog", () -> all.wordCount("at_least_once"));
        checks.check("word_count_exactly_once", () -> all.wordCount("exactly_once_v2"));
        checks.check("a_join_of_two_topics_with_other_keys", all::join);
        checks.end();
    }

    /** The state is wiped in between, so that the counts come from the changelog alone. */
    private void wordCount(String guarantee) throws Exception {
        String name = "word-count-" + guarantee.replace('_', '-');
        String words = topics.create("words-" + guarantee), counts = topics.create("counts-" + guarantee);
        var builder = new StreamsBuilder();
        KStream<String, String> lines = builder.stream(words);
        lines.flatMapValues(line -> Arrays.asList(line.split(" ")))
            .groupBy((key, word) -> word)
            .count(Materialized.as("counts"))
            .toStream().mapValues(String::valueOf).to(counts);
        Topology topology = builder.build();
        var expected = new HashMap<String, String>();
        for (int turn = 1; turn <= 2; turn++) {
            topics.sendWithKeys(words, IntStream.range(0, 300).mapToObj(i -> Map.entry("" + i, "all w" + i % 7)).toList());
            expected.put("all", "" + 300 * turn);
            for (int i = 0; i < 7; i++) {
                expected.put("w" + i, "" + (i < 300 % 7 ? 43 : 42) * turn);
            }
            try (var application = start(topology, name, guarantee)) {
                awaitLast(counts, expected);
                application.close(Duration.ofSeconds(30));
                application.cleanUp();
            }
        }
        String changelog = topics.name(name) + "-counts-changelog";
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", server))) {
            var resource = new ConfigResource(ConfigResource.Type.TOPIC, changelog);
            var config = admin.describeConfigs(List.of(resource)).all().get().get(resource);
            Checks.expect("compact", config.get("cleanup.policy").value());
        }
    }

    /** Orders by customer, which are found by another key than the one that they are sent with. */
    private void join() throws Exception {
        String orders = topics.create("orders"), customers = topics.create("customers"), joined = topics.create("joined");
        topics.sendWithKeys(customers, List.of(Map.entry("c1", "Ada"), Map.entry("c2", "Grace"), Map.entry("c2", "Edsger")));
        var builder = new StreamsBuilder();
        KStream<String, String> byNumber = builder.stream(orders);
        var names = builder.<String, String>table(customers);
        byNumber.selectKey((number, order) -> order.split(" ")[0])
            .join(names, (order, name) -> name + " " + order.split(" ")[1])
            .to(joined);
        try (var application = start(builder.build(), "join", "at_least_once")) {
            // Orders are joined with the customers that are known by then.
            topics.sendWithKeys(orders, List.of(Map.entry("1", "c1 tea"), Map.entry("2", "c2 ink"), Map.entry("3", "c3 none")));
            awaitLast(joined, Map.of("c1", "Ada tea", "c2", "Edsger ink"));
            application.close(Duration.ofSeconds(30));
        }
    }

    private KafkaStreams start(Topology topology, String name, String guarantee) {
        var properties = new Properties();
        properties.put("bootstrap.servers", server);
        properties.put("application.id", topics.name(name));
        properties.put("state.dir", state.toString());
        properties.put("commit.interval.ms", "200");
        properties.put("processing.guarantee", guarantee);
        properties.put("num.stream.threads", "2");
        properties.put("auto.offset.reset", "earliest");
        // An application does not leave its group: the next one has its partitions when its session has ended.
        properties.put("session.timeout.ms", "6000");
        properties.put("default.key.serde", Serdes.StringSerde.class);
        properties.put("default.value.serde", Serdes.StringSerde.class);
        var application = new KafkaStreams(topology, properties);
        application.start();
        return application;
    }

    /** Reads until the last value of each key is the expected one. */
    private void awaitLast(String topic, Map<String, String> expected) throws Exception {
        Checks.await("the last values in " + topic + " are " + expected, () -> {
            var last = new HashMap<String, String>();
            topics.records(topic).forEach(record -> last.put(record.key(), record.value()));
            return last.equals(expected);
        });
    }
}
