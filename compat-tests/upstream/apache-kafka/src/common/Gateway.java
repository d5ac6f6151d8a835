package fixture;

import java.io.Writer;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.config.types.Password;

/** A gateway process that has a test broker's properties. It keeps its ports when it is started again. */
final class Gateway {
    /** An additional plaintext listener, through which the fixtures read the cluster's state. */
    static final String LISTENER = "FIXTURE";
    private static final String PROTOCOLS = "listener.security.protocol.map";
    /** Below the ephemeral range. The network namespace has no other servers. */
    private static final AtomicInteger NEXT_PORT = new AtomicInteger(20_000);

    private final Properties properties = new Properties();
    private final Map<String, Integer> ports = new HashMap<>();
    private final int httpPort = NEXT_PORT.getAndIncrement();
    private Process process;

    Gateway(Map<?, ?> settings) {
        settings.forEach((name, value) -> properties.setProperty(name.toString(), text(value)));
        String listeners = assignPorts(properties.getProperty("listeners"));
        properties.setProperty("listeners", listeners);
        properties.setProperty("advertised.listeners", assignPorts(properties.getProperty("advertised.listeners", settings.get("listeners").toString())));
        properties.merge(PROTOCOLS, LISTENER + ":PLAINTEXT", (own, added) -> own + "," + added);
    }

    int port(String listener) {
        return ports.get(listener);
    }

    synchronized boolean isRunning() {
        return process != null && process.isAlive();
    }

    /** Closed after each use, because Kafka's fixtures check for leaked client threads. */
    <T> T withAdmin(AdminCall<T> call) {
        Admin admin = Admin.create(Map.of("bootstrap.servers", "localhost:" + port(LISTENER), "enable.metrics.push", "false", "metric.reporters", ""));
        try {
            return unchecked(() -> call.apply(admin));
        } finally {
            admin.close(Duration.ofSeconds(10));
        }
    }

    synchronized void start() {
        if (!isRunning()) {
            unchecked(this::launch);
        }
    }

    synchronized void stop() {
        if (process == null) {
            return;
        }
        Process stopping = process;
        process = null;
        stopping.destroy();
        if (!unchecked(() -> stopping.waitFor(60, TimeUnit.SECONDS)) || stopping.exitValue() != 0) {
            stopping.destroyForcibly();
            throw new IllegalStateException("the gateway did not shut down cleanly");
        }
    }

    private Void launch() throws Exception {
        Path file = Files.createTempFile("server", ".properties");
        try (Writer writer = Files.newBufferedWriter(file)) {
            properties.store(writer, null);
        }
        ProcessBuilder builder = new ProcessBuilder(System.getProperty("gateway"), "serve", "--config", file.toString(),
            "--database-url", Database.url(), "--http-listen", "127.0.0.1:" + httpPort, "--db-max-connections", "12",
            "--group-consumer-waiting-heartbeat-interval-ms", "0");
        String jaas = System.getProperty("java.security.auth.login.config");
        if (jaas != null) {
            builder.environment().put("KAFKA_OPTS", "-Djava.security.auth.login.config=" + jaas);
        }
        process = builder.inheritIO().start();
        while (!isReady()) {
            if (process.waitFor(20, TimeUnit.MILLISECONDS)) {
                int status = process.exitValue();
                process = null;
                throw new IllegalStateException("the gateway exited with status " + status);
            }
        }
        return null;
    }

    private boolean isReady() {
        try {
            HttpURLConnection connection = (HttpURLConnection) URI.create("http://127.0.0.1:" + httpPort + "/health/ready").toURL().openConnection();
            connection.setRequestProperty("Connection", "close");
            return connection.getResponseCode() == 200;
        } catch (java.io.IOException notListening) {
            return false;
        }
    }

    private String assignPorts(String listeners) {
        List<String> assigned = new ArrayList<>();
        for (String listener : (listeners + "," + LISTENER + "://localhost:0").split(",")) {
            int colon = listener.lastIndexOf(':');
            int requested = Integer.parseInt(listener.substring(colon + 1));
            int port = ports.computeIfAbsent(listener.split(":")[0], name -> requested > 0 ? requested : NEXT_PORT.getAndIncrement());
            assigned.add(listener.substring(0, colon + 1) + port);
        }
        return String.join(",", assigned);
    }

    private static String text(Object value) {
        if (value instanceof Collection<?> items) {
            return items.stream().map(Gateway::text).collect(Collectors.joining(","));
        }
        return value instanceof Password password ? password.value() : value instanceof Class<?> type ? type.getName() : String.valueOf(value);
    }

    static <T> T unchecked(Callable<T> call) {
        try {
            return call.call();
        } catch (Exception error) {
            throw new IllegalStateException(error);
        }
    }

    interface AdminCall<T> {
        T apply(Admin admin) throws Exception;
    }
}
