/**
 * Tests that Ottla and Apache Kafka keep the same records when they compact copies of the same files.
 *
 * The files have random records of idempotent and transactional producers: committed and aborted transactions, deleted
 * keys, batches with several records, all compressions. Each broker compacts its copy. Then both get the same new
 * records and compact again, when the retention time of tombstones and markers is over. Another check does the same
 * with records from before 2017.
 */
import { appendFileSync, cpSync, mkdirSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import {
  attributeBits,
  batchAttributes,
  batchBaseOffset,
  batchLastOffset,
  batchProducerEpoch,
  batchProducerId,
  compressionTypes,
  isControlBatch,
  isTransactionalBatch,
} from "../../src/core/protocol/batch-header.js"
import { batchesIn, buildBatch, type RecordInput, recordsOf } from "../../src/core/protocol/record-batch.js"
import { oldEntries } from "../../src/core/protocol/testdata/old-formats.js"
import { cleanerOffsetFile, decodeOffsetCheckpoint } from "../../src/broker/storage/files/checkpoint-files.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { eventually } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { kafkaVersion, startKafka } from "../kafka.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import { expect, expectEqual, temporaryDirectory } from "../work.js"
import { endOffset, TransactionalClient } from "./transactional-client.js"

const topic = "compacted"
const keys = 40
const steps = 900
const segmentBytes = 1024 * 1024
const moreBatches = 30
const deleteRetentionMs = 5000
const empty = "no records"
const shared = { "transaction.state.log.num.partitions": "1", "log.cleaner.backoff.ms": "200" }

async function startOttla(dataDirectory: string, settings: Readonly<Record<string, string>>) {
  return BrokerProcess.start({ dataDirectory, settings: { "node.id": "1", ...settings } })
}

function randomRecords(random: SeededRandom): RecordInput[] {
  return Array.from({ length: 1 + random.int(4) }, () => ({
    key: Buffer.from(`key-${random.int(keys)}`),
    value: random.chance(0.2) ? null : Buffer.from(random.bytes(1500 + random.int(3000)).toString("latin1")),
    timestamp: Date.now() - random.int(10_000),
  }))
}

const createTopic = (client: WireClient, partitions: number) =>
  client.createTopic(topic, partitions, {
    "cleanup.policy": "compact",
    "segment.bytes": String(segmentBytes),
    "min.cleanable.dirty.ratio": "0.01",
    "delete.retention.ms": String(deleteRetentionMs),
  })

async function write(client: WireClient, random: SeededRandom): Promise<void> {
  await createTopic(client, 1)
  const producers = ([0, 2, 0, 2, 2] as const).map(
    (version, index) => new TransactionalClient(client, `producer-${index}`, version, 600_000),
  )
  for (const producer of producers) await producer.init()
  const open = new Set<TransactionalClient>()
  const idempotent = await client.producerId()
  let baseSequence = 0
  for (let step = 0; step < steps; step++) {
    const producer = random.pick(producers)
    const compression = random.pick(compressionTypes)
    const records = randomRecords(random)
    if (random.chance(0.2)) {
      const batch = buildBatch({ records, compression, baseSequence, ...idempotent })
      expectEqual((await client.produce(topic, 0, batch)).errorCode, 0, "Produce")
      baseSequence += records.length
    } else if (open.has(producer) && random.chance(0.4)) {
      await producer.end(random.chance(0.6))
      open.delete(producer)
    } else {
      await producer.send(topic, records, compression)
      open.add(producer)
    }
  }
  for (const producer of open) await producer.end(false)
  // A broker writes the last markers after its response.
  while ((await endOffset(client, topic, "read_committed")) < (await endOffset(client, topic, "read_uncommitted")))
    await new Promise((resolve) => setTimeout(resolve, 50))
}

/**
 * As many of the batches as start exactly one new segment. With more segments, the number of compactions would depend
 * on the time that writing takes.
 */
function untilNextSegment(batches: readonly Buffer[], directory: string, partition: number): Buffer[] {
  let bytes = statSync(join(folderOf(directory, partition), logsOf(directory, partition).at(-1)!)).size
  const taken: Buffer[] = []
  for (const batch of batches) {
    if (bytes > segmentBytes) break
    taken.push(batch)
    bytes += batch.length
  }
  return taken
}

/** Every log gets the same bytes. */
async function append(client: WireClient, partition: number, batches: readonly Buffer[]): Promise<void> {
  for (const batch of batches)
    expectEqual(
      (await client.produce(topic, partition, Buffer.from(batch))).errorCode,
      0,
      "Produce before a compaction",
    )
}

const folderOf = (directory: string, partition: number): string => join(directory, `${topic}-${partition}`)

const logsOf = (directory: string, partition: number): string[] =>
  readdirSync(folderOf(directory, partition))
    .filter((name) => /^\d{20}\.log$/.test(name))
    .sort()

const activeOf = (directory: string, partition: number): number =>
  Math.max(...logsOf(directory, partition).map(Number.parseFloat))

/**
 * Resolves when everything below the active segment is compacted. That segment must begin after `after`, because Ottla
 * can acknowledge a batch from its journal before the file of a new segment exists.
 */
async function compacted(directory: string, partition: number, name: string, after: number): Promise<void> {
  await eventually(`${name} has compacted partition ${partition}`, async () => {
    const active = activeOf(directory, partition)
    expect(active > after, "there is no new segment")
    const offsets = decodeOffsetCheckpoint(readFileSync(join(directory, cleanerOffsetFile)))
    expectEqual(offsets?.get(`${topic}-${partition}`)?.offset, active, "the compacted offset")
  })
}

/** A line for each batch. */
function batchesOf(directory: string, partition: number): string[] {
  const lines: string[] = []
  for (const name of logsOf(directory, partition)) {
    const bytes = readFileSync(join(folderOf(directory, partition), name))
    for (const { start, end } of batchesIn(bytes)) {
      const kind = isControlBatch(bytes, start)
        ? "marker"
        : isTransactionalBatch(bytes, start)
          ? "transaction"
          : "plain"
      const records = [...recordsOf(bytes.subarray(start, end))].map(
        ({ offset, key, value, timestamp }) =>
          `${offset} ${timestamp} ${kind === "marker" ? key?.toString("hex") : key} ${value === null ? "deleted" : value.length}`,
      )
      const producerId = batchProducerId(bytes, start)
      const producer = `${producerId}/${batchProducerEpoch(bytes, start)}`
      // A marker expires later in Ottla if a batch of its transaction is the last one of a file.
      const hasHorizon = kind !== "marker" && (batchAttributes(bytes, start) & attributeBits.deleteHorizon) !== 0
      // The first offset matters only for sequence numbers. When old formats are converted, it is not the same.
      const first = producerId < 0 ? "" : batchBaseOffset(bytes, start)
      const offsets = `${partition}: ${first}-${batchLastOffset(bytes, start)}`
      lines.push(`${offsets} ${kind} ${producer}${hasHorizon ? " expires" : ""}: ${records.join(", ") || empty}`)
    }
  }
  return lines
}

/** Whether the line is a commit marker without records in its transaction, and its producer's next marker a commit. */
function isReplacedCommit(lines: readonly string[], at: number): boolean {
  const producerOf = (line: string): string => line.split(" ")[3]!.split("/")[0]!
  const isOwn = (line: string): boolean => producerOf(line) === producerOf(lines[at]!)
  const isMarker = (line: string): boolean => line.includes(" marker ")
  const isCommit = (line = ""): boolean => isMarker(line) && line.includes(" 00000001 ")
  const before = lines.slice(0, at).findLast((line) => isOwn(line) && !line.endsWith(empty))
  const next = lines.slice(at + 1).find((line) => isOwn(line) && isMarker(line))
  return isCommit(lines[at]) && isCommit(next) && (before === undefined || isMarker(before))
}

/**
 * Ottla keeps the last batch of each file, so it can have more batches without records. It removes a commit marker that
 * a later one replaces at once.
 */
function compare(ottla: readonly string[], kafka: readonly string[], when: string): void {
  const [own, other] = [new Set(ottla), new Set(kafka)]
  const differences = [
    ...kafka.filter((line, at) => !own.has(line) && !isReplacedCommit(kafka, at)).map((line) => `only Kafka: ${line}`),
    ...ottla.filter((line) => !other.has(line) && !line.endsWith(empty)).map((line) => `only Ottla: ${line}`),
  ]
  expect(
    differences.length === 0,
    `${differences.length} differences among ${kafka.length} batches ${when}\n${differences.slice(0, 20).join("\n")}`,
  )
}

/** `more`: for each compaction, the batches that every partition gets before it. `name`: for errors. */
async function compareCompactions(
  name: string,
  partitions: number,
  fill: (client: WireClient) => Promise<void>,
  afterStop: (directory: string) => void,
  more: readonly (readonly Buffer[])[],
): Promise<string> {
  const home = temporaryDirectory("compaction-compared")
  const written = join(home, "written")
  mkdirSync(written)
  const writer = await startOttla(written, { ...shared, "log.cleaner.enable": "false" })
  const client = await WireClient.connect(parseAddress(writer.bootstrap))
  await fill(client)
  client.close()
  await writer.stop()
  afterStop(written)
  const sides = [
    // The cluster remembers that the cleaner was off, until a setting switches it on.
    { name: "ottla", start: (directory: string) => startOttla(directory, { ...shared, "log.cleaner.enable": "true" }) },
    { name: "kafka", start: (directory: string) => startKafka(directory, shared) },
  ]
  const numbers = Array.from({ length: partitions }, (_, partition) => partition)
  const all = (directory: string) => numbers.flatMap((partition) => batchesOf(directory, partition))
  const counts = [all(written).length]
  for (const { name } of sides) {
    mkdirSync(join(home, name))
    cpSync(written, join(home, name, "data"), { recursive: true })
  }
  for (const [run, batches] of more.entries()) {
    const results: string[][] = []
    for (const { name, start } of sides) {
      const directory = join(home, name, "data")
      const before = numbers.map((partition) => (batches.length === 0 ? -1 : activeOf(directory, partition)))
      const broker = await start(directory)
      const connection = await WireClient.connect(parseAddress(broker.bootstrap))
      for (const partition of numbers)
        await append(connection, partition, untilNextSegment(batches, directory, partition))
      connection.close()
      for (const partition of numbers) await compacted(directory, partition, name, before[partition]!)
      await broker.stop()
      results.push(all(directory))
    }
    compare(results[0]!, results[1]!, `after compaction ${run + 1} of ${name}`)
    counts.push(results[0]!.length)
    await new Promise((resolve) => setTimeout(resolve, deleteRetentionMs))
  }
  return `${counts.join(" -> ")} batches, the same in both`
}

/** More than a segment. */
const filler = (records: () => RecordInput[]): Buffer[] =>
  Array.from({ length: moreBatches }, () =>
    buildBatch({ records: [...records(), { key: Buffer.from("filler"), value: Buffer.alloc(50_000) }] }),
  )

async function compareRandom(): Promise<string> {
  const seed = Number(process.env.OTTLA_COMPAT_SEED ?? Date.now() % 100_000)
  const random = new SeededRandom(String(seed))
  const more = filler(() => randomRecords(random))
  const fill = (client: WireClient) => write(client, random)
  return compareCompactions(`OTTLA_COMPAT_SEED=${seed}`, 1, fill, () => {}, [[], more])
}

async function compareOldFormats(): Promise<string> {
  const records = Array.from({ length: 100 }, (_, index) => ({
    key: Buffer.from(`new-${index}`),
    value: Buffer.from("new"),
  }))
  const newer = filler(() => [{ key: Buffer.from("k0"), value: Buffer.from("newer") }])
  return compareCompactions(
    "old formats",
    oldEntries.length,
    async (client) => {
      await createTopic(client, oldEntries.length)
      for (const partition of oldEntries.keys()) await append(client, partition, [buildBatch({ records })])
    },
    (directory) => {
      for (const [partition, { bytes }] of oldEntries.entries())
        appendFileSync(join(folderOf(directory, partition), logsOf(directory, partition)[0]!), bytes)
    },
    [newer, newer],
  )
}

export const compactionComparedChecks: readonly Check[] = [
  {
    name: "compaction-compared",
    about: `Apache Kafka ${kafkaVersion} and Ottla compact the same files to the same records`,
    needsBroker: false,
    run: compareRandom,
  },
  {
    name: "compaction-old-formats",
    about: `Apache Kafka ${kafkaVersion} and Ottla compact the same records from before 2017 to the same records`,
    needsBroker: false,
    run: compareOldFormats,
  },
]
