package fixture;

import java.util.UUID;

/** The database of one test cluster: a copy of the migrated template, on the server that the PG* variables name. */
final class Database {
    private static Database current;

    private final String name = "test_" + UUID.randomUUID().toString().replace("-", "");

    private Database() {
        execute("CREATE DATABASE " + name + " TEMPLATE migrated");
    }

    static synchronized String url() {
        if (current == null) {
            current = new Database();
        }
        return "postgres:///" + current.name;
    }

    /** The next gateway starts a new cluster. */
    static synchronized void drop() {
        if (current != null) {
            execute("DROP DATABASE " + current.name + " WITH (FORCE)");
            current = null;
        }
    }

    private static void execute(String statement) {
        ProcessBuilder psql = new ProcessBuilder("psql", "--no-psqlrc", "--quiet", "--dbname=postgres", "--command=" + statement);
        if (Gateway.unchecked(() -> psql.inheritIO().start().waitFor()) != 0) {
            throw new IllegalStateException("failed: " + statement);
        }
    }
}
