// Passes each new producer and consumer through the files that tracing libraries change. dd-trace extends this class.
const ottla = require("ottla/compat/kafkajs")

const factories = { producer: require("./producer/index.js"), consumer: require("./consumer/index.js") }

module.exports = class Kafka extends ottla.Kafka {
  [Symbol.for("ottla.kafkajs.created")](client, kind, connection) {
    // OpenTelemetry and dd-trace read `cluster.brokerPool.metadata.clusterId`.
    return factories[kind]({ client, cluster: { brokerPool: { metadata: connection } } })
  }
}
