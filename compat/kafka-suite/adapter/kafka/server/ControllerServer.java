package kafka.server;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.metadata.KafkaConfigSchema;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.metadata.properties.PropertiesUtils;
import org.apache.kafka.metadata.util.BatchFileWriter;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import bridge.Node;
import scala.Option;

/** Takes the place of Kafka's controller on the class path, and runs a process of Ottla instead. */
public class ControllerServer {
    private final SharedServer shared;
    private final Node node;

    public ControllerServer(SharedServer shared, KafkaConfigSchema schema, BootstrapMetadata firstRecords) {
        this.shared = shared;
        node = Node.of(shared);
        node.beforeFirstStart(() -> store(firstRecords));
    }

    /**
     * Writes the first records of the cluster where a process reads them. Tests ask for unreleased levels of features by
     * default, and get those of a new cluster of Ottla.
     */
    private void store(BootstrapMetadata wanted) {
        var highest = Map.of("metadata.version", (short) 30, "share.version", (short) 1);
        var records = wanted.records().stream().map(record ->
            record.message() instanceof FeatureLevelRecord feature
                && feature.featureLevel() > highest.getOrDefault(feature.name(), Short.MAX_VALUE)
                ? new ApiMessageAndVersion(feature.duplicate().setFeatureLevel(highest.get(feature.name())), record.version())
                : record).toList();
        try {
            var folder = config().metadataLogDir();
            var bootstrap = Path.of(folder, BootstrapMetadata.BINARY_BOOTSTRAP_FILENAME);
            Files.deleteIfExists(bootstrap);
            try (var writer = BatchFileWriter.open(bootstrap)) {
                writer.append(records);
            }
            // A test can give Kafka another directory id than the one in the file. A test that uses the folders of an
            // earlier cluster has a new cluster id too; the file then stays, because the brokers keep theirs.
            var identity = shared.metaPropsEnsemble().logDirProps().get(folder);
            var file = Path.of(folder, "meta.properties");
            if (identity != null && (!Files.exists(file) || Files.readString(file).contains(clusterId())))
                PropertiesUtils.writePropertiesFile(identity.toProperties(), file.toString(), false);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    public void startup() { node.start("controller"); }
    public void shutdown() { node.stop("controller"); }
    public void awaitShutdown() {}

    public SharedServer sharedServer() { return shared; }
    public KafkaConfig config() { return node.config; }
    public String clusterId() { return shared.clusterId(); }
    public CompletableFuture<Integer> socketServerFirstBoundPortFuture() { return node.controllerPort; }
    public SocketServer socketServer() { return node.views.socketServer(); }
    public Option<Plugin<Authorizer>> authorizerPlugin() { return node.views.authorizer(); }
    public KafkaRaftManager<?> raftManager() { return node.views.raftManager(); }
    public Controller controller() { return node.views.controller(); }
}
