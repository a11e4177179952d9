/**
 * The checks `streams-java`: the smoke test of Kafka Streams with `exactly_once_v2`, once with each group protocol.
 *
 * Two instances process the input, and one of them is killed while it has tasks. Kafka's own driver verifies every
 * result. With the streams protocol, Kafka's tool `kafka-streams-groups` must show the group.
 */
import { existsSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { Client } from "../../src/client/index.js"
import type { Check } from "../check.js"
import { javaClassPath, javaOptions, kafkaTool, kafkaVersion } from "../kafka.js"
import { RestartableBroker } from "../restartable-broker.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { expect, onPath, repository, run, Skip, start, tail, temporaryDirectory, workDirectory } from "../work.js"

const application = "SmokeTest"
/** The smoke test has fixed topic names. */
const inputTopics = ["data", "fk"]
const outputTopics = "echo max min min-suppressed min-raw dif sum sws-raw sws-suppressed cnt avg tagg".split(" ")
const withinMs = 120_000

const brokerSettings = {
  "offsets.topic.replication.factor": "1",
  "group.initial.rebalance.delay.ms": "0",
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.streams.min.heartbeat.interval.ms": "1000",
  "group.streams.heartbeat.interval.ms": "1000",
  "group.streams.min.session.timeout.ms": "6000",
  "group.streams.session.timeout.ms": "6000",
  "group.streams.num.standby.replicas": "1",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
}

const ofProtocol = {
  classic: "session.timeout.ms=6000\nheartbeat.interval.ms=1000\nnum.standby.replicas=1\n",
  streams: "",
}

/** Downloads the jars with Kafka's tests if they are missing. Errors: `Skip`. */
async function classPath(): Promise<string> {
  const libraries = await javaClassPath()
  if (!onPath("javac")) throw new Skip("javac is missing")
  const folder = join(workDirectory, "kafka-tests")
  const paths = [libraries]
  for (const [name, classifier] of [
    ["kafka-streams", "test"],
    ["kafka-streams", "test-fixtures"],
    ["kafka-clients", "test-fixtures"],
  ]) {
    const jar = join(folder, `${name}-${kafkaVersion}-${classifier}.jar`)
    paths.push(jar)
    if (existsSync(jar)) continue
    if (!onPath("mvn")) throw new Skip("mvn is missing")
    const artifact = `-Dartifact=org.apache.kafka:${name}:${kafkaVersion}:jar:${classifier}`
    const args = ["-q", "-B", "dependency:copy", artifact, `-DoutputDirectory=${folder}`]
    const { code, stdout } = await run("mvn", args, { timeoutMs: withinMs })
    if (code !== 0) throw new Skip(`mvn could not fetch the tests of ${name}: ${tail(stdout, 2)}`)
  }
  return paths.join(delimiter)
}

async function checkTool(bootstrap: string): Promise<void> {
  const tool = (...args: string[]) => kafkaTool("kafka-streams-groups", ["--bootstrap-server", bootstrap, ...args])
  const describe = ["--describe", "--group", application]
  const [list, members, offsets] = await Promise.all([
    tool("--list", "--state"),
    tool(...describe, "--members"),
    tool(...describe),
  ])
  expect(/SmokeTest\s+Stable/.test(list), `kafka-streams-groups --list printed:\n${list}`)
  expect(/ACTIVE:.*0:\[0,1\]/.test(members), `kafka-streams-groups --describe --members printed:\n${members}`)
  expect(/SmokeTest\s+data\s+1\s+\d+/.test(offsets), `kafka-streams-groups --describe printed:\n${offsets}`)
}

async function smokeTest(bootstrap: string, protocol: keyof typeof ofProtocol, path: string): Promise<string> {
  const directory = temporaryDirectory("streams")
  const running: RunningTool[] = []
  const java = (name: string, ...args: string[]): RunningTool => {
    const given = [...javaOptions, `-Djava.io.tmpdir=${directory}`, "-cp", path, ...args]
    running.push(new RunningTool(name, start("java", given, { stdio: ["ignore", "pipe", "pipe"] })))
    return running.at(-1)!
  }
  const config = join(directory, "streams.properties")
  writeFileSync(
    config,
    `bootstrap.servers=${bootstrap}
group.protocol=${protocol}
processing.guarantee=exactly_once_v2
commit.interval.ms=500
dsl.store.suppliers.class=org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers
${ofProtocol[protocol]}`,
  )
  const client = new Client({ bootstrap })
  try {
    const admin = client.admin()
    await admin.createTopics([...inputTopics, ...outputTopics].map((name) => ({ name, partitions: 2 })))
    const instance = () => java("an instance", "org.apache.kafka.streams.tests.StreamsSmokeTest", config, "process")
    const [survivor, victim] = [instance(), instance()]
    const bothWork = async () => {
      const [group] = await admin.describeGroups([application])
      if (group!.error !== undefined || group!.state !== "Stable") return false
      expect(group!.type === protocol, `the group has the protocol ${group!.type}`)
      return group!.members.filter(({ assignment }) => assignment.length > 0).length === 2
    }
    await victim.until("both instances have tasks", bothWork, withinMs)

    const driver = java("the driver", join(repository, "compat/transactions/SmokeDriver.java"), bootstrap)
    const bothCommit = async () =>
      (await admin.listGroupOffsets(application)).filter(({ topic, offset }) => topic === "data" && offset > 200)
        .length === 2
    await victim.until("both partitions have commits", bothCommit, withinMs)
    await victim.kill()
    await survivor.until("the results are verified", () => !driver.isAlive, withinMs)
    const hasPassed = (await driver.ended()) === 0 && /^SUCCESS$/m.test(driver.output)
    expect(hasPassed, `wrong results:\n${tail(driver.output.replace(/^.* WARN .*\n/gm, ""), 20)}`)
    if (protocol === "streams") await checkTool(bootstrap)
    await survivor.stop()
    expect(survivor.output.includes("SMOKE-TEST-CLIENT-CLOSED"), `the instance failed:\n${tail(survivor.output, 30)}`)
    return "5000 records, one of two instances killed, all results verified"
  } finally {
    await client.close()
    for (const each of running) if (each.isAlive) await each.kill()
  }
}

export const streamsJavaChecks: readonly Check[] = (["classic", "streams"] as const).map((protocol) => ({
  name: `streams-java-${protocol}`,
  about: `smoke test of Kafka Streams ${kafkaVersion}, exactly once, group.protocol=${protocol}`,
  needsBroker: false,
  async run({ against }) {
    const path = await classPath()
    const broker = await RestartableBroker.start({ against, brokerSettings })
    return broker.during(() => smokeTest(broker.bootstrap, protocol, path))
  },
}))
