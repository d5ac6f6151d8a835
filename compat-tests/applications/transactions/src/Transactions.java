/** Transactions of the Java client and all that ends them. Prints "N passed, N failed" at the end. */
public final class Transactions {
    private Transactions() {}

    public static void main(String[] arguments) throws Exception {
        var server = new Server(arguments[0]);
        var checks = new Checks();
        // Its time is up while the other checks are made.
        var timeouts = new Timeouts(server);
        new Fencing(server).check(checks);
        new Refusals(server).check(checks);
        new Administration(server).check(checks);
        timeouts.check(checks);
        checks.check("many_records_in_one_transaction", new ManyRecords(server)::run);
        checks.end();
    }
}
