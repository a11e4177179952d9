/**
 * Tests that Apache Kafka can start on a data directory that Ottla wrote, and Ottla on one that Apache Kafka wrote.
 *
 * Compares all records by offset, key, headers, timestamp, and the size and start of the value. Both must also be able
 * to write more records.
 */
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { kafkaVersion, startKafka } from "../kafka.js"
import { compressionTypes } from "../../src/core/protocol/batch-header.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { oldEntries } from "../../src/core/protocol/testdata/old-formats.js"
import { expectEqual, freePort, repository, run, runOk, temporaryDirectory } from "../work.js"

const topic = "both-ways"
const partitions = 3
const batches = 40
const recordsPerBatch = 25

interface AnyBroker {
  readonly bootstrap: string
  stop(): Promise<void>
}

async function write(broker: AnyBroker, from: string): Promise<void> {
  const client = await WireClient.connect(parseAddress(broker.bootstrap))
  try {
    await client.createTopic(topic, partitions, { "segment.bytes": "1048576" })
    const producer = await client.producerId()
    for (let batch = 0; batch < batches; batch++) {
      for (let partition = 0; partition < partitions; partition++) {
        const records = Array.from({ length: recordsPerBatch }, (_, i) => ({
          key: Buffer.from(`${from}-${partition}-${batch}-${i}`),
          value: Buffer.alloc(1000, `${from} ${batch * recordsPerBatch + i} `),
          timestamp: Date.now(),
          headers: [{ key: "from", value: Buffer.from(from) }],
        }))
        const compression = compressionTypes[(batch + partition) % compressionTypes.length]!
        const bytes = buildBatch({ records, compression, baseSequence: batch * recordsPerBatch, ...producer })
        const { errorCode } = await client.produce(topic, partition, bytes)
        expectEqual(errorCode, 0, `Produce of ${from} to partition ${partition}`)
      }
    }
  } finally {
    client.close()
  }
}

async function readAll(broker: AnyBroker, topicName = topic, count = partitions): Promise<string[]> {
  const client = await WireClient.connect(parseAddress(broker.bootstrap))
  const seen: string[] = []
  try {
    for (let partition = 0; partition < count; partition++) {
      for await (const { offset, timestamp, key, value, headers } of client.readPartition(topicName, partition)) {
        const header = headers.map((one) => `${one.key}=${one.value}`).join()
        seen.push(
          `${partition} ${offset} ${timestamp} ${key} ${value?.length} ${value?.toString("latin1", 0, 24)} ${header}`,
        )
      }
    }
  } finally {
    client.close()
  }
  return seen
}

async function bothWays(
  first: { name: string; start(directory: string): Promise<AnyBroker> },
  second: { name: string; start(directory: string): Promise<AnyBroker> },
): Promise<string> {
  const directory = join(temporaryDirectory("both-ways"), "data")
  mkdirSync(directory)
  const before = await first.start(directory)
  await write(before, first.name)
  const written = await readAll(before)
  expectEqual(written.length, batches * partitions * recordsPerBatch, "records written")
  await before.stop()
  const after = await second.start(directory)
  expectEqual(await readAll(after), written, `records that ${second.name} reads from the files of ${first.name}`)
  await write(after, second.name)
  const more = await readAll(after)
  expectEqual(more.length, 2 * written.length, `number of records after ${second.name} has written more`)
  await after.stop()
  // Starts the first broker again. It must be able to read what the second one wrote.
  const home = await first.start(directory)
  expectEqual(await readAll(home), more, `records that ${first.name} reads after ${second.name} has written more`)
  await home.stop()
  return `${more.length} records, written and read by both`
}

/**
 * Tests records in message formats 0 and 1. Kafka no longer writes these formats, so they are added to its files while
 * it is stopped, after a hundred newer records.
 */
async function oldFormats(): Promise<string> {
  const directory = join(temporaryDirectory("old-formats"), "data")
  mkdirSync(directory)
  const append = async (broker: AnyBroker, count: number) => {
    const client = await WireClient.connect(parseAddress(broker.bootstrap))
    await client.createTopic("old", oldEntries.length, {})
    const records = Array.from({ length: count }, () => ({ value: Buffer.from("new"), timestamp: Date.now() }))
    for (const partition of oldEntries.keys())
      expectEqual((await client.produce("old", partition, buildBatch({ records }))).errorCode, 0, "produce")
    client.close()
  }
  const first = await kafka.start(directory)
  await append(first, 100)
  await first.stop()
  for (const [partition, { bytes }] of oldEntries.entries())
    appendFileSync(join(directory, `old-${partition}`, "00000000000000000000.log"), bytes)
  const read: string[][] = []
  for (const side of [kafka, ottla, kafka, ottla]) {
    const broker = await side.start(directory)
    read.push(await readAll(broker, "old", oldEntries.length))
    await append(broker, 1)
    await broker.stop()
  }
  const [kafkas, ottlas, kafkasLater, ottlasLater] = read.map((each) =>
    each.filter((line) => !line.includes(" new ")),
  ) as [string[], string[], string[], string[]]
  expectEqual(kafkas.length, 5 * oldEntries.length, "number of old records that Kafka returns")
  expectEqual(ottlas, kafkas, "old records that Ottla returns from Kafka's files")
  expectEqual([kafkasLater, ottlasLater], [kafkas, kafkas], "old records after both have written more")
  expectEqual(
    read.map((each) => each.length),
    [0, 1, 2, 3].map((more) => (105 + more) * oldEntries.length),
    "number of records after each start",
  )
  return `${kafkas.length} records of formats 0 and 1`
}

/**
 * Tests a cluster whose metadata was restored. Its offsets, epochs and producer ids continue far above the previous
 * ones.
 */
async function restored(): Promise<string> {
  const home = temporaryDirectory("restored")
  const directory = join(home, "data")
  const program = join(repository, "dist/ottla.js")
  const config = join(home, "server.properties")
  writeFileSync(config, `node.id=1\nlog.dirs=${directory}\nlisteners=PLAINTEXT://127.0.0.1:${await freePort()}\n`)
  mkdirSync(directory)
  const first = await ottla.start(directory)
  await write(first, ottla.name)
  const written = await readAll(first)
  await first.stop()
  await runOk(process.execPath, [program, "cluster", "restore", "--config", config, "--from", directory])
  const second = await ottla.start(directory)
  const recover = [program, "cluster", "recover", "--bootstrap", second.bootstrap]
  await until("`ottla cluster recover` succeeds", async () => (await run(process.execPath, recover)).code === 0)
  expectEqual(await readAll(second), written, "records after the restore")
  await second.stop()
  for (const side of [kafka, ottla]) {
    const broker = await side.start(directory)
    const before = await readAll(broker)
    await write(broker, side.name)
    expectEqual(
      (await readAll(broker)).length,
      before.length + written.length,
      `number of records after ${side.name} has written more`,
    )
    await broker.stop()
  }
  return `${written.length} records, restored and read by both`
}

const ottla = {
  name: "ottla",
  start: async (dataDirectory: string) => BrokerProcess.start({ dataDirectory, settings: { "node.id": "1" } }),
}
const kafka = { name: "kafka", start: (directory: string) => startKafka(directory, {}, { isForOttla: true }) }

export const dataDirectoryChecks: readonly Check[] = [
  {
    name: "data-directory-to-kafka",
    about: `Apache Kafka ${kafkaVersion} on Ottla's files`,
    needsBroker: false,
    run: () => bothWays(ottla, kafka),
  },
  {
    name: "data-directory-from-kafka",
    about: `Ottla on the files of Apache Kafka ${kafkaVersion}`,
    needsBroker: false,
    run: () => bothWays(kafka, ottla),
  },
  {
    name: "data-directory-restored",
    about: `Apache Kafka ${kafkaVersion} on metadata that Ottla has restored`,
    needsBroker: false,
    run: restored,
  },
  {
    name: "data-directory-old-formats",
    about: "Ottla and Apache Kafka on files with records from before 2017",
    needsBroker: false,
    run: oldFormats,
  },
]
