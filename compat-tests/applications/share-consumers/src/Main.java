import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;

/** Runs the scenarios concurrently and prints "ok NAME" or "FAIL NAME" for each. Arguments: BOOTSTRAP [DATABASE_URL]. */
public final class Main {
    private interface Scenario {
        void run(Queue queue) throws Exception;
    }

    private Main() {}

    /** Without a database, only the scenarios that Apache Kafka supports. */
    private static Map<String, Scenario> scenarios(String databaseUrl) {
        var all = new LinkedHashMap<String, Scenario>();
        all.put("renewal", KafkaScenarios::renewal);
        all.put("lock-expiry", KafkaScenarios::lockExpiry);
        all.put("close", KafkaScenarios::closeReleasesRecords);
        all.put("dead-letters", KafkaScenarios::deadLetters);
        for (var format : databaseUrl == null ? new String[] {"default"} : new String[] {"rows", "batches"}) {
            Map<String, String> configs = databaseUrl == null ? Map.of() : Map.of("pgqueue.storage.format", format);
            all.put("implicit-" + format, queue -> KafkaScenarios.implicitAcknowledgment(queue, configs));
            all.put("explicit-" + format, queue -> KafkaScenarios.explicitAcknowledgment(queue, configs));
            all.put("several-consumers-" + format, queue -> KafkaScenarios.severalConsumers(queue, configs));
            all.put("read-committed-" + format, queue -> KafkaScenarios.readCommitted(queue, configs));
            if (databaseUrl != null) {
                all.put("sql-worker-" + format, queue -> GatewayScenarios.sqlWorker(queue, configs, databaseUrl));
            }
        }
        if (databaseUrl != null) {
            all.put("sql-redelivery", queue -> GatewayScenarios.sqlRedelivery(queue, databaseUrl));
            all.put("compaction", GatewayScenarios::compaction);
            all.put("priorities", GatewayScenarios::priorities);
            all.put("delay", GatewayScenarios::delay);
            all.put("delay-beyond-retention", GatewayScenarios::delayBeyondRetention);
            all.put("one-busy-partition", queue -> GatewayScenarios.oneBusyPartition(queue, databaseUrl));
        }
        return all;
    }

    public static void main(String[] arguments) throws InterruptedException {
        var admin = Admin.create(Map.of("bootstrap.servers", arguments[0]));
        var pool = Executors.newFixedThreadPool(6);
        var results = new LinkedHashMap<String, Future<?>>();
        scenarios(arguments.length > 1 ? arguments[1] : null).forEach((name, scenario) -> results.put(name, pool.submit(() -> {
            scenario.run(new Queue(arguments[0], admin, "java-" + name + "-" + ProcessHandle.current().pid()));
            return null;
        })));
        for (var result : results.entrySet()) {
            try {
                result.getValue().get();
                System.out.println("ok    java " + result.getKey());
            } catch (ExecutionException error) {
                System.out.println("FAIL  java " + result.getKey() + ": " + error.getCause());
                error.getCause().printStackTrace();
            }
        }
        System.exit(0);
    }
}
