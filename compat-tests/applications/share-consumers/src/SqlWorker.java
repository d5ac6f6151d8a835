import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Collectors;

/** Calls the SQL functions with psql, because JDBC cannot connect to the Unix socket of `pgqueue-gateway dev`. */
record SqlWorker(String databaseUrl, Queue queue) {
    record Job(String receipt, String value, int deliveryCount) {}

    List<Job> receive(int limit) throws Exception {
        var sql = "SELECT receipt, convert_from(value, 'UTF8'), delivery_count FROM queue.metadata_queue_receive('%1$s', '%1$s', %2$d)";
        return run(sql.formatted(queue.name(), limit)).lines().map(line -> line.split("\t"))
            .map(row -> new Job(row[0], row[1], Integer.parseInt(row[2]))).toList();
    }

    /** Sends records without keys in one transaction. */
    void send(int count) throws Exception {
        run("SELECT count(queue.metadata_queue_send_text('%s', NULL, n::text)) FROM generate_series(1, %d) n".formatted(queue.name(), count));
    }

    /** `function` is ack or nack. */
    void settle(String function, List<Job> jobs) throws Exception {
        var receipts = jobs.stream().map(job -> "'" + job.receipt() + "'").collect(Collectors.joining(", "));
        var count = run("SELECT queue.metadata_queue_%s(ARRAY[%s]::text[])".formatted(function, receipts));
        Queue.expect("result of " + function, jobs.size(), Integer.parseInt(count.strip()));
    }

    private String run(String sql) throws Exception {
        var psql = new ProcessBuilder("psql", "-XAt", "-F", "\t", "-c", sql, databaseUrl).redirectErrorStream(true).start();
        var output = new String(psql.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        Queue.expect("exit code of psql, which printed " + output, 0, psql.waitFor());
        return output;
    }
}
