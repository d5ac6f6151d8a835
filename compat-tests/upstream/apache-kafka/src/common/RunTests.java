package fixture;

import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestSource;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs a test class: {@code RunTests RESULTS CLASS (only|except) METHOD...}.
 *
 * <p>RESULTS gets one line per test, with tabs between the status (ok, FAIL or disabled), the method, the parameters, the seconds and the error.
 */
public final class RunTests implements TestExecutionListener {
    private final PrintStream results;
    private long started;

    private RunTests(PrintStream results) {
        this.results = results;
    }

    public static void main(String[] arguments) throws Exception {
        RunTests listener = new RunTests(new PrintStream(Files.newOutputStream(Path.of(arguments[0])), true));
        boolean only = arguments[2].equals("only");
        Set<String> named = Set.copyOf(List.of(arguments).subList(3, arguments.length));
        Set<String> unseen = new HashSet<>(named);
        PostDiscoveryFilter filter = test -> {
            String method = method(test.getSource().orElse(null));
            unseen.remove(method);
            return FilterResult.includedIf(method.isEmpty() || named.contains(method) == only);
        };
        // Kafka 4.0 registers the extension for these tests as a service, but it breaks the other tests.
        boolean usesClusterTest = Stream.of(Class.forName(arguments[1]).getDeclaredMethods()).flatMap(method -> Stream.of(method.getAnnotations()))
            .anyMatch(annotation -> annotation.annotationType().getSimpleName().startsWith("Cluster"));
        // Kafka registers filters for its own build's quarantined tests.
        LauncherConfig launcher = LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build();
        LauncherFactory.create(launcher).execute(LauncherDiscoveryRequestBuilder.request()
            .selectors(DiscoverySelectors.selectClass(arguments[1]))
            .filters(filter)
            .configurationParameter("junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}")
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", String.valueOf(usesClusterTest))
            .configurationParameter("junit.jupiter.execution.timeout.default", "3 m")
            .build(), listener);
        unseen.forEach(method -> listener.report("FAIL", method, "", "the class has no such test"));
        System.exit(0);
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        started = System.nanoTime();
        System.err.println("=== " + test.getDisplayName());
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        report("disabled", method(test.getSource().orElse(null)), test.getDisplayName(), reason);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        String status = switch (result.getStatus()) {
            case SUCCESSFUL -> "ok";
            case ABORTED -> "disabled";
            case FAILED -> "FAIL";
        };
        if (test.isTest() || !status.equals("ok")) {
            result.getThrowable().ifPresent(Throwable::printStackTrace);
            report(status, method(test.getSource().orElse(null)), test.getDisplayName(), result.getThrowable().map(Throwable::toString).orElse(""));
        }
    }

    private void report(String status, String method, String parameters, String error) {
        String seconds = String.valueOf((System.nanoTime() - started) / 1_000_000_000);
        results.println(String.join("\t", status, method, parameters.replaceAll("\\s+", " "), seconds, error.replaceAll("\\s+", " ")));
    }

    private static String method(TestSource source) {
        return source instanceof MethodSource method ? method.getMethodName() : "";
    }
}
