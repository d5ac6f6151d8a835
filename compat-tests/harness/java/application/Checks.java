import java.time.Duration;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

/** Checks that are counted, and what they are made of. */
final class Checks {
    static final Duration PATIENCE = Duration.ofSeconds(90);

    private int passed;
    private int failed;

    interface Check {
        void run() throws Exception;
    }

    void check(String name, Check check) {
        try {
            check.run();
            passed++;
            System.out.println("ok    " + name);
        } catch (Exception | AssertionError failure) {
            failed++;
            System.out.println("FAIL  " + name);
            failure.printStackTrace(System.out);
        }
    }

    /** Ends the process, which threads of a client that did not close would keep. */
    void end() {
        System.out.printf("%d passed, %d failed%n", passed, failed);
        System.exit(failed == 0 && passed > 0 ? 0 : 1);
    }

    static void expect(Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new AssertionError("expected " + expected + ", got " + actual);
        }
    }

    /** The same values, each as often, in any order. */
    static void expectSame(Stream<String> expected, Stream<String> actual) {
        var surplus = new TreeMap<String, Integer>();
        expected.forEach(value -> surplus.merge(value, -1, Integer::sum));
        actual.forEach(value -> surplus.merge(value, 1, Integer::sum));
        surplus.values().removeIf(times -> times == 0);
        if (!surplus.isEmpty()) {
            throw new AssertionError(surplus.size() + " values are there too often, or too seldom (below 0): "
                + surplus.entrySet().stream().limit(20).toList());
        }
    }

    static void await(String what, Callable<Boolean> isDone) throws Exception {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (!isDone.call()) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError(what + " within " + PATIENCE.toSeconds() + " s: no");
            }
            Thread.sleep(100);
        }
    }
}
