package bridge;

import java.util.Map;
import org.junit.platform.engine.support.descriptor.MethodSource;

/**
 * Lists the tests that rely on a default of Kafka that Ottla changes on purpose. Only their nodes get Kafka's value, so
 * all other tests run with Ottla's defaults. docs/reference/compatibility.md lists the settings too.
 */
final class KafkaDefaults {
    private static final Map<String, String> ONE_REPLICA = Map.of("default.replication.factor", "1");
    private static final Map<String, String> MINIMUM_OF_ONE = Map.of("min.insync.replicas", "1");
    private static final Map<String, Map<String, String>> BY_TEST = Map.of(
        // These compare the default itself.
        "AutoTopicCreationTest.testAutoCreateTopicWithDefaultConfig", ONE_REPLICA,
        "PlaintextAdminIntegrationTest.testCreateDeleteTopics", ONE_REPLICA,
        "KRaftClusterTest.testIncrementalAlterConfigs", MINIMUM_OF_ONE);

    private static volatile Map<String, String> current = Map.of();

    static void begin(MethodSource test) {
        current = BY_TEST.getOrDefault(test.getJavaClass().getSimpleName() + "." + test.getMethodName(), Map.of());
    }

    static Map<String, String> ofRunningTest() {
        return current;
    }
}
