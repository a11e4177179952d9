package kafka.server;

/**
 * Replaces Kafka's interface of this name while the adapter is compiled, so that BrokerServer needs only the methods
 * that Ottla can serve. The tests run with Kafka's own interface, and its other methods throw AbstractMethodError.
 */
public interface KafkaBroker {
    /** BrokerServer returns a subtype, and tests call it with both signatures. */
    org.apache.kafka.metadata.MetadataCache metadataCache();
}
