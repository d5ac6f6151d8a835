import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.ListTransactionsOptions;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.admin.TransactionState;

/** What an administrator sees of transactions, and does to those that hang. */
final class Administration {
    private final Server server;

    Administration(Server server) {
        this.server = server;
    }

    void check(Checks checks) {
        checks.check("transactions_are_described", this::described);
        checks.check("a_hanging_transaction_is_aborted", this::hanging);
    }

    private void described() throws Exception {
        server.topics.create("described");
        try (var producer = server.producer("described", "value")) {
            producer.go("init");
            expect(TransactionState.EMPTY);
            producer.go("begin");
            expect(TransactionState.EMPTY);
            producer.go("send");
            expect(TransactionState.ONGOING);
            Checks.expect(OptionalLong.of(0), writer("described").currentTransactionStartOffset());
            producer.go("commit");
            expect(TransactionState.COMPLETE_COMMIT);
            producer.go("begin", "send", "abort");
            expect(TransactionState.COMPLETE_ABORT);
            Checks.expect(OptionalLong.empty(), writer("described").currentTransactionStartOffset());
        }
    }

    /** Alone, and in the list of those in this state. Markers may be written after the producer has its answer. */
    private void expect(TransactionState state) throws Exception {
        Checks.await("the state " + state, () -> server.transaction("described").state() == state);
        var description = server.transaction("described");
        boolean isOpen = state == TransactionState.ONGOING;
        Checks.expect(isOpen ? Set.of(server.partition("described")) : Set.of(), description.topicPartitions());
        Checks.expect(true, !isOpen || description.transactionStartTimeMs().isPresent());
        var listed = server.admin.listTransactions(new ListTransactionsOptions().filterStates(Set.of(state))).all().get();
        Checks.expect(List.of(description.producerId()), listed.stream()
            .filter(transaction -> transaction.transactionalId().equals(server.topics.name("described")))
            .map(transaction -> transaction.producerId()).toList());
    }

    /** Its producer is gone and its time is not up: readers wait for it, until somebody aborts it. */
    private void hanging() throws Exception {
        String topic = server.topics.create("hanging");
        try (var producer = server.producer("hanging", "lost")) {
            producer.go("init", "begin", "send");
        }
        try (var other = new Steps(server.address, topic + "-other", 600_000, server.partition("hanging"), "kept")) {
            other.go("init", "begin", "send", "commit");
        }
        Checks.expect(List.of(), server.committed("hanging"));
        var hanging = writer("hanging");
        server.admin.abortTransaction(new AbortTransactionSpec(server.partition("hanging"), hanging.producerId(),
            (short) hanging.producerEpoch(), hanging.coordinatorEpoch().orElse(0))).all().get();
        Checks.expect(List.of("kept"), server.committed("hanging"));
    }

    /** The one producer that has a transaction open there, or has written there. */
    private ProducerState writer(String name) throws Exception {
        var partition = server.partition(name);
        var writers = server.admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers();
        return writers.stream().max((one, other) -> Boolean.compare(
            one.currentTransactionStartOffset().isPresent(), other.currentTransactionStartOffset().isPresent())).orElseThrow();
    }
}
