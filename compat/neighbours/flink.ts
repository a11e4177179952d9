/** Tests Flink's exactly-once sinks: `FlinkCopy.java` copies a topic while the job fails and the broker is killed. */
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import type { Check, CheckContext } from "../check.js"
import { jars, javaOptions } from "../kafka.js"
import { RestartableBroker } from "../restartable-broker.js"
import { committedRecords } from "../transactions/committed.js"
import { expect, pathOf, repository, runOk, start, temporaryDirectory } from "../work.js"
import { expectEachOnce, writeDuringFaults } from "./numbers.js"

const version = "2.2.1"
const artifacts: readonly string[] = [
  ...["clients", "streaming-java", "connector-base"].map((name) => `org.apache.flink:flink-${name}:${version}`),
  "org.apache.flink:flink-connector-kafka:5.0.0-2.2",
  "org.slf4j:slf4j-simple:1.7.36",
]
const input = "numbers"
/** Flink's ways to name transactions. Each has a sink, and a topic of its name. */
const copies: readonly string[] = ["INCREMENTING", "POOLING"]
const partitions = 2
const faults = ["record", "broker", "checkpoint", "broker", "record"] as const

/** Returns the arguments of `java` that start the job. Errors: `Skip`. */
async function compileJob(): Promise<string[]> {
  const libs = join(await jars("flink", artifacts), "*")
  const folder = temporaryDirectory("flink")
  const source = join(repository, "compat/neighbours/FlinkCopy.java")
  await runOk(await pathOf("javac"), ["-proc:none", "-cp", libs, "-d", folder, source])
  return [...javaOptions, "-Xmx768m", `-Djava.io.tmpdir=${folder}`, "-cp", `${folder}:${libs}`, "FlinkCopy"]
}

/** Resolves with the number of written records, when all of them are in each copy. */
function copyDuringFaults(broker: RestartableBroker, client: Client, job: RunningTool): Promise<number> {
  const producer = client.producer()
  const consumer = client.consumer({ topics: copies, from: "earliest", isolationLevel: "read_committed" })
  const received = new Set<string>()
  const fail = (place: string): Promise<boolean> => {
    const before = job.stdout.length
    job.child.stdin!.write(`${place}\n`)
    return job.until(`it fails at a ${place}`, () => job.stdout.includes("failing", before))
  }
  let complete = 0
  return writeDuringFaults({
    write: (numbers) =>
      Promise.all(numbers.map((n) => producer.send({ topic: input, partition: n % partitions, value: String(n) }))),
    arrived: (number) =>
      job.until(`each copy has all numbers up to ${number}`, async () => {
        for (const { topic, value } of await consumer.poll({ timeout: 200 })) received.add(`${topic} ${value}`)
        while (copies.every((topic) => received.has(`${topic} ${complete}`))) complete += 1
        return complete > number
      }),
    faults: faults.map((fault) => () => (fault === "broker" ? broker.killAndStart() : fail(fault))),
  })
}

async function copyAndCompare(broker: RestartableBroker, client: Client, args: readonly string[]): Promise<string> {
  const created = await client.admin().createTopics([input, ...copies].map((name) => ({ name, partitions })))
  for (const { error } of created) if (error) throw error
  const job = new RunningTool("Flink", start("java", [...args, broker.bootstrap, input, ...copies]))
  const written = await copyDuringFaults(broker, client, job).finally(() => job.kill())
  for (const topic of copies) {
    const records = (await committedRecords(broker.bootstrap, topic, partitions)).flat()
    const numbers = records.map(({ value }) => Number(value)).sort((a, b) => a - b)
    expectEachOnce(numbers, written, topic)
  }
  let stored = 0
  for await (const { key } of client.consumer({ topics: copies, until: "latest", isolationLevel: "read_uncommitted" }))
    if (key === null) stored += 1
  const aborted = stored - written * copies.length
  expect(aborted > 0, "no fault has interrupted a transaction")
  const kills = faults.filter((fault) => fault === "broker").length
  const caused = `${faults.length - kills} failures of the job, ${kills} kills of the broker`
  return `${caused}: ${written} records once in each of ${copies.length} copies, ${aborted} aborted`
}

export const flink: Check = {
  name: "flink",
  about: `Flink ${version}, exactly-once sinks`,
  needsBroker: false,
  async run(context: CheckContext): Promise<string> {
    const args = await compileJob()
    const broker = await RestartableBroker.start(context)
    const client = new Client({ bootstrap: broker.bootstrap, logger: {} })
    return broker.during(() => copyAndCompare(broker, client, args).finally(() => client.close()))
  },
}
