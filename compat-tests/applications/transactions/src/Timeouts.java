import java.util.List;
import org.apache.kafka.clients.admin.TransactionState;

/** A transaction that takes longer than its `transaction.timeout.ms`, of a producer that lives on. */
final class Timeouts {
    private static final String NAME = "late";

    private final Server server;
    private final Steps producer;

    /** Begins it. Servers look for what is late every ten seconds. */
    Timeouts(Server server) throws Exception {
        this.server = server;
        server.topics.create(NAME);
        producer = server.producer(NAME, "late", 500);
        producer.go("init", "begin", "send");
    }

    void check(Checks checks) {
        checks.check("a_late_transaction_is_aborted", this::goOn);
    }

    private void goOn() throws Exception {
        Checks.await("the transaction is aborted", () -> server.transaction(NAME).state() == TransactionState.COMPLETE_ABORT);
        try (producer; var successor = server.producer(NAME, "successor")) {
            producer.go("send: InvalidProducerEpochException");
            successor.go("init", "begin", "send", "commit");
        }
        Checks.expect(List.of("successor"), server.committed(NAME));
    }
}
