package kafka.server;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import kafka.network.SocketServer;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.BrokerLifecycleManager;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.storage.internals.log.LogManager;
import bridge.Node;
import bridge.View;
import bridge.Views;
import scala.Option;

/**
 * Takes the place of Kafka's broker on the class path, and runs a process of Ottla instead. All of Kafka's test
 * harnesses start their brokers through this class, so they run unchanged.
 */
public class BrokerServer implements KafkaBroker {
    private final SharedServer shared;
    private final Node node;
    private final Views views;

    public BrokerServer(SharedServer shared) {
        this.shared = shared;
        node = Node.of(shared);
        views = node.views;
    }

    public void startup() { node.start("broker"); }
    public void shutdown() { node.stop("broker"); }
    public void shutdown(Duration timeout) { shutdown(); }
    public void awaitShutdown() {}
    public boolean isShutdown() { return !node.runs("broker"); }
    public BrokerState brokerState() { return isShutdown() ? BrokerState.SHUTTING_DOWN : BrokerState.RUNNING; }

    public SharedServer sharedServer() { return shared; }
    public KafkaConfig config() { return node.config; }
    public String clusterId() { return shared.clusterId(); }
    public int boundPort(ListenerName listener) { return node.port(listener.value()); }
    public SocketServer socketServer() { return views.socketServer(); }
    public KRaftMetadataCache metadataCache() { return views.metadataCache(); }
    public Option<Plugin<Authorizer>> authorizerPlugin() { return views.authorizer(); }
    public LogManager logManager() { return views.logManager(); }
    public ReplicaManager replicaManager() { return views.replicaManager(); }
    public DelegationTokenCache tokenCache() { return views.tokenCache(); }
    public CredentialProvider credentialProvider() { return views.credentialProvider(); }

    /** `startup` returns when the broker is no longer fenced. */
    public BrokerLifecycleManager lifecycleManager() {
        return new View<>(BrokerLifecycleManager.class)
            .with("initialUnfenceFuture", args -> CompletableFuture.completedFuture(null))
            .with("brokerEpoch", args -> views.image().cluster().broker(config().nodeId()).epoch())
            .get();
    }

    public KafkaApis dataPlaneRequestProcessor() {
        return new View<>(KafkaApis.class)
            .with("authorizerPlugin", args -> authorizerPlugin())
            .with("metadataCache", args -> metadataCache())
            .with("brokerId", args -> config().nodeId())
            .with("clusterId", args -> clusterId())
            .with("isConsumerGroupProtocolEnabled", args -> hasConsumerProtocol())
            .get();
    }

    private boolean hasConsumerProtocol() {
        return views.image().features().finalizedVersions().getOrDefault("group.version", (short) 0) > 0
            && config().getList("group.coordinator.rebalance.protocols").contains("consumer");
    }

    /** Tests create the topic of offsets themselves, and ask the coordinator for its settings. */
    public GroupCoordinator groupCoordinator() {
        var segmentBytes = config().getInt("offsets.topic.segment.bytes").toString();
        var settings = Map.of("cleanup.policy", "compact", "compression.type", "producer", "segment.bytes", segmentBytes);
        return new View<>(GroupCoordinator.class).with("groupMetadataTopicConfigs", args -> settings).get();
    }
}
