/**
 * Tests that Apache Kafka and Ottla continue each other's transactions on the same data directory.
 *
 * Each broker in turn writes committed and aborted transactions until their topic, `__transaction_state` and
 * `__consumer_offsets` are compacted. It stops while other transactions are open, and one is prepared: its result is
 * stored, and no partition has it. The next broker must show the same records to readers of both isolation levels, let
 * the producers continue with their ids and epochs, end what is due, and go on compacting. Kafka's tool reads all files
 * after each stop. In another check the brokers are killed.
 */
import { appendFileSync, mkdirSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { batchLastOffset, batchLeaderEpoch } from "../../src/core/protocol/batch-header.js"
import { offsetFetch } from "../../src/core/protocol/messages/offset-fetch.js"
import { transactionLogKey, transactionLogValue } from "../../src/core/protocol/messages/transaction-records.js"
import { batchesIn, buildBatch, type RecordInput, recordsOf } from "../../src/core/protocol/record-batch.js"
import { Reader } from "../../src/core/base/reader.js"
import { cleanerOffsetFile, decodeOffsetCheckpoint } from "../../src/broker/storage/files/checkpoint-files.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { kafkaTool, kafkaVersion, startKafka } from "../kafka.js"
import { replayJournalOf } from "../killed-directory.js"
import { expect, expectEqual, temporaryDirectory } from "../work.js"
import { consume, endOffset, TransactionalClient } from "./transactional-client.js"

const plain = "plain"
const compacted = "compacted"
const partitions = 10
const groupId = "readers"
const keys = 20
const transactionsPerProducer = 80
const compactedWithinMs = 60_000
const endedWithinMs = 60_000
const dumpedWithinMs = 300_000
const longMs = 600_000
const shortMs = 20_000
const settings = {
  "log.cleaner.backoff.ms": "200",
  "log.cleaner.min.cleanable.ratio": "0.01",
  "log.cleaner.delete.retention.ms": "100",
  "offsets.topic.num.partitions": "1",
  "offsets.topic.segment.bytes": "1048576",
  "transaction.state.log.num.partitions": "1",
  "transaction.state.log.segment.bytes": "1048576",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "500",
}
/** Long ids and values fill segments with few transactions. */
const padding = "x".repeat(4000)
const internal = ["__transaction_state", "__consumer_offsets"]
/** Status of a transaction in its record. */
const prepareCommit = 2

interface Side {
  readonly name: string
  start(directory: string): Promise<{ readonly bootstrap: string; stop(): Promise<void>; kill(): Promise<void> }>
}

const ottla: Side = {
  name: "ottla",
  start: async (dataDirectory) => BrokerProcess.start({ dataDirectory, settings: { "node.id": "1", ...settings } }),
}
const kafka: Side = { name: "kafka", start: (directory) => startKafka(directory, settings, { isForOttla: true }) }

/** What readers of committed records must find, and the producers that continue with the next broker. */
class Expected {
  /** Records of committed transactions in `plain`, as lines. */
  plain: string[] = []
  /** The newest committed value of each key in `compacted`. Null: the key was deleted. */
  readonly newest = new Map<string, string | null>()
  committedOffset = -1
  readonly producers: TransactionalClient[] = []
}

type Sent = { readonly line: string; readonly key: string; readonly value: string | null }

class Phase {
  #value = 0

  constructor(
    readonly name: string,
    readonly client: WireClient,
    readonly expected: Expected,
  ) {}

  /** Sends one record to each topic. */
  async send(producer: TransactionalClient, isTombstone = false): Promise<Sent> {
    const number = this.#value++
    const key = `key-${(number * 7) % keys}`
    const value = isTombstone ? null : `${this.name}-${number}-${producer.transactionalId.slice(0, 12)}`
    const record = (of: string | null): RecordInput => ({
      key: Buffer.from(key),
      value: of === null ? null : Buffer.from(of),
      timestamp: Date.now(),
    })
    const offset = await producer.send(plain, [record(value)])
    await producer.send(compacted, [record(value === null ? null : value + padding)])
    return { line: `${offset} ${key} ${value}`, key, value }
  }

  committed(sent: readonly Sent[]): void {
    for (const { line, key, value } of sent) {
      this.expected.plain.push(line)
      this.expected.newest.set(key, value)
    }
  }

  commitOffsets(producer: TransactionalClient, offset: number): Promise<void> {
    return producer.commitOffsets(groupId, plain, partitions, offset, padding)
  }

  /** Commits two of three transactions, in turn with those of another producer. */
  async fill(producers: readonly TransactionalClient[]): Promise<void> {
    for (let number = 0; number < transactionsPerProducer; number++)
      for (const producer of producers) {
        const sent = [await this.send(producer), await this.send(producer, number % 10 === 0)]
        const isCommit = number % 3 !== 1
        await this.commitOffsets(producer, number)
        await producer.end(isCommit)
        if (!isCommit) continue
        this.committed(sent)
        this.expected.committedOffset = number
      }
  }

  async checkCommitted(what: string): Promise<void> {
    const { client, expected, name } = this
    const byOffset = (a: string, b: string) => Number.parseInt(a, 10) - Number.parseInt(b, 10)
    expectEqual(
      await consume(client, plain, "read_committed"),
      expected.plain.sort(byOffset),
      `${name}: committed records ${what}`,
    )
    const newest = new Map<string, string | null>()
    for (const line of await consume(client, compacted, "read_committed")) {
      const [, key, value] = line.split(" ")
      newest.set(key!, value === "null" ? null : value!.slice(0, -padding.length))
    }
    for (const [key, value] of expected.newest)
      expectEqual(newest.get(key) ?? null, value, `${name}: newest value of ${key} ${what}`)
    expectEqual(await this.#committedOffset(), expected.committedOffset, `${name}: committed offset ${what}`)
  }

  async #committedOffset(): Promise<number> {
    const topics = [{ name: plain, partitionIndexes: [0] }]
    const answer = await this.client.request(offsetFetch, 7, { groupId, topics, groups: [], requireStable: false })
    return answer.topics[0]!.partitions[0]!.committedOffset
  }
}

/** The offset up to which a log is compacted. */
const compactedTo = (directory: string, topic: string): number =>
  decodeOffsetCheckpoint(readFileSync(join(directory, cleanerOffsetFile)))?.get(`${topic}-0`)?.offset ?? 0

const logsOf = (directory: string, topic: string): string[] =>
  readdirSync(join(directory, `${topic}-0`))
    .filter((name) => /^\d{20}\.log$/.test(name))
    .sort()
    .map((name) => join(directory, `${topic}-0`, name))

/**
 * Stores the decision to commit the open transaction, as a coordinator does that is killed before it sends the markers.
 */
function prepare(directory: string, { transactionalId }: TransactionalClient): void {
  const logs = logsOf(directory, "__transaction_state")
  let value: Buffer | null = null
  let endOffset = 0
  let leaderEpoch = 0
  for (const log of logs) {
    const bytes = readFileSync(log)
    for (const { start, end } of batchesIn(bytes)) {
      endOffset = batchLastOffset(bytes, start) + 1
      leaderEpoch = batchLeaderEpoch(bytes, start)
      for (const record of recordsOf(bytes.subarray(start, end))) {
        const key = new Reader(record.key!)
        if (key.int16() === 0 && transactionLogKey.decode(key, 0).transactionalId === transactionalId)
          value = Buffer.from(record.value!)
      }
    }
  }
  expect(value !== null, `no record of ${transactionalId}`)
  const version = value.readInt16BE(0)
  const state = transactionLogValue.decode(new Reader(value.subarray(2)), version)
  const key = transactionLogKey.encodeToBuffer({ transactionalId }, 0)
  const prepared = transactionLogValue.encodeToBuffer({ ...state, transactionStatus: prepareCommit }, version)
  const prefix = (number: number) => Buffer.from([0, number])
  const record = { key: Buffer.concat([prefix(0), key]), value: Buffer.concat([prefix(version), prepared]) }
  const batch = buildBatch({ records: [{ ...record, timestamp: Date.now() }], baseOffset: endOffset, leaderEpoch })
  appendFileSync(logs.at(-1)!, batch)
}

async function checkFiles(directory: string, name: string): Promise<void> {
  const filesOf = (topic: string, pattern: RegExp) =>
    readdirSync(join(directory, `${topic}-0`))
      .filter((file) => pattern.test(file))
      .map((file) => join(directory, `${topic}-0`, file))
  const topics: readonly (readonly [string, string])[] = [
    [plain, "--deep-iteration"],
    [compacted, "--deep-iteration"],
    ["__transaction_state", "--transaction-log-decoder"],
    ["__consumer_offsets", "--offsets-decoder"],
  ]
  const runs = topics.map(([topic, option]) => ({ option, files: filesOf(topic, /^\d{20}\.(log|txnindex|snapshot)$/) }))
  const indexes = topics.flatMap(([topic]) => filesOf(topic, /^\d{20}\.(index|timeindex)$/))
  for (const { option, files } of [...runs, { option: "--verify-index-only", files: indexes }]) {
    const output = await kafkaTool("kafka-dump-log", [option, "--files", files.join()], { timeoutMs: dumpedWithinMs })
    const problem = /.*(mismatch|out of order|isvalid: false|corrupt|exception|failed).*/i.exec(output)
    expect(problem === null, `${name}: kafka-dump-log ${option}: ${problem?.[0].slice(0, 300)}`)
  }
}

/** `end`: how the broker ends before the next one starts. It is killed while it compacts. */
async function both(sides: readonly Side[], end: "stop" | "kill" = "stop"): Promise<string> {
  const directory = join(temporaryDirectory("transactions"), "data")
  mkdirSync(directory)
  const expected = new Expected()
  let uncommitted: string[] = []
  let open: readonly TransactionalClient[] = []
  let pending: { sent: Sent[]; preparedSent: Sent[] } = { sent: [], preparedSent: [] }
  for (const side of sides) {
    const broker = await side.start(directory)
    const client = await WireClient.connect(parseAddress(broker.bootstrap))
    const phase = new Phase(side.name, client, expected)
    for (const producer of [...expected.producers, ...open]) producer.client = client
    await client.coordinates(groupId)
    if (open.length === 0) {
      await client.createTopic(plain, partitions, {})
      await client.createTopic(compacted, 1, {
        "cleanup.policy": "compact",
        "segment.bytes": "1048576",
        "min.cleanable.dirty.ratio": "0.01",
        "delete.retention.ms": "100",
      })
      for (const version of [0, 2] as const) {
        const producer = new TransactionalClient(client, `steady-${version}-${padding}`, version, longMs)
        await producer.init()
        expected.producers.push(producer)
      }
    } else {
      expectEqual(
        (await consume(client, plain, "read_uncommitted")).slice(0, uncommitted.length),
        uncommitted,
        `uncommitted records that ${side.name} reads`,
      )
      await phase.checkCommitted("while a transaction is open")
      // The first open transaction continues with its id, epoch and sequence numbers.
      const [first, second] = open
      const more = await phase.send(first!)
      await phase.commitOffsets(first!, 1_000_000)
      await first!.end(true)
      expected.committedOffset = 1_000_000
      phase.committed([...pending.preparedSent, ...pending.sent, more])
      // The second one ends by its time limit.
      await until(
        `${side.name}: a transaction ends after its time limit`,
        async () =>
          (await endOffset(client, plain, "read_committed")) === (await endOffset(client, plain, "read_uncommitted")),
        { withinMs: endedWithinMs },
      )
      await phase.checkCommitted("after all transactions have ended")
      for (const producer of [...expected.producers, ...open]) {
        const { producerId, producerEpoch } = producer
        await producer.init()
        expectEqual(
          producer.producerId,
          producerId,
          `${side.name}: producer id of ${producer.transactionalId.slice(0, 12)}`,
        )
        const isRight =
          producer === second ? producer.producerEpoch > producerEpoch : producer.producerEpoch === producerEpoch + 1
        expect(
          isRight,
          `${side.name}: ${producer.transactionalId.slice(0, 12)} got epoch ${producer.producerEpoch} after ${producerEpoch}`,
        )
      }
    }
    const names = [compacted, ...internal]
    const ends = new Map<string, number>()
    for (const name of names) ends.set(name, open.length === 0 ? 0 : await endOffset(client, name, "read_uncommitted"))
    await phase.fill(expected.producers)
    for (const name of names)
      await until(
        `${side.name} has compacted ${name} from ${ends.get(name)} on`,
        () => compactedTo(directory, name) > ends.get(name)!,
        { withinMs: compactedWithinMs },
      )
    await phase.checkCommitted("after compactions")
    if (end === "kill") await phase.fill(expected.producers)
    const rest = [
      new TransactionalClient(client, `open-${side.name}`, 2, longMs),
      new TransactionalClient(client, `late-${side.name}`, 2, shortMs),
      new TransactionalClient(client, `prepared-${side.name}`, 0, longMs),
    ]
    for (const producer of rest) await producer.init()
    const [first, second, third] = rest
    pending = { sent: [await phase.send(first!)], preparedSent: [] }
    await phase.commitOffsets(first!, 999_999)
    await phase.send(second!)
    pending.preparedSent.push(await phase.send(third!))
    open = rest
    uncommitted = await consume(client, plain, "read_uncommitted")
    client.close()
    await broker[end]()
    await replayJournalOf(directory)
    if (end === "stop") await checkFiles(directory, side.name)
    prepare(directory, third!)
  }
  return `${expected.plain.length} records of committed transactions`
}

export const dataDirectoryTransactionChecks: readonly Check[] = [
  {
    name: "data-directory-transactions-to-kafka",
    about: `Apache Kafka ${kafkaVersion} continues Ottla's transactions, and the reverse`,
    needsBroker: false,
    run: () => both([ottla, kafka, ottla]),
  },
  {
    name: "data-directory-transactions-from-kafka",
    about: `Ottla continues the transactions of Apache Kafka ${kafkaVersion}, and the reverse`,
    needsBroker: false,
    run: () => both([kafka, ottla, kafka]),
  },
  {
    name: "data-directory-transactions-kills",
    about: `Ottla continues transactions after kill -9 of Apache Kafka ${kafkaVersion}, and of itself`,
    needsBroker: false,
    // Apache Kafka 4.3.1 is not the second one: while a partition has no leader, it ends transactions without markers.
    run: () => both([kafka, ottla, ottla], "kill"),
  },
]
