/** Declares the broker settings of the identity and registration of a node, new topics and metrics. */
import { live, none, required, restart } from "../config-entry.js"

export const nodeSettings = [
  restart("auto.create.topics.enable", "boolean", "true", { text: "Creates a topic when a client first uses it." }),
  none("background.threads", "int", "10", {
    text: "Number of threads for background tasks.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
  }),
  // Ottla detects a dead broker within two seconds instead of nine, and a broken connection at once.
  restart("broker.heartbeat.interval.ms", "int", "2000", {
    text: "Time between heartbeats of a broker to the controller.",
    ottlaDefault: "500",
  }),
  restart("broker.id", "int", "-1", { text: "Older name of `node.id`." }),
  restart("broker.rack", "string", null, {
    text: "Rack or zone of the broker; replicas of a partition are spread over racks.",
  }),
  restart("broker.session.timeout.ms", "int", "9000", {
    text: "A broker is fenced after this time without a heartbeat.",
    ottlaDefault: "2000",
  }),
  restart("config.providers", "list", "", {
    text: "Names of the providers that take values of settings from files or environment variables.",
    updateMode: "cluster-wide",
  }),
  none("controlled.shutdown.enable", "boolean", "true", {
    text: "Moves leaderships to other brokers before the broker stops.",
  }),
  restart("default.replication.factor", "int", "1", {
    text: "Number of replicas of a topic that is created without one. If it is not set, a topic gets one on each machine, up to three.",
  }),
  restart("delete.topic.enable", "boolean", "true", { text: "Allows deleting topics." }),
  restart("initial.broker.registration.timeout.ms", "int", "60000", {
    text: "A broker stops if it cannot register with the controller within this time.",
  }),
  none("kafka.metrics.polling.interval.secs", "int", "10", {
    text: "Time between collections for `kafka.metrics.reporters`.",
    valid: "[1,...]",
  }),
  none("kafka.metrics.reporters", "list", "", { text: "Java classes that report the broker's older metrics." }),
  none("metric.reporters", "list", "org.apache.kafka.common.metrics.JmxReporter", {
    text: "Java classes that report metrics.",
    updateMode: "cluster-wide",
  }),
  none("metrics.num.samples", "int", "2", {
    text: "Number of samples from which a metric is calculated.",
    valid: "[1,...]",
  }),
  none("metrics.recording.level", "string", "INFO", { text: "Level of detail of metrics." }),
  none("metrics.sample.window.ms", "long", "30000", { text: "Length of a sample of a metric.", valid: "[1,...]" }),
  restart("node.id", "int", required, {
    text: "Number of the node, unique in its cluster.",
    valid: "[0,...]",
    ottlaDefault: "1",
  }),
  restart("num.partitions", "int", "1", {
    text: "Number of partitions of a topic that is created without one.",
    valid: "[1,...]",
  }),
  live("ottla.broker.demoted", "boolean", "false", {
    text: "The broker leads only partitions that no other broker can lead. `ottla cluster demote` sets it. It has no effect in a file.",
    updateMode: "per-broker",
  }),
  live("ottla.broker.probation.enable", "boolean", "true", {
    text: "The active controller takes slow nodes out of the in-sync replicas and moves their leaderships. `false` also ends the running probations. Set it for all brokers.",
  }),
  restart("ottla.broker.unreachable.timeout.ms", "int", "900", {
    text: "A broker is fenced after this time without a heartbeat if its address does not respond either. 0: only `broker.session.timeout.ms` counts; this is the default if that setting or `broker.heartbeat.interval.ms` is set.",
    valid: "[0,...]",
  }),
  restart("ottla.cluster.id", "string", null, {
    text: "Id of the cluster: a new cluster takes it, and the node refuses any other; by default a new cluster gets a random id.",
  }),
  restart("ottla.insecure.listeners.enable", "boolean", "false", {
    text: "Serves `listeners` without authentication to other machines, with a warning; unlike `--insecure`, it does not open the HTTP API.",
  }),
  restart("ottla.machine.id", "string", null, {
    text: "Name of the machine, for brokers that share one; replicas of a partition are never on the same machine.",
  }),
  restart("ottla.node.brokers", "string", "1", {
    text: "Number of brokers of the node, each in its own thread: 1 to 64, or `auto` for one per core. Each further broker adds 1000 to the id and 10 to the ports.",
  }),
  restart("process.roles", "list", required, {
    text: "Roles of the node: `broker`, `controller` or both.",
    valid: "[broker, controller]",
    emptyAllowed: false,
    ottlaDefault: "broker,controller",
  }),
  none("server.max.startup.time.ms", "long", "9223372036854775807", {
    text: "Longest time that a start may take.",
    valid: "[0,...]",
    internal: true,
  }),
  none("telemetry.max.bytes", "int", "1048576", {
    text: "Largest size of metrics that a client sends.",
    valid: "[1,...]",
  }),
  none("unstable.api.versions.enable", "boolean", "false", {
    text: "Offers versions of APIs that are still in development.",
    internal: true,
  }),
  none("unstable.feature.versions.enable", "boolean", "false", {
    text: "Allows levels of features that are still in development.",
    internal: true,
  }),
] as const
