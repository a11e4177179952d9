import assert from "node:assert/strict"
import { test } from "node:test"
import { loadServerConfig, type ServerConfig } from "./server-config.js"

function loaded(properties: string, overrides: Record<string, string> = {}): ServerConfig {
  const { config, errors } = loadServerConfig({ properties, overrides })
  assert.deepEqual(errors, [])
  return config!
}

const errorsOf = (properties: string): readonly string[] => {
  const { config, errors } = loadServerConfig({ properties })
  assert.ok(errors.length === 0 || config === undefined)
  return errors
}

test("with an empty file, a node is broker and controller on loopback, with its data in a folder beside it", () => {
  const config = loaded("")
  assert.equal(config.nodeId, 1)
  assert.ok(config.isBroker && config.isController)
  assert.deepEqual(config.logDirs, ["data"])
  assert.deepEqual(config.listeners.listeners, [
    { name: "PLAINTEXT", protocol: "PLAINTEXT", host: "127.0.0.1", port: 9092 },
  ])
  assert.deepEqual(config.listeners.advertised, config.listeners.listeners)
  assert.equal(config.listeners.interBrokerListenerName, "PLAINTEXT")
})

const combinedNode = `
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:19093
listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
advertised.listeners=PLAINTEXT://127.0.0.1:19092
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
log.dirs=data
num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.threads=1
group.initial.rebalance.delay.ms=0
`

test("the file of a combined Kafka node is accepted, with warnings for settings without effect", () => {
  const { config, warnings, errors } = loadServerConfig({ properties: combinedNode })
  assert.deepEqual(errors, [])
  assert.ok(warnings.some((warning) => warning.startsWith("share.coordinator.threads is set")))
  const supported = ["num.partitions", "group.initial.rebalance.delay.ms", "transaction.state.log.replication.factor"]
  for (const name of supported) assert.ok(!warnings.some((warning) => warning.startsWith(name)), name)
  assert.deepEqual(
    config!.listeners.advertised.map(({ port }) => port),
    [19092],
  )
  assert.deepEqual(config!.listeners.controllerListenerNames, ["CONTROLLER"])
})

test("node id 0 is valid, and broker.id is its old name", () => {
  assert.equal(loaded("node.id=0").nodeId, 0)
  assert.equal(loaded("broker.id=7").nodeId, 7)
  assert.match(errorsOf("node.id=1\nbroker.id=2")[0]!, /node.id is 1 and broker.id is 2/)
  assert.match(errorsOf("node.id=-1")[0]!, /node.id: Value must be at least 0/)
})

test("values have their types, and defaults come from Kafka's table", () => {
  const config = loaded("auto.create.topics.enable=false\nnum.partitions=3\nlog.dirs=/a, /b")
  assert.equal(config.bool("auto.create.topics.enable"), false)
  assert.equal(config.int("num.partitions"), 3)
  // @ts-expect-error: a live setting has no fixed value.
  assert.throws(() => config.long("log.retention.bytes"), /can change while the node runs/)
  assert.equal(config.string("broker.rack"), null)
  assert.deepEqual(config.logDirs, ["/a", "/b"])
  assert.throws(() => config.int("no.such.setting"), RangeError)
})

test("log.dir is used if log.dirs is not set", () => {
  assert.deepEqual(loaded("log.dir=/old").logDirs, ["/old"])
  assert.deepEqual(loaded("log.dir=/old\nlog.dirs=/new").logDirs, ["/new"])
})

test("the command line has priority over the file, and a repeated name is a warning", () => {
  assert.equal(loaded("num.partitions=3", { "num.partitions": "5" }).int("num.partitions"), 5)
  const { warnings } = loadServerConfig({ properties: "node.id=1\nnode.id=2" })
  assert.deepEqual(warnings, ["node.id is set twice; line 2 is used"])
})

test("an unknown name on the command line is an error with the closest setting", () => {
  const errorOf = (name: string) => loadServerConfig({ overrides: { [name]: "1" } }).errors
  assert.deepEqual(errorOf("num.partition"), ["the setting num.partition is unknown; did you mean num.partitions?"])
  assert.deepEqual(errorOf("something.entirely.different"), ["the setting something.entirely.different is unknown"])
  assert.deepEqual(errorOf("retention.ms"), [
    "retention.ms is a topic setting; to set it for all topics use log.retention.ms",
  ])
  assert.match(errorOf("leader.replication.throttled.rate")[0]!, /only be set while the broker runs/)
})

test("settings of plugins, scripts and older releases in a file are warnings", () => {
  const properties = [
    "my.plugin.setting=1",
    "zookeeper.session.timeout.ms=18000",
    "inter.broker.protocol.version=3.9",
    "log.message.timestamp.difference.max.ms=1000",
    "confluent.transaction.abort.timed.out.transaction.cleanup.interval.ms=1",
    "max.message.bytes=1000",
    "constructor=3",
    "leader.replication.throttled.rate=5",
  ]
  const { config, warnings } = loadServerConfig({ properties: properties.join("\n"), overrides: {} })
  assert.equal(config?.int("num.partitions"), 1)
  assert.equal(warnings.length, properties.length)
})

test("a misspelt name in a file is refused, unless the right name has the same value", () => {
  for (const [name, meant] of [
    ["log.retention.hour", "log.retention.hours"],
    ["retention.hours", "log.retention.hours"],
    ["replication.factor", "default.replication.factor"],
    ["data.dir", "log.dirs"],
    ["log.retention.days", "log.retention.hours"],
    ["KAFKA_LOG_RETENTION_HOURS", "log.retention.hours"],
    ["cfg.log.retention.hours", "log.retention.hours"],
    ["retention.ms", "log.retention.ms"],
    ["num.partition", "num.partitions"],
  ]) {
    for (const other of ["", `${meant}=168`])
      assert.match(errorsOf(`${other}\n${name}=720`).join(), new RegExp(`${name} is .* ${meant}\\??$`))
    assert.deepEqual(errorsOf(`${meant}=720\n${name}=720`), [])
  }
})

test("a misspelt controller listener does not open the controller's port to clients", () => {
  const listeners =
    "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
  assert.deepEqual(errorsOf(`${listeners}\ncontroller.listener.names=CONTROLER`), [
    "controller.listener.names: CONTROLER is not one of listeners (PLAINTEXT, CONTROLLER)",
  ])
  assert.equal(errorsOf(`${listeners}\ncontroller.listener.names=CONTROLLER,OTHER`).length, 1)
  assert.deepEqual(errorsOf(`${listeners}\ncontroller.listener.names=controller`), [])
  // A single node needs no controller port.
  assert.deepEqual(errorsOf("listeners=PLAINTEXT://:9092\ncontroller.listener.names=CONTROLLER"), [])
})

test("an invalid value is an error with the setting, the value and the range", () => {
  assert.deepEqual(errorsOf("num.partitions=0"), [
    "Invalid value 0 for configuration num.partitions: Value must be at least 1",
  ])
})

test("a setting that a single listener cannot have is a warning", () => {
  const { errors, warnings } = loadServerConfig({
    properties: "listener.name.ssl.ssl.keystore.location=/k\nlistener.name.ssl.num.network.threads=1",
  })
  assert.deepEqual(errors, [])
  assert.equal(warnings.length, 1)
})

test("listeners may use all interfaces, IPv6, and several names with one protocol", () => {
  const config = loaded(
    "listeners=IN://:9092,OUT://[::1]:9093\nadvertised.listeners=IN://in.example:9092,OUT://[2001:db8::1]:9093\n" +
      "listener.security.protocol.map=in:plaintext,OUT:SASL_SSL\ninter.broker.listener.name=OUT\nsasl.enabled.mechanisms=SCRAM-SHA-512",
  )
  assert.deepEqual(config.listeners.listeners, [
    { name: "IN", protocol: "PLAINTEXT", host: "", port: 9092 },
    { name: "OUT", protocol: "SASL_SSL", host: "::1", port: 9093 },
  ])
  assert.equal(config.listeners.advertised[1]!.host, "2001:db8::1")
  assert.equal(config.listeners.interBrokerListenerName, "OUT")
})

test("an IPv4 and an IPv6 listener may have the same port, and so may listeners with any free port", () => {
  assert.deepEqual(errorsOf("listeners=PLAINTEXT://127.0.0.1:9092,SSL://[::1]:9092"), [])
  assert.deepEqual(errorsOf("listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0"), [])
})

test("controllers have advertised addresses too, which clients do not get", () => {
  const { config, errors } = loadServerConfig({
    properties: `process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL`,
  })
  assert.deepEqual(errors, [])
  const names = (endpoints: readonly { name: string; host: string }[]) =>
    endpoints.map(({ name, host }) => [name, host])
  assert.deepEqual(names(config!.listeners.advertised), [["PLAINTEXT", "localhost"]])
  assert.deepEqual(names(config!.listeners.advertisedControllers), [["CONTROLLER", "localhost"]])
})

const outOfStep: [properties: string, says: RegExp][] = [
  [
    "broker.heartbeat.interval.ms=3000\nbroker.session.timeout.ms=3000",
    /broker\.heartbeat\.interval\.ms \(3000\) must be less than broker\.session\.timeout\.ms \(3000\)/,
  ],
  ["ottla.broker.unreachable.timeout.ms=750", /unreachable\.timeout\.ms \(750\) must be 0 or more than 750/],
  [
    "replica.fetch.wait.max.ms=40000",
    /replica\.fetch\.wait\.max\.ms \(40000\) must not exceed replica\.socket\.timeout\.ms/,
  ],
  ["replica.lag.time.max.ms=100", /must not exceed replica\.lag\.time\.max\.ms \(100\)/],
]
for (const [properties, says] of outOfStep) {
  test(`refused: ${properties.replace("\n", ", ")}`, () => {
    assert.ok(
      errorsOf(properties).some((error) => says.test(error)),
      errorsOf(properties).join("\n"),
    )
  })
}

const wrongListeners: [properties: string, says: RegExp][] = [
  ["listeners=127.0.0.1:9092", /127.0.0.1:9092 is not NAME:\/\/host:port/],
  ["listeners=PLAINTEXT://h:65536", /is not NAME:\/\/host:port/],
  ["listeners=A://h:1", /add A:PLAINTEXT to listener.security.protocol.map/],
  ["listeners=PLAINTEXT://h:1,PLAINTEXT://h:2", /PLAINTEXT is listed twice/],
  ["listeners=PLAINTEXT://h:1,SSL://h:1", /PLAINTEXT and SSL have the same port 1; give each its own port/],
  ["listeners=PLAINTEXT://127.0.0.1:1,SSL://127.0.0.2:1", /PLAINTEXT and SSL have the same port 1/],
  ["listeners=PLAINTEXT://[::1]:1,SSL://[::2]:1", /PLAINTEXT and SSL have the same port 1/],
  ["listeners=PLAINTEXT://127.0.0.1:1,SSL://:1", /PLAINTEXT and SSL have the same port 1/],
  [
    "listeners=PLAINTEXT://127.0.0.1:1,SSL://[::1]:1,SASL_SSL://h:1",
    /PLAINTEXT and SSL and SASL_SSL have the same port/,
  ],
  ["advertised.listeners=PLAINTEXT://0.0.0.0:9092", /has no host that a client can connect to/],
  ["advertised.listeners=SSL://h:9092", /SSL is not one of listeners \(PLAINTEXT\)/],
  ["inter.broker.listener.name=SSL", /SSL is not one of the advertised listeners/],
  ["listener.security.protocol.map=PLAINTEXT:TLS", /is not NAME:PROTOCOL/],
  ["listeners=CONTROLLER://h:1", /a broker needs a listener that is not a controller listener/],
]
for (const [properties, says] of wrongListeners) {
  test(`refused: ${properties}`, () => {
    assert.ok(
      errorsOf(properties).some((error) => says.test(error)),
      errorsOf(properties).join("\n"),
    )
  })
}

test("an unreachable broker keeps its session if the times of sessions are set, unless its own time is set too", () => {
  const name = "ottla.broker.unreachable.timeout.ms"
  const valueWith = (properties: string) => loadServerConfig({ properties }).config!.int(name)
  assert.equal(valueWith(""), 900)
  assert.equal(valueWith("broker.session.timeout.ms=9000"), 0)
  assert.equal(valueWith("broker.heartbeat.interval.ms=1000"), 0)
  assert.equal(valueWith(`broker.session.timeout.ms=9000\n${name}=1500`), 1500)
})

test("a value with which Apache Kafka does not start is refused, unless another name has priority", () => {
  assert.match(errorsOf("log.retention.hours=0").join(), /^log.retention.hours=0 .*deletes records at once; -1 keeps/)
  for (const line of ["log.roll.ms=-1", "connections.max.idle.ms=0", "max.connections.per.ip=0"])
    assert.match(errorsOf(line).join(), /as in Apache Kafka/, line)
  assert.deepEqual(errorsOf("log.retention.ms=-1\nlog.retention.hours=0\nlog.roll.jitter.ms=0"), [])
  assert.deepEqual(errorsOf("max.connections.per.ip=0\nmax.connections.per.ip.overrides=127.0.0.1:5"), [])
})
