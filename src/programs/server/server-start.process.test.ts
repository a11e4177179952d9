import assert from "node:assert/strict"
import { once } from "node:events"
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs"
import { join } from "node:path"
import { after, test } from "node:test"
import { readyLine, startOttla } from "../../../verify/harness/broker-process.js"
import { freePort, freePortRange } from "../../../verify/harness/free-port.js"
import { endEverything, temporaryDirectory } from "../../../verify/harness/processes.js"
import type { RunningTool } from "../../../verify/harness/running-tool.js"
import { brokerPortStride } from "../../core/config/node-brokers.js"

/** The built command as a process of its own: signals, exit codes and what is printed are its behaviour. */
const directory = temporaryDirectory("start")
after(endEverything)

/** Resolves with all of stdout. */
const ready = (server: RunningTool): Promise<string> => server.printed(readyLine).then(() => server.stdout)

const start = (...options: string[]): RunningTool =>
  startOttla(["server", "start", "--set", "ottla.http.listeners=http://127.0.0.1:0", ...options])

const onFreePort = ["--set", "listeners=PLAINTEXT://127.0.0.1:0"]

test("a broker prints one line when it is ready, and SIGTERM stops it cleanly", async () => {
  const data = join(directory, "clean")
  const broker = start(...onFreePort, "--set", `log.dirs=${data}`, "--set", "node.id=0")
  assert.match(
    await ready(broker),
    /^ottla is ready: node 0 at 127\.0\.0\.1:\d+, http:\/\/127\.0\.0\.1:\d+, data in .*\n$/,
  )
  assert.equal(await broker.end("SIGTERM"), 0)
  assert.ok(existsSync(join(data, ".kafka_cleanshutdown")), "the next start need not recover")
  assert.match(readFileSync(join(data, "meta.properties"), "utf8"), /node\.id=0/)
})

test("a broker stops cleanly when its terminal is closed (SIGHUP)", async () => {
  const data = join(directory, "hangup")
  const broker = start(...onFreePort, "--set", `log.dirs=${data}`)
  await ready(broker)
  broker.child.kill("SIGHUP")
  broker.child.kill("SIGHUP")
  assert.equal(await broker.ended(), 0)
  assert.ok(existsSync(join(data, ".kafka_cleanshutdown")))
})

test("a broker continues when the program that reads its output ends", async () => {
  const data = join(directory, "unread")
  const broker = start(...onFreePort, "--set", `log.dirs=${data}`)
  await ready(broker)
  broker.child.stdout!.destroy()
  broker.child.stderr!.destroy()
  const exited = once(broker.child, "exit")
  // The stop writes a line.
  broker.child.kill("SIGTERM")
  assert.deepEqual(await exited, [0, null])
  assert.ok(existsSync(join(data, ".kafka_cleanshutdown")))
})

test("a second process with the same directory is refused, and kill -9 leaves no lock", async () => {
  const data = join(directory, "locked")
  const first = start(...onFreePort, "--set", `log.dirs=${data}`)
  await ready(first)
  const second = start(...onFreePort, "--set", `log.dirs=${data}`)
  assert.equal(await second.ended(), 1)
  assert.match(second.stderr, /in use by another process.*log\.dirs/)
  await first.kill()
  const third = start(...onFreePort, "--set", `log.dirs=${data}`)
  await ready(third)
  await third.kill()
})

test("settings come from Kafka's file, and those of the command line have priority", async () => {
  const [file, port] = [join(directory, "server.properties"), await freePort()]
  writeFileSync(
    file,
    `process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:${port}\nlisteners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${port}\ncontroller.listener.names=CONTROLLER\nlog.dirs=${join(directory, "unused")}\ntransaction.state.log.load.buffer.size=1000000\n`,
  )
  const data = join(directory, "used")
  const broker = start("--config", file, "--set", `log.dirs=${data}`)
  assert.match(await ready(broker), new RegExp(`data in ${data}\n`))
  assert.match(broker.stderr, /transaction\.state\.log\.load\.buffer\.size is set, but has no effect in this version/)
  await broker.kill()
})

test("an invalid setting is refused by name before any file changes", async () => {
  const cases: [string[], RegExp][] = [
    [["--set", "num.partition=3"], /the setting num\.partition is unknown; did you mean num\.partitions\?/],
    [["--set", "num.partitions=0"], /num\.partitions/],
    [["--set", "nothing"], /write it as name=value/],
    [["--config", join(directory, "missing.properties")], /missing\.properties cannot be read/],
  ]
  for (const [options, message] of cases) {
    const broker = start(...options, "--set", `log.dirs=${join(directory, "never")}`)
    assert.equal(await broker.ended(), 2, options.join(" "))
    assert.match(broker.stderr, message)
  }
  assert.ok(!existsSync(join(directory, "never")))
})

test("a variable for directories, retention or replicas is refused if the node would ignore it", async () => {
  const [file, data] = [join(directory, "variables.properties"), join(directory, "variables")]
  writeFileSync(file, `log.dirs=${data}\nlog.retention.hours=168\nottla.http.listeners=`)
  const startWith = (variables: Record<string, string>, ...options: string[]): RunningTool =>
    startOttla(["server", "start", "--config", file, ...onFreePort, ...options], {
      env: { ...process.env, ...variables },
    })
  const ignored = {
    KAFKA_LOG_DIRS: "/volume",
    KAFKA_LOG_RETENTION_HOURS: "-1",
    KAFKA_CFG_LOG_CLEANUP_POLICY: "compact",
    KAFKA_DEFAULT_REPLICATION_FACTOR: "3",
  }
  const refused = startWith(ignored)
  assert.equal(await Promise.race([refused.ended(), ready(refused).catch(() => 2)]), 2)
  for (const name in ignored) assert.match(refused.stderr, new RegExp(`${name} .*ottla server container`))
  assert.ok(!existsSync(data))
  const harmless = {
    KAFKA_LOG_DIRS: data,
    KAFKA_LOG_DIR: "/logs",
    KAFKA_LOG_RETENTION_MS: "1",
    KAFKA_BROKERS: "a:1",
    KAFKA_RETENTION_MS: "1",
  }
  const broker = startWith({ ...harmless, KAFKA_NUM_PARTITIONS: "3" }, "--set", "log.retention.ms=-1")
  await ready(broker)
  await broker.kill()
})

test("the files of a node are private to its user, also those that an earlier start has left open", async () => {
  const data = join(directory, "private")
  const openToOthers = (): string[] => readdirSync(data).filter((name) => statSync(join(data, name)).mode & 0o077)
  process.umask(0o022)
  const run = async (): Promise<void> => {
    const broker = start(...onFreePort, "--set", `log.dirs=${data}`)
    await ready(broker)
    await broker.kill()
  }
  await run()
  assert.deepEqual(openToOthers(), [])
  writeFileSync(join(data, "audit-1-changes.jsonl"), "")
  chmodSync(join(data, "__cluster_metadata-0"), 0o755)
  mkdirSync(join(data, "lost+found"))
  await run()
  assert.deepEqual(openToOthers(), ["lost+found"])
})

test("a listener that other machines can reach needs --insecure", async () => {
  const data = join(directory, "insecure")
  const refused = start(
    "--set",
    "listeners=PLAINTEXT://0.0.0.0:0",
    "--set",
    "advertised.listeners=PLAINTEXT://127.0.0.1:0",
    "--set",
    `log.dirs=${data}`,
  )
  assert.equal(await refused.ended(), 1)
  assert.match(refused.stderr, /--insecure/)
})

test("a broker thread that ends is started again while the others continue", async () => {
  const [port, controllerPort] = [await freePortRange(brokerPortStride + 1), await freePort()]
  const data = join(directory, "threads")
  const machine = start(
    ...["--set", "ottla.node.brokers=2", "--set", "node.id=1", "--set", `log.dirs=${data}`],
    ...["--set", `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`],
    ...["--set", `controller.quorum.voters=1@127.0.0.1:${controllerPort}`],
    ...["--set", "log.flush.offset.checkpoint.interval.ms=50"],
  )
  assert.match(await ready(machine), /^ottla is ready: nodes 1, 1001 at /)
  // The disk of the second broker fails.
  renameSync(`${data}/__cluster_metadata-1001`, `${data}-gone`)
  await machine.printed(/the thread of a broker has ended and is started again/)
  // The disk works again. A start in the meantime may have created a new folder.
  rmSync(`${data}/__cluster_metadata-1001`, { recursive: true, force: true })
  renameSync(`${data}-gone`, `${data}/__cluster_metadata-1001`)
  await machine.printed(/the thread of a broker runs again.*nodeId=1001/)
  assert.equal(machine.child.exitCode, null)
  assert.doesNotMatch(machine.stderr, /runs again.*nodeId=1\b/)
  assert.equal(await machine.end("SIGTERM"), 0)
})

test("Kafka's server.properties, edited for three nodes, starts one cluster without a format step", async () => {
  const ports = await Promise.all(Array.from({ length: 6 }, freePort))
  const controllers = [1, 3, 5].map((index) => `localhost:${ports[index]}`)
  const nodes = [1, 2, 3].map((id) => {
    const [client, controller] = [ports[2 * id - 2], ports[2 * id - 1]]
    const file = join(directory, `kafka-${id}.properties`)
    writeFileSync(
      file,
      `process.roles=broker,controller
node.id=${id}
controller.quorum.bootstrap.servers=${controllers.join(",")}
listeners=PLAINTEXT://:${client},CONTROLLER://:${controller}
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:${client},CONTROLLER://localhost:${controller}
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=${join(directory, `kraft-combined-logs-${id}`)}
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
`,
    )
    return start("--config", file, "--insecure")
  })
  await Promise.all(nodes.map(ready))
  const clusterIds = [1, 2, 3].map((id) => {
    const properties = readFileSync(join(directory, `kraft-combined-logs-${id}`, "meta.properties"), "utf8")
    return /cluster\.id=(.*)/.exec(properties)![1]
  })
  assert.equal(new Set(clusterIds).size, 1)
  assert.deepEqual(await Promise.all(nodes.map((node) => node.end("SIGTERM"))), [0, 0, 0])
})
