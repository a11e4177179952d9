/**
 * Runs the same steps on Ottla with a directory as its store, and on Apache Kafka with the `LocalTieredStorage` of its
 * tests. Their answers must be equal: errors of settings, offsets, and reads, from enabling to disabling.
 */
import { existsSync, mkdirSync } from "node:fs"
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { batchBaseOffset } from "../../src/core/protocol/batch-header.js"
import { errorByCode } from "../../src/core/protocol/errors.js"
import { listOffsets } from "../../src/core/protocol/messages/list-offsets.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { eventually } from "../../verify/harness/until.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { kafkaVersion, startKafka } from "../kafka.js"
import { expect, onPath, run, Skip, tail, temporaryDirectory, workDirectory } from "../work.js"
import { succeeded } from "./succeeded.js"

const common = {
  "remote.log.storage.system.enable": "true",
  "remote.log.manager.task.interval.ms": "200",
  "log.retention.check.interval.ms": "200",
  "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
  "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
  "rlmm.config.remote.log.metadata.topic.min.isr": "1",
}

async function testJar(): Promise<string> {
  const folder = join(workDirectory, "kafka-storage-test")
  const jar = join(folder, `kafka-storage-${kafkaVersion}-test-fixtures.jar`)
  if (existsSync(jar)) return jar
  if (!onPath("mvn")) throw new Skip("mvn is missing")
  const artifact = `-Dartifact=org.apache.kafka:kafka-storage:${kafkaVersion}:jar:test-fixtures`
  const result = await run("mvn", ["-q", "-B", "dependency:copy", artifact, `-DoutputDirectory=${folder}`], {
    timeoutMs: 300_000,
  })
  if (result.code !== 0) throw new Skip(`mvn could not fetch Kafka's test classes: ${tail(result.stdout, 2)}`)
  return jar
}

export async function compareWithKafka(): Promise<string> {
  const folder = temporaryDirectory("tiered-compared")
  for (const name of ["kafka", "kafka-store"]) mkdirSync(join(folder, name))
  const kafka = await startKafka(join(folder, "kafka"), {
    ...common,
    "remote.log.storage.manager.class.name": "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
    "remote.log.storage.manager.class.path": await testJar(),
    "remote.log.metadata.manager.listener.name": "PLAINTEXT",
    "rsm.config.dir": join(folder, "kafka-store"),
    "log.initial.task.delay.ms": "100",
  })
  const ottla = await BrokerProcess.start({
    dataDirectory: join(folder, "ottla"),
    settings: { ...common, "rsm.config.storage.root": join(folder, "ottla-store"), "ottla.http.listeners": "" },
  })
  const baseMs = Date.now() - 60_000
  const answersOf = (name: string, { bootstrap }: { bootstrap: string }) =>
    steps(bootstrap, baseMs).catch((error: Error) => Promise.reject(new Error(`${name}: ${error.message}`)))
  const [theirs, ours] = await Promise.all([answersOf("Apache Kafka", kafka), answersOf("Ottla", ottla)]).finally(() =>
    Promise.all([kafka.kill(), ottla.kill()]),
  )
  const differences = [...theirs].filter(([step, answer]) => ours.get(step) !== answer)
  expect(
    differences.length === 0,
    differences.map(([step, answer]) => `${step}\n  Kafka: ${answer}\n  Ottla: ${ours.get(step)}`).join("\n"),
  )
  return `${theirs.size} equal answers`
}

const tiered = "remote.storage.enable=true"
const configsOf = (text: string): Record<string, string> =>
  Object.fromEntries(text.split(" ").map((pair) => pair.split("=") as [string, string]))

const creations = [
  `${tiered} cleanup.policy=compact`,
  `${tiered} cleanup.policy=compact,delete`,
  `${tiered} cleanup.policy=`,
  `${tiered} local.retention.ms=-1`,
  `${tiered} local.retention.ms=-1 retention.ms=-1`,
  `${tiered} local.retention.ms=11 retention.ms=10`,
  `${tiered} local.retention.bytes=-1 retention.bytes=10`,
  `${tiered} local.retention.bytes=11 retention.bytes=10 local.retention.ms=-1`,
  `${tiered} remote.log.copy.disable=true local.retention.ms=10`,
  `${tiered} remote.log.copy.disable=true local.retention.bytes=10`,
  `${tiered} remote.log.copy.disable=true local.retention.ms=10 retention.ms=10`,
  "remote.storage.enable=TRUE cleanup.policy=compact",
  "local.retention.ms=11 retention.ms=10 remote.log.copy.disable=true",
]
const refusedChanges = [
  "cleanup.policy=compact",
  "remote.storage.enable=false",
  "remote.log.copy.disable=true",
  "retention.bytes=1",
]

/** A segment has two batches of ten records. */
const [segmentBytes, recordsPerBatch] = [25_000, 10]

async function steps(bootstrap: string, baseMs: number): Promise<Map<string, string>> {
  await using client = new Client({ bootstrap })
  const admin = client.admin()
  const wire = await WireClient.connect(parseAddress(bootstrap))
  const answers = new Map<string, string>()
  const topic = "events"
  const alter = (text: string, validateOnly = false) => {
    const changes = Object.entries(configsOf(text)).map(([name, value]) => ({ name, value }))
    return admin.incrementalAlterConfigs([{ type: "topic", name: topic, changes }], { validateOnly })
  }
  const offsetAt = async (timestamp: number) => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp }] }]
    const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 10_000 }
    // Until the broker has read the metadata of its remote segments.
    return eventually(`ListOffsets ${timestamp} has a result`, async () => {
      const answer = (await wire.request(listOffsets, 11, request)).topics[0]!.partitions[0]!
      expect(errorByCode(answer.errorCode)?.retriable !== true, `error ${answer.errorCode}`)
      return answer
    })
  }
  const reaches = (timestamp: number, wanted: number) =>
    eventually(`ListOffsets ${timestamp} is ${wanted}`, async () => {
      const { offset } = await offsetAt(timestamp)
      expect(offset === wanted, `it is ${offset}`)
    })
  const look = async (state: string) => {
    for (const at of [-1, -2, -3, -4, -5, -6, 0, 15, 35, 85, 1000]) {
      const { errorCode, offset, timestamp, leaderEpoch } = await offsetAt(at < 0 ? at : baseMs + at)
      const time = timestamp < 0 ? timestamp : timestamp - baseMs
      answers.set(
        `${state}: ListOffsets ${at}`,
        `error ${errorCode}, offset ${offset}, time ${time}, epoch ${leaderEpoch}`,
      )
    }
    for (const offset of [0, 25, 39, 85, 1000]) {
      const { errorCode, logStartOffset, highWatermark, records } = await eventually(
        "a fetch has a result",
        async () => {
          const found = await wire.fetch(topic, 0, offset, 1)
          expect(found.errorCode !== 0 || found.records.length > 0 || offset === found.highWatermark, "no records")
          return found
        },
      )
      const first = records.length === 0 ? "nothing" : `${records.length} bytes from ${batchBaseOffset(records, 0)}`
      answers.set(
        `${state}: Fetch ${offset}`,
        `error ${errorCode}, log ${logStartOffset} to ${highWatermark}, ${first}`,
      )
    }
  }
  let end = 0
  const write = async (batches: number) => {
    for (; batches > 0; batches--, end += recordsPerBatch) {
      const value = Buffer.alloc(1000)
      const records = Array.from({ length: recordsPerBatch }, (_, i) => ({ value, timestamp: baseMs + end + i }))
      await wire.produceToLeader(topic, 0, buildBatch({ records, timestamp: baseMs + end }))
    }
  }

  for (const text of creations) {
    const [created] = await admin.createTopics([{ name: "t", configs: configsOf(text) }], { validateOnly: true })
    answers.set(`create ${text}`, created!.error?.message ?? "valid")
  }
  await wire.createTopic(topic, 1, { "internal.segment.bytes": String(segmentBytes) })
  await write(1)
  await look("not tiered")
  succeeded(await alter(tiered))
  await reaches(-6, 0)
  await look("nothing copied")
  await write(8)
  await reaches(-5, 79)
  await look("copied")
  succeeded(await alter("local.retention.bytes=5000"))
  await reaches(-4, 80)
  await look("only remote")
  for (const text of refusedChanges)
    answers.set(`alter ${text}`, (await alter(text, true))[0]!.error?.message ?? "valid")
  succeeded(await admin.deleteRecords([{ topic, partition: 0, before: 23n }]))
  await look("records deleted")
  succeeded(await alter("remote.log.copy.disable=true local.retention.bytes=-2"))
  await look("read-only")
  succeeded(await alter("remote.storage.enable=false remote.log.delete.on.disable=true"))
  await reaches(-2, 80)
  await look("disabled")
  succeeded(await alter(`${tiered} remote.log.copy.disable=false local.retention.bytes=5000`))
  await write(4)
  await reaches(-4, 120)
  await look("enabled again")
  wire.close()
  return answers
}
