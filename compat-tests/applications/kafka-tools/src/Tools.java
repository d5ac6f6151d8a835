import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntConsumer;
import java.util.regex.Pattern;

/**
 * The command-line tools of one version of Kafka, called in this JVM. For each command there is a line "$ command" on
 * standard output, then what the tool said, and "exit N".
 */
final class Tools {
    /** The class behind each script of Kafka's folder bin. */
    private static final Map<String, String> CLASSES = Map.ofEntries(
        Map.entry("kafka-acls", "AclCommand"),
        Map.entry("kafka-broker-api-versions", "BrokerApiVersionsCommand"),
        Map.entry("kafka-client-metrics", "ClientMetricsCommand"),
        Map.entry("kafka-cluster", "ClusterTool"),
        Map.entry("kafka-configs", "ConfigCommand"),
        Map.entry("kafka-console-consumer", "consumer.ConsoleConsumer"),
        Map.entry("kafka-console-producer", "ConsoleProducer"),
        Map.entry("kafka-console-share-consumer", "consumer.ConsoleShareConsumer"),
        Map.entry("kafka-consumer-groups", "consumer.group.ConsumerGroupCommand"),
        Map.entry("kafka-consumer-perf-test", "ConsumerPerformance"),
        Map.entry("kafka-delete-records", "DeleteRecordsCommand"),
        Map.entry("kafka-delegation-tokens", "DelegationTokenCommand"),
        Map.entry("kafka-e2e-latency", "EndToEndLatency"),
        Map.entry("kafka-features", "FeatureCommand"),
        Map.entry("kafka-get-offsets", "GetOffsetShell"),
        Map.entry("kafka-groups", "GroupsCommand"),
        Map.entry("kafka-leader-election", "LeaderElectionCommand"),
        Map.entry("kafka-log-dirs", "LogDirsCommand"),
        Map.entry("kafka-metadata-quorum", "MetadataQuorumCommand"),
        Map.entry("kafka-producer-perf-test", "ProducerPerformance"),
        Map.entry("kafka-reassign-partitions", "reassign.ReassignPartitionsCommand"),
        Map.entry("kafka-share-groups", "consumer.group.ShareGroupCommand"),
        Map.entry("kafka-streams-application-reset", "StreamsResetter"),
        Map.entry("kafka-streams-groups", "streams.StreamsGroupCommand"),
        Map.entry("kafka-topics", "TopicCommand"),
        Map.entry("kafka-transactions", "TransactionsCommand"),
        Map.entry("kafka-verifiable-consumer", "VerifiableConsumer"),
        Map.entry("kafka-verifiable-producer", "VerifiableProducer"));

    /** Some were written in Scala once. */
    private static final List<String> PACKAGES = List.of("org.apache.kafka.tools.", "kafka.admin.", "kafka.tools.");

    private static final List<String> EXITS =
        List.of("org.apache.kafka.common.utils.internals.Exit", "org.apache.kafka.common.utils.Exit");

    private static final Pattern WORD = Pattern.compile("'([^']*)'|(\\S+)");
    /** In a cluster, the next command may reach a node that has not yet applied such a change. */
    private static final Pattern CHANGE = Pattern.compile("^kafka-(topics|configs|client-metrics) --(create|alter|delete) ");
    private static final PrintStream TRANSCRIPT = System.out;

    /** They need a JVM of their own: they tell the rest when it ends, or end it where an argument is wrong. */
    private static final Set<String> ALONE =
        Set.of("kafka-cluster", "kafka-verifiable-consumer", "kafka-verifiable-producer");

    private final String bootstrap;
    private final Path jars;
    private final List<URL> toolJars = new ArrayList<>();
    private final ClassLoader otherJars;

    /** Whether the transcript includes standard error. If not, it goes to this JVM's standard error. */
    private final boolean capturesErrors;

    Tools(String bootstrap, Path jars) throws IOException {
        this(bootstrap, jars, true);
    }

    Tools(String bootstrap, Path jars, boolean capturesErrors) throws IOException {
        this.bootstrap = bootstrap;
        this.capturesErrors = capturesErrors;
        this.jars = jars;
        List<URL> others = new ArrayList<>();
        for (File jar : jars.toFile().listFiles()) {
            boolean hasTools = jar.getName().matches("(kafka-tools|kafka_[\\d.]+)-\\d.*");
            (hasTools ? toolJars : others).add(jar.toURI().toURL());
        }
        otherJars = new URLClassLoader(others.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
    }

    record Said(String text, int status) {}

    /** Whether this version has it. */
    boolean have(String name) throws IOException {
        try (URLClassLoader loader = loader()) {
            return find(loader, name) != null;
        }
    }

    /** Commands as a shell takes them, one a line: 'a b' is one word, and a last "< FILE" gives the input. */
    void run(String commands) throws Exception {
        for (String command : commands.strip().split("\n")) {
            String[] parts = command.split(" < ");
            List<String> words = WORD.matcher(parts[0]).results()
                .map(word -> word.group(1) == null ? word.group(2) : word.group(1)).toList();
            byte[] input = parts.length == 1 ? new byte[0] : Files.readAllBytes(Path.of(parts[1]));
            run(command, words.get(0), words.subList(1, words.size()), new ByteArrayInputStream(input));
        }
    }

    Said run(String name, List<String> arguments) throws Exception {
        return run(name + " " + String.join(" ", arguments), name, arguments, InputStream.nullInputStream());
    }

    /** The server is named first, unless the arguments contain SERVER or --bootstrap-server. */
    private Said run(String command, String name, List<String> arguments, InputStream input) throws Exception {
        List<String> all = new ArrayList<>(arguments);
        if (all.stream().noneMatch(argument -> argument.contains("SERVER") || argument.equals("--bootstrap-server"))) {
            all.addAll(0, List.of("--bootstrap-server", "SERVER"));
        }
        all.replaceAll(argument -> argument.replace("SERVER", bootstrap));
        Said said = ALONE.contains(name) ? spawn(name, all) : call(name, all.toArray(String[]::new), input);
        TRANSCRIPT.println("$ " + command);
        TRANSCRIPT.print(said.text);
        if (!said.text.isEmpty() && !said.text.endsWith("\n")) {
            TRANSCRIPT.println();
        }
        TRANSCRIPT.println("exit " + said.status);
        if (said.status == 0 && CHANGE.matcher(command).find()) {
            Thread.sleep(Long.getLong("propagation.ms", 0));
        }
        return said;
    }

    /** A tool that thinks that it has exited. */
    private static final class Exited extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    /** What a tool writes until it exits: the tools catch what Exited is, and would go on to speak of it. */
    private static final class Capture extends OutputStream {
        private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        private int status;
        private boolean hasExited;

        @Override
        public synchronized void write(int one) {
            if (!hasExited) {
                bytes.write(one);
            }
        }

        synchronized void exit(int status) {
            if (!hasExited) {
                hasExited = true;
                this.status = status;
            }
        }
    }

    private Said call(String name, String[] arguments, InputStream input) throws Exception {
        Capture capture = new Capture();
        PrintStream captured = new PrintStream(capture, true, StandardCharsets.UTF_8);
        PrintStream out = System.out;
        PrintStream error = System.err;
        Thread thread = Thread.currentThread();
        ClassLoader usual = thread.getContextClassLoader();
        List<Runnable> atExit = new ArrayList<>();
        try (URLClassLoader loader = loader()) {
            thread.setContextClassLoader(loader);
            atExit(loader, atExit);
            System.setIn(input);
            System.setOut(captured);
            System.setErr(capturesErrors ? captured : error);
            onExit(loader, status -> {
                captured.flush();
                capture.exit(status);
                throw new Exited();
            });
            find(loader, name).getMethod("main", String[].class).invoke(null, (Object) arguments);
        } catch (InvocationTargetException thrown) {
            // As the JVM does.
            if (!(thrown.getCause() instanceof Exited)) {
                thrown.getCause().printStackTrace();
                capture.exit(1);
            }
        } finally {
            // The console producer sends what it has left.
            atExit.forEach(Runnable::run);
            captured.flush();
            System.setOut(out);
            System.setErr(error);
            thread.setContextClassLoader(usual);
        }
        return new Said(capture.bytes.toString(StandardCharsets.UTF_8), capture.status);
    }

    /** The tools' own classes are loaded anew for each command: some count in static fields. */
    private URLClassLoader loader() {
        return new URLClassLoader(toolJars.toArray(URL[]::new), otherJars);
    }

    /** Sets what Kafka's class Exit does in the place of the JVM. */
    private static void onExit(ClassLoader loader, IntConsumer does) throws Exception {
        Class<?> exit = first(loader, EXITS);
        Class<?> procedure = Class.forName(exit.getName() + "$Procedure", true, loader);
        Object proxy = Proxy.newProxyInstance(loader, new Class<?>[] {procedure}, (self, method, given) -> {
            does.accept((int) given[0]);
            return null;
        });
        exit.getMethod("setExitProcedure", procedure).invoke(null, proxy);
    }

    /** Has Kafka's class Exit add to `hooks` what a tool wants to be done when the JVM ends. */
    private static void atExit(ClassLoader loader, List<Runnable> hooks) throws Exception {
        Class<?> exit = first(loader, EXITS);
        Class<?> adder = Class.forName(exit.getName() + "$ShutdownHookAdder", true, loader);
        Object proxy = Proxy.newProxyInstance(loader, new Class<?>[] {adder}, (self, method, given) -> {
            hooks.add((Runnable) given[1]);
            return null;
        });
        exit.getMethod("setShutdownHookAdder", adder).invoke(null, proxy);
    }

    private Said spawn(String name, List<String> arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of("java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", jars + "/*", PACKAGES.get(0) + CLASSES.get(name)));
        command.addAll(arguments);
        Process process = new ProcessBuilder(command)
            .redirectError(ProcessBuilder.Redirect.INHERIT).redirectErrorStream(capturesErrors).start();
        String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return new Said(text, process.waitFor());
    }

    private static Class<?> find(ClassLoader loader, String name) {
        return first(loader, PACKAGES.stream().map(in -> in + CLASSES.get(name)).toList());
    }

    private static Class<?> first(ClassLoader loader, List<String> names) {
        for (String name : names) {
            try {
                return Class.forName(name, true, loader);
            } catch (ClassNotFoundException elsewhere) {
                // In the next, or nowhere.
            }
        }
        return null;
    }
}
