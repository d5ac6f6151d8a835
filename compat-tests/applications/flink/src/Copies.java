import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.StateRecoveryOptions;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Jobs of Flink that copy a topic into another one. Prints "N passed, N failed" at the end. */
public class Copies {
    private static final int RECORDS = 1_000;
    private static final Duration INTERVAL = Duration.ofMillis(200);
    private final String server;
    private final String savepoints;
    private final Topics topics;

    private Copies(String server, Path state) {
        this.server = server;
        savepoints = state.toUri().toString();
        topics = new Topics(server, "flink");
    }

    public static void main(String[] arguments) {
        var copies = new Copies(arguments[0], Path.of(arguments[1]));
        var checks = new Checks();
        checks.check("a_bounded_job_copies_what_is_there", copies::bounded);
        checks.check("a_job_that_fails_goes_on_from_its_checkpoint", () -> copies.unbounded(DeliveryGuarantee.AT_LEAST_ONCE));
        checks.check("a_job_that_fails_copies_exactly_once", () -> copies.unbounded(DeliveryGuarantee.EXACTLY_ONCE));
        checks.check("jobs_go_on_from_savepoints_exactly_once", copies::savepoints);
        checks.end();
    }

    private void bounded() throws Exception {
        String from = topics.create("bounded"), to = topics.create("bounded-copy");
        topics.send(from, values(0));
        job(from, to, true, DeliveryGuarantee.AT_LEAST_ONCE, INTERVAL, null).execute();
        Checks.expect(records(from), records(to));
    }

    private void unbounded(DeliveryGuarantee guarantee) throws Exception {
        String from = topics.create(guarantee.name()), to = topics.create(guarantee + "-copy");
        topics.send(from, values(0));
        Copy.HAS_FAILED.set(false);
        var job = job(from, to, false, guarantee, INTERVAL, null).executeAsync();
        Checks.await("the first records are copied", () -> records(to).size() == RECORDS);
        int checkpoints = Copy.CHECKPOINTS.get();
        // The next one may have begun before.
        Checks.await("a checkpoint with them", () -> Copy.CHECKPOINTS.get() > checkpoints + 1);
        var first = records(to);
        topics.send(from, values(RECORDS));
        Checks.await("all records are copied", () -> Set.copyOf(records(to)).size() == 2 * RECORDS);
        job.cancel().get();
        Checks.expect(true, Copy.HAS_FAILED.get());
        var copied = records(to);
        if (guarantee == DeliveryGuarantee.EXACTLY_ONCE) {
            Checks.expect(records(from), copied);
        }
        // Else what comes after the checkpoint may be there twice.
        Checks.expect(records(from), copied.stream().distinct().toList());
        Checks.expectSame(first.stream(), copied.stream().filter(first::contains));
    }

    /** The first job commits nothing: that is left to the next one, which finds in the savepoint what to commit. */
    private void savepoints() throws Exception {
        String from = topics.create("savepoints"), to = topics.create("savepoints-copy");
        Copy.HAS_FAILED.set(true);
        Copy.COPIED.set(0);
        topics.send(from, values(0));
        var first = job(from, to, false, DeliveryGuarantee.EXACTLY_ONCE, Duration.ofDays(1), null).executeAsync();
        Checks.await("the first records are copied", () -> Copy.COPIED.get() == RECORDS);
        String savepoint = first.triggerSavepoint(savepoints, SavepointFormatType.CANONICAL).get();
        topics.send(from, values(RECORDS));
        Checks.await("more is copied after the savepoint", () -> Copy.COPIED.get() == 2 * RECORDS);
        first.cancel().get();
        Checks.expect(List.of(), records(to));

        var second = job(from, to, false, DeliveryGuarantee.EXACTLY_ONCE, INTERVAL, savepoint).executeAsync();
        Checks.await("what both jobs have copied is committed", () -> records(to).size() >= 2 * RECORDS);
        savepoint = second.stopWithSavepoint(false, savepoints, SavepointFormatType.CANONICAL).get();
        topics.send(from, values(2 * RECORDS));
        var third = job(from, to, false, DeliveryGuarantee.EXACTLY_ONCE, INTERVAL, savepoint).executeAsync();
        Checks.await("all records are copied", () -> records(to).size() >= 3 * RECORDS);
        third.cancel().get();
        Checks.expect(records(from), records(to));
    }

    /** `savepoint`: where it begins, or null. */
    private StreamExecutionEnvironment job(
        String from, String to, boolean bounded, DeliveryGuarantee guarantee, Duration interval, String savepoint) {
        var source = KafkaSource.<String>builder().setBootstrapServers(server).setTopics(from).setGroupId(from)
            .setStartingOffsets(OffsetsInitializer.earliest()).setValueOnlyDeserializer(new SimpleStringSchema());
        if (bounded) {
            source.setBounded(OffsetsInitializer.latest());
        }
        // Its own key, as in the first topic: each partition has the records of the same one there.
        var record = KafkaRecordSerializationSchema.<String>builder().setTopic(to)
            .setKeySerializationSchema(new SimpleStringSchema()).setValueSerializationSchema(new SimpleStringSchema());
        var sink = KafkaSink.<String>builder().setBootstrapServers(server).setRecordSerializer(record.build())
            .setDeliveryGuarantee(guarantee).setTransactionalIdPrefix(to)
            // Flink's is an hour; Kafka and the gateway allow a quarter of it (transaction.max.timeout.ms).
            .setProperty("transaction.timeout.ms", "900000");
        var configuration = new Configuration();
        if (savepoint != null) {
            configuration.set(StateRecoveryOptions.SAVEPOINT_PATH, savepoint);
        }
        var environment = StreamExecutionEnvironment.createLocalEnvironment(1, configuration);
        environment.enableCheckpointing(interval.toMillis());
        environment.fromSource(source.build(), WatermarkStrategy.noWatermarks(), from).map(new Copy()).sinkTo(sink.build());
        return environment;
    }

    /** Hands on what it is given, but for one record, at which it fails once. */
    private static final class Copy implements MapFunction<String, String>, CheckpointListener {
        private static final long serialVersionUID = 1;
        private static final String BAD = "" + (RECORDS + RECORDS / 2);
        // Jobs run in this process.
        static final AtomicBoolean HAS_FAILED = new AtomicBoolean();
        static final AtomicInteger CHECKPOINTS = new AtomicInteger();
        static final AtomicInteger COPIED = new AtomicInteger();

        @Override
        public String map(String value) {
            if (value.equals(BAD) && HAS_FAILED.compareAndSet(false, true)) {
                throw new IllegalStateException("the failure that this test makes");
            }
            COPIED.incrementAndGet();
            return value;
        }

        @Override
        public void notifyCheckpointComplete(long checkpoint) {
            CHECKPOINTS.incrementAndGet();
        }
    }

    private static List<String> values(int first) {
        return IntStream.range(first, first + RECORDS).mapToObj(Integer::toString).toList();
    }

    /** By partition and offset. */
    private List<String> records(String topic) {
        return topics.records(topic).stream().map(record -> record.partition() + ": " + record.value()).toList();
    }
}
