/**
 * Tests that Apache Kafka and Ottla continue compacting a topic that the other one has compacted.
 *
 * A topic gets many values for a few hundred keys, and some of the keys are deleted. Each broker in turn starts on the
 * same directory, reads the same records as the one before, gets new values, and must compact the topic again. Kafka's
 * tool checks the indexes of the compacted files.
 */
import { mkdirSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import type { Check } from "../check.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { kafkaTool, kafkaVersion, startKafka } from "../kafka.js"
import { compressionTypes } from "../../src/core/protocol/batch-header.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { expect, expectEqual, temporaryDirectory } from "../work.js"

const topic = "compacted"
const keys = 300
const batches = 120
const recordsPerBatch = 100
const compactedWithinMs = 60_000
const settings = { "log.cleaner.backoff.ms": "500" }

interface AnyBroker {
  readonly bootstrap: string
  stop(): Promise<void>
}

interface Side {
  readonly name: string
  start(directory: string): Promise<AnyBroker>
}

const ottla: Side = {
  name: "ottla",
  start: async (dataDirectory) => BrokerProcess.start({ dataDirectory, settings: { "node.id": "1", ...settings } }),
}
const kafka: Side = { name: "kafka", start: (directory) => startKafka(directory, settings, { isForOttla: true }) }

/** The newest value of each key. Null: the key was deleted. */
type Newest = Map<string, string | null>

async function write(client: WireClient, name: string, newest: Newest): Promise<void> {
  const producer = await client.producerId()
  for (let batch = 0; batch < batches; batch++) {
    const records = Array.from({ length: recordsPerBatch }, (_, i) => {
      const key = `key-${(batch * 7 + i * 3) % keys}`
      const value = (batch + i) % 10 === 0 ? null : `${name} ${batch} ${i} ${"x".repeat(400)}`
      newest.set(key, value)
      return { key: Buffer.from(key), value: value === null ? null : Buffer.from(value), timestamp: Date.now() }
    })
    const compression = compressionTypes[Math.floor(batch / 8) % compressionTypes.length]!
    const bytes = buildBatch({ records, compression, baseSequence: batch * recordsPerBatch, ...producer })
    expectEqual((await client.produce(topic, 0, bytes)).errorCode, 0, `${name}: produce`)
  }
}

async function read(client: WireClient): Promise<string[]> {
  const records: string[] = []
  for await (const { offset, key, value } of client.readPartition(topic, 0)) records.push(`${offset} ${key} ${value}`)
  return records
}

/** Checks that the newest record of each key is there. */
function judge(records: readonly string[], newest: Newest, name: string): void {
  const found: Newest = new Map()
  for (const record of records) {
    const [, key, ...value] = record.split(" ")
    found.set(key!, value.join(" ") === "null" ? null : value.join(" "))
  }
  for (const [key, value] of newest) expectEqual(found.get(key) ?? null, value, `${name}: newest value of ${key}`)
}

async function both(sides: readonly Side[]): Promise<string> {
  const directory = join(temporaryDirectory("compaction"), "data")
  mkdirSync(directory)
  const newest: Newest = new Map()
  let before: string[] | undefined
  const counts: string[] = []
  for (const { name, start } of sides) {
    const broker = await start(directory)
    const client = await WireClient.connect(parseAddress(broker.bootstrap))
    if (before === undefined)
      await client.createTopic(topic, 1, {
        "cleanup.policy": "compact",
        "segment.bytes": "1048576",
        "min.cleanable.dirty.ratio": "0.01",
      })
    else expectEqual(await read(client), before, `what ${name} reads of the directory`)
    await write(client, name, newest)
    const written = (before?.length ?? 0) + batches * recordsPerBatch
    // The newest segment and its predecessor may still have every record.
    const untilMs = Date.now() + compactedWithinMs
    for (;;) {
      before = await read(client)
      judge(before, newest, name)
      if (before.length < written / 2) break
      expect(Date.now() < untilMs, `${name} has compacted nothing: ${before.length} of ${written} records`)
      await new Promise((resolve) => setTimeout(resolve, 500))
    }
    counts.push(`${name} ${written} -> ${before.length}`)
    client.close()
    await broker.stop()
    const folder = join(directory, `${topic}-0`)
    const files = readdirSync(folder).filter((file) => /^\d{20}\.(index|timeindex)$/.test(file))
    const checked = await kafkaTool("kafka-dump-log", [
      "--verify-index-only",
      "--files",
      files.map((file) => join(folder, file)).join(),
    ])
    expect(!/mismatch|out of order|non-consecutive/i.test(checked), `indexes of ${name}: ${checked}`)
  }
  return counts.join(", ")
}

export const compactionChecks: readonly Check[] = [
  {
    name: "compaction-to-kafka",
    about: `Apache Kafka ${kafkaVersion} continues compacting where Ottla stopped, and the reverse`,
    needsBroker: false,
    run: () => both([ottla, kafka, ottla]),
  },
  {
    name: "compaction-from-kafka",
    about: `Ottla continues compacting where Apache Kafka ${kafkaVersion} stopped, and the reverse`,
    needsBroker: false,
    run: () => both([kafka, ottla, kafka]),
  },
]
