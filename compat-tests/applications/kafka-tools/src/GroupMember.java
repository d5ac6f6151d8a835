import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** A consumer that polls in its own thread until it leaves its group. It commits no offsets. */
final class GroupMember implements ConsumerRebalanceListener {
    private final FutureTask<Void> task;
    private volatile CompletableFuture<Void> revocationAllowed = CompletableFuture.completedFuture(null);
    private volatile boolean revoking;
    private volatile boolean leaving;

    GroupMember(Map<String, Object> settings, BiConsumer<KafkaConsumer<?, ?>, ConsumerRebalanceListener> subscribe) {
        Map<String, Object> config = new HashMap<>(settings);
        config.put(ConsumerConfig.ENABLE_AUTO_COMMIT_CONFIG, false);
        var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        task = new FutureTask<>(() -> {
            subscribe.accept(consumer, this);
            while (!leaving) {
                consumer.poll(Duration.ofMillis(50));
            }
            var leave = CloseOptions.GroupMembershipOperation.LEAVE_GROUP;
            consumer.close(CloseOptions.groupMembershipOperation(leave).withTimeout(Server.PATIENCE));
            return null;
        });
        Thread thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
    }

    /** Keeps the member from giving up partitions until the returned future is completed. */
    CompletableFuture<Void> delayRevocation() {
        revocationAllowed = new CompletableFuture<>();
        return revocationAllowed;
    }

    boolean isRevoking() {
        return revoking;
    }

    /** Throws the exception that ended the member's thread, if any. */
    void leave() throws Exception {
        leaving = true;
        task.get(Server.PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        revoking = true;
        revocationAllowed.join();
        revoking = false;
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}
}
