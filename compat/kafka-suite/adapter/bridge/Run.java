package bridge;

import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * `Run CLASS METHODS`: runs the methods of a test class that match a regular expression. For each case it prints a line
 * with tabs: CASE, the name, the verdict, the milliseconds and the cause. The details of failures go to stderr.
 */
public final class Run implements TestExecutionListener {
    private static final AtomicReference<Throwable> NOTICED = new AtomicReference<>();
    private static final AtomicInteger FILES = new AtomicInteger();
    private static final int OUTPUT_LINES_MAX = 300;
    private final PrintStream results = System.out;
    private final PrintStream details = System.err;
    private long startedMs;

    /** Fails the running case with this cause, even if the test or its harness ignores the exception. */
    static void notice(Throwable cause) {
        NOTICED.updateAndGet(earlier -> earlier == null || cause instanceof Node.Crash ? cause : earlier);
    }

    static Path newFile(String name) {
        return Path.of(System.getProperty("java.io.tmpdir"), FILES.incrementAndGet() + "-" + name);
    }

    public static void main(String[] args) {
        var run = new Run();
        System.setOut(System.err);
        var methods = Pattern.compile(args[1]);
        PostDiscoveryFilter chosen = test -> FilterResult.includedIf(!(test.getSource().orElse(null) instanceof MethodSource method)
            || (methods.matcher(method.getMethodName()).matches() && needsCluster(method)));
        var request = LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(args[0])).filters(chosen)
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            .configurationParameter("junit.jupiter.execution.timeout.default", "5m");
        LauncherFactory.create().execute(request.build(), run);
        Node.endAll();
        Runtime.getRuntime().halt(0);
    }

    /** Some classes also have unit tests, which say nothing about a server. */
    private static boolean needsCluster(MethodSource method) {
        for (var annotation : method.getJavaMethod().getAnnotations())
            if (annotation.annotationType().getSimpleName().startsWith("ClusterTe")) return true;
        for (Class<?> type = method.getJavaClass(); type != null; type = type.getSuperclass())
            if (type.getSimpleName().equals("QuorumTestHarness")) return true;
        // These classes start their clusters themselves.
        return method.getClassName().matches(".*(StreamsGroup\\w*|KRaftCluster|ReconfigurableQuorumIntegration|ResetIntegration)Test");
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        if (!test.isTest()) return;
        startedMs = System.currentTimeMillis();
        if (test.getSource().orElse(null) instanceof MethodSource method) KafkaDefaults.begin(method);
        details.println("=== " + nameOf(test) + ": " + test.getDisplayName());
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        // The end of a class is a case only if it fails, as when its cluster does not start.
        if (!test.isTest() && result.getThrowable().isEmpty()) return;
        boolean sharesCluster = test.getUniqueId().matches(".*(StreamsGroup(Offset)?|ResetIntegration)Test].*") && test.isTest();
        List<Path> outputs = sharesCluster ? List.of() : Node.endAll();
        var noticed = NOTICED.getAndSet(null);
        var failure = noticed != null ? noticed : result.getThrowable().orElse(null);
        var internals = internalsOf(failure);
        var verdict = failure == null ? "passed"
            : failure instanceof Node.Crash ? "crashed"
            : internals != null ? "internals"
            : noticed == null && result.getStatus() == TestExecutionResult.Status.ABORTED ? "skipped" : "failed";
        var cause = internals != null ? internals : failure == null ? "" : failure.toString();
        boolean needsDetails = verdict.equals("failed") || verdict.equals("crashed");
        if (needsDetails) failure.printStackTrace(details);
        for (var output : outputs) copy(output, needsDetails);
        results.println(String.join("\t", "CASE", nameOf(test), verdict,
            String.valueOf(System.currentTimeMillis() - startedMs), cause.replaceAll("\\s+", " ")));
    }

    /** Copies the end of a node's output, or only its errors. */
    private void copy(Path output, boolean isWhole) {
        try {
            var lines = Files.readAllLines(output).stream().filter(line -> isWhole || line.contains(" ERROR ")).toList();
            for (var line : lines.subList(Math.max(0, lines.size() - OUTPUT_LINES_MAX), lines.size()))
                details.println(output.getFileName() + ": " + line);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** Returns the part of Kafka's server that a failed case asked for, or null. */
    private static String internalsOf(Throwable failure) {
        for (var cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof NeedsInternals) return cause.getMessage();
            // Kafka's server keeps its metrics in a static registry, which tests search.
            if (String.valueOf(cause.getMessage()).matches("(?is).*(metric not found|unable to find metric).*")) return "a metric of the server";
            var missing = Pattern.compile("kafka.server.(?:Broker|Controller)Server.*?(\\w+)\\(").matcher(String.valueOf(cause.getMessage()));
            if (cause instanceof IncompatibleClassChangeError && missing.find()) return "the server's " + missing.group(1);
        }
        return null;
    }

    /** The method, with the number of the invocation if it has several. */
    private static String nameOf(TestIdentifier test) {
        if (!(test.getSource().orElse(null) instanceof MethodSource method)) return "(class)";
        var last = test.getUniqueIdObject().getLastSegment();
        return method.getMethodName() + (last.getType().endsWith("invocation") ? last.getValue() : "");
    }
}
