import com.google.gson.Gson;
import java.nio.charset.StandardCharsets;
import java.sql.*;
import java.util.concurrent.*;

/** A job worker for JDBC. With autocommit, receive commits before the work starts. */
public class Worker {
    static final String URL = System.getenv("JDBC_URL");
    static final int POLL_SECONDS = Integer.parseInt(System.getenv().getOrDefault("POLL_SECONDS", "5"));
    static final ScheduledExecutorService TIMER = Executors.newSingleThreadScheduledExecutor();
    static volatile boolean stopping;

    record Job(String text) {}

    static String work(Job job) {
        if (job.text() == null || job.text().isEmpty()) throw new IllegalArgumentException("the job has no text");
        return job.text().toUpperCase();
    }

    static void handle(Connection db, String receipt, byte[] value) throws SQLException {
        var extending = TIMER.scheduleWithFixedDelay(() -> {
            try (var other = DriverManager.getConnection(URL)) {
                execute(other, "SELECT queue.metadata_queue_extend(?, '30 seconds')", receipt);
            } catch (SQLException error) {
                System.err.println("extend failed: " + error.getMessage());
            }
        }, 10, 10, TimeUnit.SECONDS);
        try {
            var result = work(new Gson().fromJson(new String(value, StandardCharsets.UTF_8), Job.class));
            execute(db, "WITH r AS (INSERT INTO results (text) VALUES (?)) SELECT queue.metadata_queue_ack(?)", result, receipt);
        } catch (Exception error) {
            try {
                execute(db, "SELECT queue.metadata_queue_nack(?, '10 seconds', reason => ?)", receipt, error.toString());
            } catch (SQLException failure) {
                if (!"55000".equals(failure.getSQLState())) throw failure;
                System.err.println("stale receipt; the result was discarded");
            }
        } finally {
            extending.cancel(false);
        }
    }

    static void execute(Connection db, String sql, String... arguments) throws SQLException {
        try (var statement = db.prepareStatement(sql)) {
            for (int i = 0; i < arguments.length; i++) statement.setString(i + 1, arguments[i]);
            statement.execute();
        }
    }

    public static void main(String[] arguments) throws SQLException {
        var status = new CompletableFuture<Integer>();
        // On SIGTERM, the JVM would exit with 143 without waiting for the job.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> { stopping = true; Runtime.getRuntime().halt(status.join()); }));
        try (var db = DriverManager.getConnection(URL);
             var receive = db.prepareStatement("SELECT receipt, value FROM queue.metadata_queue_receive('workers', 'texts', 1, '30 seconds')")) {
            execute(db, "LISTEN queue_metadata_queue_ready");
            while (!stopping) {
                var job = receive.executeQuery();
                boolean found = job.next();
                if (found) handle(db, job.getString("receipt"), job.getBytes("value"));
                // After a job, this only discards the buffered notifications.
                db.unwrap(org.postgresql.PGConnection.class).getNotifications(found ? -1 : POLL_SECONDS * 1000);
            }
            status.complete(0);
        } finally {
            status.complete(1);
            TIMER.shutdown();
        }
    }
}
