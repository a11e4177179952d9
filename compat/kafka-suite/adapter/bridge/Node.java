package bridge;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.common.Endpoint;
import scala.jdk.javaapi.CollectionConverters;

/**
 * One process of Ottla, with the settings and folders that a test has prepared for a node of Kafka. A test can stop
 * the broker of a combined node alone. The process then starts again with the role that remains.
 */
public final class Node {
    static final class Crash extends AssertionError {
        Crash(String what) {
            super(what);
        }
    }

    private static final int START_AND_STOP_SECONDS = 120;
    private static final int RECONNECT_SECONDS = 5;
    private static final Map<SharedServer, Node> NODES = new IdentityHashMap<>();

    public final KafkaConfig config;
    public final Views views;
    public final CompletableFuture<Integer> controllerPort = new CompletableFuture<>();
    private final SharedServer shared;
    private final Path output;
    private final Map<String, Integer> ports = new ConcurrentHashMap<>();
    private final List<LoginProxy> proxies = new ArrayList<>();
    private Runnable beforeFirstStart = () -> {};
    private volatile Set<String> roles = Set.of();
    private Settings settings;
    private Process process;

    private Node(SharedServer shared) {
        this.shared = shared;
        var given = new HashMap<>(shared.brokerConfig().originals());
        // Tests then send only the released versions of requests.
        given.keySet().removeIf(name -> name.startsWith("unstable."));
        config = new KafkaConfig(given, false);
        views = new Views(this, config);
        output = Run.newFile("node-" + config.nodeId());
        shared.loader_$eq(views.loader());
        shared.raftManager_$eq(views.raftManager());
    }

    public static synchronized Node of(SharedServer shared) {
        return NODES.computeIfAbsent(shared, Node::new);
    }

    /** Kills the processes that a test has left, and returns the output of all its nodes. */
    static synchronized List<Path> endAll() {
        for (var node : NODES.values()) node.end(false);
        var outputs = NODES.values().stream().map(node -> node.output).filter(Files::exists).toList();
        NODES.clear();
        return outputs;
    }

    public void beforeFirstStart(Runnable action) {
        beforeFirstStart = action;
    }

    public boolean runs(String role) {
        return roles.contains(role);
    }

    public int port(String listener) {
        return ports.getOrDefault(listener, -1);
    }

    boolean trustsAnonymous() {
        return settings.trustsAnonymous();
    }

    public synchronized void start(String role) {
        if (runs(role)) return;
        var wanted = new TreeSet<>(roles);
        wanted.add(role);
        if (settings == null) {
            wanted.addAll(config.getList("process.roles"));
            beforeFirstStart.run();
        }
        end(true);
        launch(wanted);
    }

    public synchronized void stop(String role) {
        if (!runs(role)) return;
        var remaining = new TreeSet<>(roles);
        remaining.remove(role);
        // The kit uses its own threads only to close the whole cluster.
        boolean isEndOfTest = Thread.currentThread().getName().startsWith("kafka-cluster-test-kit-");
        end(!isEndOfTest);
        if (remaining.isEmpty() || isEndOfTest) return;
        launch(remaining);
        if (runs("controller")) awaitBrokers();
    }

    /** Lets the brokers find this controller again, because Kafka's would not have stopped. They may lack a quorum. */
    private void awaitBrokers() {
        long offset = views.image().offset();
        for (int round = 0; round < RECONNECT_SECONDS * 50 && hasBrokerBefore(offset); round++) LockSupport.parkNanos(20_000_000);
    }

    private static synchronized boolean hasBrokerBefore(long offset) {
        return NODES.values().stream().anyMatch(node -> node.runs("broker") && node.views.image().offset() < offset);
    }

    private void launch(Set<String> wanted) {
        try {
            var listeners = CollectionConverters.asJava(config.listeners()).stream()
                .filter(listener -> wanted.contains(isOfController(listener) ? "controller" : "broker")).toList();
            for (var listener : listeners) reservePort(listener);
            if (wanted.contains("controller")) controllerPort.complete(port(config.controllerListenerNames().get(0)));
            settings = new Settings(config, wanted, listeners, new HashMap<>(ports), shared.controllerQuorumVotersFuture().join());
            proxies.addAll(settings.startProxies());
            var file = Path.of(output + ".properties");
            try (var writer = Files.newOutputStream(file)) {
                settings.all.store(writer, null);
            }
            long readyBefore = readyLines();
            process = new ProcessBuilder(System.getProperty("ottla.node"), System.getProperty("ottla.program"),
                "server", "start", "--insecure", "--config", file.toString())
                .redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile())).start();
            for (int round = 0; readyLines() == readyBefore; round++) {
                if (process.waitFor(20, TimeUnit.MILLISECONDS) || round > START_AND_STOP_SECONDS * 50) {
                    process.destroyForcibly();
                    process = null;
                    throw new IllegalStateException("the node did not start: " + lastLine());
                }
            }
            roles = wanted;
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }

    private boolean isOfController(Endpoint listener) {
        return config.controllerListenerNames().contains(listener.listener());
    }

    /** Asks the harness for the socket of a listener, because it may have told other nodes its port. */
    private void reservePort(Endpoint listener) throws IOException {
        var address = new InetSocketAddress("localhost", listener.port());
        try (var socket = shared.socketFactory().openServerSocket(listener.listener(), address, -1, -1)) {
            ports.put(listener.listener(), socket.socket().getLocalPort());
        }
    }

    private long readyLines() throws IOException {
        return Files.exists(output) ? Files.readString(output).lines().filter(line -> line.startsWith("ottla is ready")).count() : 0;
    }

    private String lastLine() throws IOException {
        var lines = Files.readAllLines(output);
        return String.join(" ", lines.subList(Math.max(0, lines.size() - 2), lines.size()));
    }

    private void end(boolean isOrderly) {
        try {
            roles = Set.of();
            if (process == null) return;
            if (!process.isAlive()) Run.notice(new Crash("a node ended by itself: " + lastLine()));
            if (isOrderly) process.destroy();
            if (isOrderly && !process.waitFor(START_AND_STOP_SECONDS, TimeUnit.SECONDS))
                Run.notice(new Crash("a node did not stop: " + lastLine()));
            else if (isOrderly && process.exitValue() != 0) Run.notice(new Crash("a node failed in its stop: " + lastLine()));
        } catch (IOException | InterruptedException error) {
            throw new IllegalStateException(error);
        } finally {
            while (process != null && process.destroyForcibly().isAlive()) LockSupport.parkNanos(1_000_000);
            process = null;
            proxies.forEach(LoginProxy::close);
            proxies.clear();
        }
    }
}
