import java.io.File;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.StateRestoreListener;

/**
 * An application with exactly_once_v2 that counts and joins orders, while it, the gateway and Postgres are killed in turn:
 * each order is counted once and joined once. Prints "N passed, N failed" at the end.
 */
public final class Killed {
    private static final int CUSTOMERS = 40;
    /** What Kafka Streams logs when a producer's repeat was answered without its offset. */
    private static final String NO_OFFSET = "Received offset=-1";
    private static final String RESTORED = "restored ";

    private final Path directory;
    private final Path binary;
    private final String kafka = freeAddress();
    private final String http = freeAddress();
    private final Random random = new Random();
    private int starts;
    private Process gateway;
    private Process application;
    private Topics topics;
    private String orders;
    private String customers;
    private String counts;
    private String joined;

    private Killed(Path binary, Path directory) {
        this.binary = binary;
        this.directory = directory;
    }

    public static void main(String[] arguments) throws Exception {
        if (arguments.length > 2) {
            apply(arguments);
            return;
        }
        var checks = new Checks();
        var killed = new Killed(Path.of(arguments[0]), Path.of(arguments[1]));
        // Also where somebody ends this process.
        Runtime.getRuntime().addShutdownHook(new Thread(killed::end));
        int rounds = Integer.parseInt(System.getenv().getOrDefault("CHAOS_ROUNDS", "3"));
        killed.start();
        checks.check("each_order_once_whatever_is_killed", () -> killed.run(rounds));
        checks.check("a_closed_application_goes_on_from_its_checkpoint", killed::closeAndGoOn);
        checks.end();
    }

    private void start() throws Exception {
        startGateway();
        topics = new Topics(kafka, "killed");
        orders = topics.create("orders");
        customers = topics.create("customers");
        counts = topics.create("counts");
        joined = topics.create("joined");
        topics.sendWithKeys(customers, IntStream.range(0, CUSTOMERS).mapToObj(i -> Map.entry("c" + i, "name" + i)).toList());
        startApplication();
    }

    private void run(int rounds) throws Exception {
        var isOver = new CompletableFuture<Void>();
        var sent = CompletableFuture.supplyAsync(() -> sendOrders(0, isOver));
        for (int round = 0; round < rounds; round++) {
            // Every other time also while all comes up again.
            if (round % 2 == 0) {
                int before = topics.records(joined).size();
                Checks.await("orders are joined, see " + logFile(starts), () -> topics.records(joined).size() > before);
            }
            Thread.sleep(random.nextInt(4_000));
            switch (round % 3) {
                case 0 -> {
                    application.destroyForcibly().waitFor();
                    startApplication();
                }
                case 1 -> {
                    gateway.destroyForcibly().waitFor();
                    startGateway();
                }
                default -> {
                    gateway.destroyForcibly().waitFor();
                    killPostgres();
                    startGateway();
                }
            }
        }
        isOver.complete(null);
        check(sent.get());
    }

    /** Of the next orders none is lost either, and the state is not read from the changelog again. */
    private void closeAndGoOn() throws Exception {
        int before = topics.records(joined).size();
        application.destroy();
        Checks.expect(true, application.waitFor(60, TimeUnit.SECONDS));
        startApplication();
        check(sendOrders(before, CompletableFuture.completedFuture(null)));
        Checks.expect(List.of(), log(starts).stream().filter(line -> line.startsWith(RESTORED) && !line.endsWith(" 0")).toList());
    }

    private void check(int total) throws Exception {
        Checks.await(total + " orders are joined and counted", () ->
            topics.records(joined).size() >= total && topics.records(counts).size() >= total);
        Checks.expectSame(IntStream.range(0, total).mapToObj(i -> "name" + i % CUSTOMERS + " " + i),
            topics.records(joined).stream().map(record -> record.value()));
        var last = new HashMap<String, Integer>();
        for (var record : topics.records(counts)) {
            Checks.expect(last.merge(record.key(), 1, Integer::sum), Integer.valueOf(record.value()));
        }
        for (int start = 1; start <= starts; start++) {
            Checks.expect(List.of(), log(start).stream().filter(line -> line.contains(NO_OFFSET)).toList());
        }
    }

    /** A hundred and more of them, from this number on. Returns the next number when all are acknowledged. */
    private int sendOrders(int from, CompletableFuture<Void> isOver) {
        Map<String, Object> properties = Map.of("bootstrap.servers", kafka, "max.block.ms", "300000", "delivery.timeout.ms", "300000");
        var answers = new ArrayList<Future<?>>();
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            int number = from;
            while (!isOver.isDone() || number < from + 100) {
                answers.add(producer.send(new ProducerRecord<>(orders, "" + number, "c" + number % CUSTOMERS + " " + number)));
                number++;
                Thread.sleep(10);
            }
            for (var answer : answers) {
                answer.get();
            }
            return number;
        } catch (Exception failure) {
            throw new IllegalStateException("an order is not acknowledged", failure);
        }
    }

    private void startGateway() throws Exception {
        var log = directory.resolve("gateway.log").toFile();
        gateway = new ProcessBuilder(binary.toString(), "dev", "--data-dir", directory.resolve("data").toString(),
            "--listen", kafka, "--http-listen", http).redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.appendTo(log)).start();
        var ready = HttpRequest.newBuilder(URI.create("http://" + http + "/health/ready")).build();
        Checks.await("the gateway is ready, see " + log, () -> {
            try {
                return HttpClient.newHttpClient().send(ready, BodyHandlers.discarding()).statusCode() == 200;
            } catch (IOException failure) {
                return false;
            }
        });
    }

    private void killPostgres() throws IOException {
        long pid = Long.parseLong(Files.readAllLines(directory.resolve("data/data/postmaster.pid")).get(0).strip());
        var postgres = ProcessHandle.of(pid).orElseThrow();
        postgres.destroyForcibly();
        // Else the gateway finds it running and asks it to stop.
        postgres.onExit().join();
    }

    private void startApplication() throws IOException {
        starts++;
        var java = Path.of(System.getProperty("java.home"), "bin/java").toString();
        var command = new ArrayList<>(List.of(java, "-Xmx384m", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-cp", System.getProperty("java.class.path"), Killed.class.getName()));
        Collections.addAll(command, kafka, directory.resolve("state").toString(), topics.name("application"), orders, customers, counts, joined);
        application = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(logFile(starts)).start();
    }

    private File logFile(int start) {
        return directory.resolve("application-" + start + ".log").toFile();
    }

    private List<String> log(int start) throws IOException {
        return Files.readAllLines(logFile(start).toPath());
    }

    private void end() {
        for (var process : Stream.of(application, gateway).filter(Objects::nonNull).toList()) {
            process.destroy();
            try {
                if (!process.waitFor(60, TimeUnit.SECONDS)) {
                    process.destroyForcibly();
                }
            } catch (InterruptedException interrupted) {
                process.destroyForcibly();
            }
        }
    }

    /** The application itself, in a process of its own. */
    private static void apply(String[] arguments) {
        var names = Arrays.asList(arguments).iterator();
        var properties = new Properties();
        properties.put("bootstrap.servers", names.next());
        properties.put("state.dir", names.next());
        properties.put("application.id", names.next());
        properties.put("processing.guarantee", "exactly_once_v2");
        properties.put("commit.interval.ms", "100");
        properties.put("num.stream.threads", "2");
        properties.put("auto.offset.reset", "earliest");
        properties.put("session.timeout.ms", "6000");
        // Each count is written, not only the last one before a commit.
        properties.put("statestore.cache.max.bytes", "0");
        properties.put("default.key.serde", Serdes.StringSerde.class);
        properties.put("default.value.serde", Serdes.StringSerde.class);
        var builder = new StreamsBuilder();
        KStream<String, String> byCustomer = builder.<String, String>stream(names.next())
            .selectKey((number, order) -> order.split(" ")[0]).repartition();
        var customers = builder.<String, String>table(names.next());
        byCustomer.groupByKey().count(Materialized.as("counts")).toStream().mapValues(String::valueOf).to(names.next());
        byCustomer.join(customers, (order, name) -> name + " " + order.split(" ")[1]).to(names.next());
        var application = new KafkaStreams(builder.build(), properties);
        application.setGlobalStateRestoreListener(new Restored());
        Runtime.getRuntime().addShutdownHook(new Thread(application::close));
        application.start();
    }

    /** Tells how much of a changelog was read. */
    private static final class Restored implements StateRestoreListener {
        @Override
        public void onRestoreStart(TopicPartition partition, String store, long from, long to) {}

        @Override
        public void onBatchRestored(TopicPartition partition, String store, long to, long records) {}

        @Override
        public void onRestoreEnd(TopicPartition partition, String store, long records) {
            System.out.println(RESTORED + partition + " " + records);
        }
    }

    private static String freeAddress() {
        try (var socket = new ServerSocket(0)) {
            return "127.0.0.1:" + socket.getLocalPort();
        } catch (IOException failure) {
            throw new IllegalStateException(failure);
        }
    }
}
