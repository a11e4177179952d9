/** Lists the checks that CI runs, and those that must have the machine for themselves. */

/** One check for each client and feature. `npm run check -- release` runs all. */
export const ciChecks: readonly string[] = [
  // Clients.
  "wire",
  "readme-kcat",
  "readme-kafkajs",
  "readme-kafka-console",
  "kcat",
  "ottla-client",
  "kafkajs",
  "kafkajs-facade",
  "platformatic-kafka",
  "kafka-python",
  "group-java-consumer",
  "group-franz-go-classic-cooperative",
  "group-kafka-go",
  "transactions-sarama",
  "transactions-confluent-kafka-python",
  "kafka-topics",
  "kafka-consumer-groups-consumer.sh",
  // Features.
  "answers",
  "data-directory-to-kafka",
  "compaction-from-kafka",
  "share-confluent-kafka-python",
  "openapi",
  "security-kafkajs",
  "registry-clients",
  "connect-standalone",
  "streams-word-count",
  "mirror-from-kafka",
  "tiered-storage-minio",
  "deploy-workflow",
  "smoke-node-20",
  "upgrade-ebdbab7",
  "upgrade-67cfb06",
  "upgrade-59bd54e",
]

/** They measure times or rates, or use the one set of network namespaces that a process has. */
export const timedChecks: readonly string[] = [
  "alerts",
  "mirror-rate",
  "security-quotas",
  "share-answers",
  "unreachable-broker",
  "busy-cluster",
  "one-full-disk",
  "restore-segments",
  "deploy-variables",
  "deploy-compose-single",
  "deploy-compose-cluster",
  "deploy-chart-secured",
  "deploy-chart-open",
]
