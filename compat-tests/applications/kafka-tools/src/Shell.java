import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** Runs each line of standard input as a Kafka tool in this JVM, and prints its standard output and exit code. */
final class Shell {
    private Shell() {}

    /** The arguments are the bootstrap server and the folder with the tools' jars. */
    public static void main(String[] arguments) throws Exception {
        Tools tools = new Tools(arguments[0], Path.of(arguments[1]), false);
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String command = commands.readLine(); command != null; command = commands.readLine()) {
            tools.run(command);
        }
        // Some tools leave threads running.
        Runtime.getRuntime().halt(0);
    }
}
