import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** A producer whose transactional id is taken by another one: it learns so, and nothing of its transaction is seen. */
final class Fencing {
    /** What it has done when the other one comes, and what it does then. */
    private enum State {
        IDLE(List.of(),
            "begin", "send: InvalidProducerEpochException", "commit: InvalidProducerEpochException", "abort: ProducerFencedException"),
        BEFORE_ITS_FIRST_RECORD(List.of("begin"), "send: InvalidProducerEpochException", "abort: ProducerFencedException"),
        WITH_UNSENT_RECORDS(List.of("begin", "buffer"), "commit: InvalidProducerEpochException", "abort: ProducerFencedException"),
        WITH_SENT_RECORDS(List.of("begin", "send"), "send: InvalidProducerEpochException", "abort: ProducerFencedException"),
        WITH_OFFSETS(List.of("begin", "offsets"), "offsets: ProducerFencedException", "begin: ProducerFencedException"),
        BEFORE_COMMIT(List.of("begin", "send", "offsets"), "commit: ProducerFencedException", "begin: ProducerFencedException"),
        BEFORE_ABORT(List.of("begin", "send", "offsets"), "abort: ProducerFencedException", "begin: ProducerFencedException");

        private final String[] before;
        private final String[] after;

        State(List<String> before, String... after) {
            this.before = before.toArray(String[]::new);
            this.after = after;
        }
    }

    private final Server server;

    Fencing(Server server) {
        this.server = server;
    }

    void check(Checks checks) {
        for (var state : State.values()) {
            checks.check("fenced_" + state.name().toLowerCase(Locale.ROOT), () -> inState(state));
        }
        checks.check("fenced_while_it_sends_offsets", this::whileItSendsOffsets);
        checks.check("fenced_by_an_administrator", this::byAdministrator);
    }

    private void inState(State state) throws Exception {
        String name = state.name();
        server.topics.create(name);
        try (var first = server.producer(name, "first"); var second = server.producer(name, "second")) {
            first.go("init");
            first.go(state.before);
            second.go("init");
            first.go(state.after);
            second.go("begin", "send", "commit");
        }
        Checks.expect(List.of("second"), server.committed(name));
        Checks.expect(Set.of(), server.committedOffsets(name));
    }

    private void whileItSendsOffsets() throws Exception {
        String name = "offsets";
        server.topics.create(name);
        try (var first = server.producer(name, "first"); var second = server.producer(name, "second")) {
            first.go("init", "begin", "send");
            var taken = CompletableFuture.runAsync(() -> second.go("init"));
            boolean isTaken;
            String end;
            do {
                isTaken = taken.isDone();
                end = first.end("offsets");
            } while (end.isEmpty() && !isTaken);
            Checks.expect("ProducerFencedException", end);
            taken.get();
        }
        Checks.expect(List.of(), server.committed(name));
        Checks.expect(Set.of(), server.committedOffsets(name));
    }

    private void byAdministrator() throws Exception {
        String name = "administrator";
        server.topics.create(name);
        try (var producer = server.producer(name, "first")) {
            producer.go("init", "begin", "send");
            server.admin.fenceProducers(List.of(server.topics.name(name))).all().get();
            producer.go("commit: ProducerFencedException");
        }
        Checks.expect(List.of(), server.committed(name));
    }
}
