package bridge;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.apache.kafka.common.requests.ListOffsetsRequest.CONSUMER_REPLICA_ID;
import static org.apache.kafka.common.requests.ListOffsetsRequest.DEBUGGING_REPLICA_ID;
import static org.apache.kafka.common.requests.ListOffsetsRequest.EARLIEST_TIMESTAMP;
import static org.apache.kafka.common.requests.ListOffsetsRequest.LATEST_TIMESTAMP;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import kafka.cluster.Partition;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import kafka.server.KafkaConfig;
import kafka.server.ReplicaManager;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsPartition;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsTopic;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.common.requests.ListOffsetsResponse;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.security.scram.ScramCredential;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.IntegrationTestUtils;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.storage.internals.log.LogCleaner;
import org.apache.kafka.storage.internals.log.LogManager;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import org.apache.kafka.test.TestUtils;
import scala.Option;

/**
 * The objects inside a server that tests use to wait for a change, or to find a port or a leader. Each shows what the
 * node has in its files, or answers, at the time of the call.
 */
public final class Views {
    private final Node node;
    private final KafkaConfig config;
    private final MetadataLog log;
    private SocketServer socketServer;

    Views(Node node, KafkaConfig config) {
        this.node = node;
        this.config = config;
        log = new MetadataLog(config.metadataLogDir());
    }

    public MetadataImage image() {
        return log.image();
    }

    public KRaftMetadataCache metadataCache() {
        return new KRaftMetadataCache(config.nodeId(), () -> KRaftVersion.KRAFT_VERSION_0) {
            { setImage(image()); }
        };
    }

    public synchronized SocketServer socketServer() {
        if (socketServer == null)
            socketServer = new View<>(SocketServer.class)
                .with("config", args -> config)
                .with("boundPort", args -> node.port(((ListenerName) args[0]).value()))
                .get();
        return socketServer;
    }

    /** A stopped node is never behind, as in Kafka, where it has no loader. */
    MetadataLoader loader() {
        return new View<>(MetadataLoader.class)
            .with("lastAppliedOffset", args -> node.runs("broker") ? image().offset() : Long.MAX_VALUE)
            .get();
    }

    @SuppressWarnings("unchecked")
    public KafkaRaftManager<ApiMessageAndVersion> raftManager() {
        var raftLog = new View<>(RaftLog.class).with("endOffset", args -> new LogOffsetMetadata(image().offset() + 1));
        var client = new View<>(KafkaRaftClient.class).with("leaderAndEpoch", args -> quorumLeader());
        return new View<>(KafkaRaftManager.class).with("raftLog", args -> raftLog.get()).with("client", args -> client.get()).get();
    }

    private LeaderAndEpoch quorumLeader() throws IOException {
        var state = new ObjectMapper().readTree(Path.of(config.metadataLogDir(), "__cluster_metadata-0", "quorum-state").toFile());
        int id = state.get("leaderId").asInt();
        return new LeaderAndEpoch(id < 0 ? OptionalInt.empty() : OptionalInt.of(id), state.get("leaderEpoch").asInt());
    }

    public Controller controller() {
        return new View<>(Controller.class)
            .with("isActive", args -> node.runs("controller") && quorumLeader().isLeader(config.nodeId()))
            .with("waitForReadyBrokers", args -> {
                TestUtils.waitForCondition(() -> unfencedBrokers() >= (int) args[0], 60_000, "brokers are fenced");
                return completedFuture(null);
            })
            .with("findAllTopicIds", args -> completedFuture(metadataCache().topicNamesToIds()))
            .with("findTopicIds", args -> {
                var results = new HashMap<String, ResultOrError<?>>();
                metadataCache().topicNamesToIds().forEach((name, id) -> results.put(name, ResultOrError.of(id)));
                return completedFuture(results);
            })
            .get();
    }

    private long unfencedBrokers() {
        return image().cluster().brokers().values().stream().filter(broker -> !broker.fenced()).count();
    }

    @SuppressWarnings("unchecked")
    public Option<Plugin<Authorizer>> authorizer() {
        if (String.valueOf(config.originals().getOrDefault("authorizer.class.name", "")).isEmpty()) return Option.empty();
        var authorizer = new View<>(Authorizer.class)
            .with("acls", args -> image().acls().acls().values().stream()
                .map(acl -> acl.toBinding()).filter(((AclBindingFilter) args[0])::matches).toList())
            .with("createAcls", args -> {
                try (var admin = controllerAdmin()) {
                    admin.createAcls((List<AclBinding>) args[1]).all().get();
                }
                return List.of(completedFuture(AclCreateResult.SUCCESS));
            })
            .with("deleteAcls", args -> {
                try (var admin = controllerAdmin()) {
                    // A test waits until the brokers have dropped the ACLs of this result.
                    var deleted = admin.deleteAcls((List<AclBindingFilter>) args[1]).all().get().stream();
                    return List.of(completedFuture(new AclDeleteResult(deleted.map(AclDeleteResult.AclBindingDeleteResult::new).toList())));
                }
            });
        return Option.apply(Plugin.wrapInstance(authorizer.get(), null, "authorizer.class.name"));
    }

    private Admin controllerAdmin() {
        if (!node.trustsAnonymous()) throw new NeedsInternals("a change of ACLs without a login");
        return Admin.create(Map.of("bootstrap.controllers", "localhost:" + node.controllerPort.join()));
    }

    public DelegationTokenCache tokenCache() {
        return new View<>(DelegationTokenCache.class)
            .with("tokens", args -> image().delegationTokens().tokens().values().stream()
                .map(token -> token.tokenInformation()).toList())
            .get();
    }

    public CredentialProvider credentialProvider() {
        var provider = new CredentialProvider(ScramMechanism.mechanismNames(), null);
        image().scram().mechanisms().forEach((mechanism, users) -> users.forEach((name, user) ->
            provider.credentialCache.cache(mechanism.mechanismName(), ScramCredential.class).put(name, user.toCredential())));
        return provider;
    }

    public LogManager logManager() {
        var directories = config.logDirs().stream().map(File::new).toList();
        return new View<>(LogManager.class)
            .with("liveLogDirs", args -> directories)
            .with("cleaner", args -> new View<>(LogCleaner.class)
                .with("awaitCleaned", call -> awaitCleaned((TopicPartition) call[0], (long) call[1], (long) call[2]))
                .get())
            .with("getLog", args -> {
                if (args.length > 1 && (boolean) args[1]) throw new NeedsInternals("the future log of a move");
                return Optional.ofNullable(logOf((TopicPartition) args[0]).getOrElse(() -> null));
            })
            .get();
    }

    public ReplicaManager replicaManager() {
        return new View<>(ReplicaManager.class)
            .with("metadataCache", args -> metadataCache())
            .with("logManager", args -> logManager())
            .with("localLog", args -> logOf((TopicPartition) args[0]))
            .with("onlinePartition", args -> partitionOf((TopicPartition) args[0]))
            .get();
    }

    private Option<Partition> partitionOf(TopicPartition partition) {
        if (!node.runs("broker") || logOf(partition).isEmpty()) return Option.empty();
        var state = metadataCache().getLeaderAndIsr(partition.topic(), partition.partition());
        boolean leads = state.isPresent() && state.get().leader() == config.nodeId();
        return Option.apply(new View<>(Partition.class)
            .with("isLeader", args -> leads)
            .with("leaderReplicaIdOpt", args -> Option.apply(state.map(known -> known.leader()).orElse(null)))
            .with("getLeaderEpoch", args -> state.orElseThrow().leaderEpoch())
            .with("leaderIdIfLocal", args -> leads ? Option.apply(config.nodeId()) : Option.empty())
            .with("leaderLogIfLocal", args -> leads ? logOf(partition) : Option.empty())
            .get());
    }

    private Option<UnifiedLog> logOf(TopicPartition partition) {
        Optional<File> folder = config.logDirs().stream()
            .map(directory -> new File(directory, partition.toString()).getAbsoluteFile()).filter(File::exists).findAny();
        return Option.apply(folder.map(found -> new View<>(UnifiedLog.class)
            .with("dir", args -> found)
            .with("logStartOffset", args -> offsetOf(partition, EARLIEST_TIMESTAMP, DEBUGGING_REPLICA_ID))
            .with("logEndOffset", args -> offsetOf(partition, LATEST_TIMESTAMP, DEBUGGING_REPLICA_ID))
            .with("highWatermark", args -> highWatermarkOf(partition, found))
            .with("roll", args -> roll(partition, found))
            .with("parentDir", args -> found.getParent())
            .get()).orElse(null));
    }

    /** Only a leader answers with its high watermark. A follower has it in its checkpoint file. */
    private long highWatermarkOf(TopicPartition partition, File folder) throws IOException {
        long answer = offsetOf(partition, LATEST_TIMESTAMP, CONSUMER_REPLICA_ID);
        return answer >= 0 ? answer : checkpointOf(partition, folder.getParent(), "replication-offset-checkpoint");
    }

    /** Begins a new segment of __consumer_offsets: another group commits offsets while segment.ms is low. */
    private Object roll(TopicPartition partition, File folder) throws Exception {
        if (!partition.topic().equals("__consumer_offsets")) throw new NeedsInternals("UnifiedLog.roll");
        var next = "%020d.log".formatted(offsetOf(partition, LATEST_TIMESTAMP, DEBUGGING_REPLICA_ID));
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, partition.topic());
        var entry = new ConfigEntry("segment.ms", "1");
        try (var admin = Admin.create(Map.of("bootstrap.servers", "localhost:" + node.port(config.interBrokerListenerName().value())))) {
            admin.incrementalAlterConfigs(Map.of(topic, List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.SET)))).all().get();
            TestUtils.waitForCondition(() -> {
                admin.alterConsumerGroupOffsets("roll", Map.of(partition, new OffsetAndMetadata(0))).all().get();
                return folder.list((parent, name) -> name.endsWith(".log") && name.compareTo(next) >= 0).length > 0;
            }, 60_000, "the log has no new segment");
            admin.incrementalAlterConfigs(Map.of(topic, List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.DELETE)))).all().get();
        }
        return null;
    }

    private boolean awaitCleaned(TopicPartition partition, long offset, long waitMs) throws InterruptedException {
        var directory = logOf(partition).get().parentDir();
        TestUtils.waitForCondition(
            () -> checkpointOf(partition, directory, "cleaner-offset-checkpoint") >= offset, waitMs, "the log is not cleaned");
        return true;
    }

    /** The result is -1 if the file does not have the partition. */
    private static long checkpointOf(TopicPartition partition, String directory, String name) throws IOException {
        var file = Path.of(directory, name);
        var prefix = partition.topic() + " " + partition.partition() + " ";
        return !Files.exists(file) ? -1 : Files.readAllLines(file).stream().filter(line -> line.startsWith(prefix))
            .mapToLong(line -> Long.parseLong(line.substring(prefix.length()))).findAny().orElse(-1);
    }

    /** Asks the node about its own replica. The result is -1 while the replica is not open. */
    private long offsetOf(TopicPartition partition, long timestamp, int replica) throws IOException {
        if (config.interBrokerSecurityProtocol() != SecurityProtocol.PLAINTEXT) throw new NeedsInternals("the offsets of a replica");
        var wanted = new ListOffsetsPartition().setPartitionIndex(partition.partition()).setTimestamp(timestamp);
        var request = ListOffsetsRequest.Builder.forReplica(ApiKeys.LIST_OFFSETS.latestVersion(false), replica)
            .setTargetTimes(List.of(new ListOffsetsTopic().setName(partition.topic()).setPartitions(List.of(wanted)))).build();
        ListOffsetsResponse response = IntegrationTestUtils.connectAndReceive(request, node.port(config.interBrokerListenerName().value()));
        return response.topics().get(0).partitions().get(0).offset();
    }
}
