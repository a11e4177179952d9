/** Declares the broker settings of listeners, connections, requests and quotas. */
import { live, none, required, restart } from "../config-entry.js"

export const networkSettings = [
  restart("advertised.listeners", "list", null, {
    text: "Addresses that clients and other nodes use to connect, if they differ from `listeners`. By default, a listener on all interfaces announces the name of the machine, and a controller its entry in `controller.quorum.voters`.",
    emptyAllowed: false,
    nullAllowed: true,
  }),
  none("client.quota.callback.class", "class", null, { text: "Java class that decides quotas." }),
  restart("connections.max.idle.ms", "long", "600000", {
    text: "Closes a connection after this time without a request.",
  }),
  restart("controller.listener.names", "list", required, {
    text: "Names of the listeners that controllers use.",
    emptyAllowed: false,
    ottlaDefault: "CONTROLLER",
  }),
  restart("controller.quota.window.num", "int", "11", {
    text: "Number of samples kept for the quota on controller changes.",
    valid: "[1,...]",
  }),
  restart("controller.quota.window.size.seconds", "int", "1", {
    text: "Length of a sample of the quota on controller changes.",
    valid: "[1,...]",
  }),
  none("delete.records.purgatory.purge.interval.requests", "int", "1", {
    text: "Number of finished DeleteRecords requests after which their memory is released.",
  }),
  none("early.start.listeners", "list", null, {
    text: "Listeners that accept connections before the node has started completely.",
    nullAllowed: true,
  }),
  restart("fetch.max.bytes", "int", "57671680", {
    text: "Largest size of one response to a Fetch request.",
    valid: "[1024,...]",
  }),
  none("fetch.purgatory.purge.interval.requests", "int", "1000", {
    text: "Number of finished Fetch requests after which their memory is released.",
  }),
  restart("inter.broker.listener.name", "string", null, { text: "Listener with which brokers connect to each other." }),
  restart(
    "listener.security.protocol.map",
    "string",
    "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT",
    { text: "Security protocol of each listener name.", updateMode: "per-broker" },
  ),
  restart("listeners", "list", "PLAINTEXT://:9092", {
    text: "Addresses where the node listens, as `NAME://host:port`, separated by commas.",
    emptyAllowed: false,
    updateMode: "per-broker",
    ottlaDefault: "PLAINTEXT://127.0.0.1:9092",
  }),
  live("max.connection.creation.rate", "int", "2147483647", {
    text: "Largest number of new connections per second.",
    valid: "[0,...]",
  }),
  live("max.connections", "int", "2147483647", {
    text: "Largest number of connections. `listener.name.NAME.max.connections` limits one listener. Nodes and the command line can still connect.",
    valid: "[0,...]",
  }),
  live("max.connections.per.ip", "int", "2147483647", {
    text: "Largest number of connections from one address.",
    valid: "[0,...]",
  }),
  live("max.connections.per.ip.overrides", "string", "", {
    text: "Other limits for single addresses, as `IP-address:number`, separated by commas.",
  }),
  restart("max.incremental.fetch.session.cache.slots", "int", "1000", {
    text: "Largest number of incremental fetch sessions.",
    valid: "[0,...]",
  }),
  restart("max.request.partition.size.limit", "int", "2000", {
    text: "Largest number of partitions in one response to DescribeTopicPartitions.",
    valid: "[1,...]",
  }),
  none("num.io.threads", "int", "8", {
    text: "Number of threads that process requests.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
  }),
  none("num.network.threads", "int", "3", {
    text: "Number of threads for network connections per listener.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
  }),
  restart("ottla.frame.buffer.pool.bytes", "long", "67108864", {
    text: "Unused memory that is kept for later requests, responses and compaction. With little memory the default is lower.",
    valid: "[0,...]",
  }),
  none("producer.purgatory.purge.interval.requests", "int", "1000", {
    text: "Number of finished Produce requests after which their memory is released.",
  }),
  restart("queued.max.request.bytes", "long", "-1", {
    text: "Memory for the requests of clients, also incomplete ones. -1: it follows the memory limit, up to 256 MiB.",
  }),
  none("queued.max.requests", "int", "500", { text: "Largest number of waiting requests.", valid: "[1,...]" }),
  none("quota.window.num", "int", "11", { text: "Number of samples kept for client quotas.", valid: "[1,...]" }),
  none("quota.window.size.seconds", "int", "1", { text: "Length of a sample of client quotas.", valid: "[1,...]" }),
  none("request.timeout.ms", "int", "30000", { text: "Time limit of requests that the node sends as a client." }),
  restart("security.inter.broker.protocol", "string", "PLAINTEXT", {
    text: "Security protocol between brokers, if `inter.broker.listener.name` is not set.",
    valid: "[PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL]",
  }),
  none("socket.connection.setup.timeout.max.ms", "long", "30000", {
    text: "Longest time limit for a connection to another node.",
  }),
  none("socket.connection.setup.timeout.ms", "long", "10000", {
    text: "First time limit for a connection to another node.",
  }),
  restart("socket.listen.backlog.size", "int", "50", {
    text: "Number of connections that may wait to be accepted.",
    valid: "[1,...]",
    unsetValue: "4096",
  }),
  none("socket.receive.buffer.bytes", "int", "102400", { text: "Receive buffer of connections." }),
  restart("socket.request.max.bytes", "int", "104857600", { text: "Largest size of a request.", valid: "[1,...]" }),
  none("socket.send.buffer.bytes", "int", "102400", { text: "Send buffer of connections." }),
] as const
