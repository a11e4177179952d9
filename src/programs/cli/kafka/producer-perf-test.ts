/**
 * `kafka-producer-perf-test.sh`: measures how fast records are stored.
 *
 * Test harnesses parse the printed lines, so their format must not change.
 */
import { randomUUID } from "node:crypto"
import { SeededRandom } from "../../../core/sim/random.js"
import { OptionError } from "../../command/errors.js"
import { clientProperties } from "./tool-properties.js"
import type { TransactionalProducerConfig } from "../../../client/index.js"
import type { Io } from "../../command/io.js"
import { PacedSender } from "../records/paced-sender.js"
import { TimedTransactions } from "../records/timed-transactions.js"
import type { Session } from "../../command/session.js"
import {
  type ClientProperties,
  producerConfigOf,
  readText,
  transactionConfigOf,
  createsTopics,
} from "../../command/connection/client-properties.js"
import { numberOf, type Options, readOptions, required } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

const spec = {
  topic: "value",
  "num-records": "value",
  "record-size": "value",
  "payload-file": "value",
  "payload-delimiter": "value",
  "payload-monotonic": "flag",
  "record-key-range": "value",
  "key-distribution": "value",
  "random-seed": "value",
  throughput: "value",
  "producer-props": "rest",
  "command-property": "rest",
  "producer.config": "value",
  "print-metrics": "flag",
  "transactional-id": "value",
  "transaction-duration-ms": "value",
  "warmup-records": "value",
  "reporting-interval": "value",
} as const

export async function producerPerfTest(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const topic = required(options, "topic")
  const count = positive(options, "num-records")
  const warmup = numberOf(options, "warmup-records") ?? 0
  const perSecond = Number(required(options, "throughput"))
  if (!Number.isFinite(perSecond))
    throw new OptionError(`Cannot parse argument '${required(options, "throughput")}' of option throughput`)
  const reportMs = numberOf(options, "reporting-interval") ?? 5000
  const payloadOf = payloads(options)
  const keyOf = keys(options)
  const properties = new Map([
    createsTopics,
    ...clientProperties(io, options, { files: ["producer.config"], properties: ["producer-props"] }),
  ])
  const config = producerConfigOf(new Map([["client.id", "perf-producer-client"], ...properties]))
  const transactional = transactionsOf(options, properties)
  const produce = async ({ client, env }: Session) => {
    const producer = transactional === undefined ? client.producer(config) : undefined
    const transactionalProducer =
      transactional && client.producer({ ...config, ...transactional.config } as TransactionalProducerConfig)
    const transactions =
      transactionalProducer && new TimedTransactions(transactionalProducer, env.clock, transactional!.durationMs)
    const nowMs = () => env.clock.monotonicMs()
    const sender = new PacedSender(transactions ?? producer!, env, perSecond >= 0 ? perSecond : undefined, {
      catchesUp: true,
    })
    const all = new Latencies(nowMs())
    let steady: Latencies | undefined
    let window = new Latencies(nowMs())
    for (let sent = 0; sent < count; sent++) {
      if (warmup > 0 && sent === warmup) {
        steady = new Latencies(nowMs())
        print(io, `Warmup ends: ${sent} records`)
      }
      const begun = transactions?.ready()
      if (begun !== undefined) await begun
      const value = payloadOf(sent)
      const sentMs = nowMs()
      const into = steady
      const room = sender.send(
        { topic, key: keyOf(sent), value },
        {
          stored: () => {
            const tookMs = nowMs() - sentMs
            for (const each of [all, window, into]) each?.add(tookMs, value.length)
          },
          failed: (error) => io.stderr.write(`${exceptionText(error)}\n`),
        },
      )
      if (room !== undefined) await room
      if (sentMs - window.beganMs < reportMs) continue
      print(io, window.windowText(sentMs))
      window = new Latencies(sentMs)
    }
    await sender.finish()
    await (producer ?? transactionalProducer)!.close()
    print(io, all.totalText(nowMs()))
    if (steady !== undefined) print(io, steady.totalText(nowMs(), " steady state"))
    return all.count < count ? 1 : 0
  }
  return withCluster(io, options, produce, properties)
}

/** In milliseconds, as in Kafka's tool. */
const transactionDurationDefault = 3000

/** Undefined: the records are sent without transactions. */
function transactionsOf(options: Options, properties: ClientProperties) {
  const config = transactionConfigOf(properties)
  const durationMs = options.has("transaction-duration-ms") ? positive(options, "transaction-duration-ms") : undefined
  const chosen = options.value("transactional-id") ?? config.transactionalId
  if (chosen === undefined && durationMs === undefined) return undefined
  const transactionalId = chosen ?? `performance-producer-${randomUUID()}`
  return { config: { ...config, transactionalId }, durationMs: durationMs ?? transactionDurationDefault }
}

function positive(options: Options, name: string): number {
  required(options, name)
  const value = numberOf(options, name)!
  if (value <= 0) throw new OptionError(`${name} ${value}: use a whole number above 0`)
  return value
}

/** Returns the key of each record: none, or a number below the range, in turn or at random. Errors: OptionError. */
function keys(options: Options): (index: number) => Buffer | null {
  const distribution = options.value("key-distribution") ?? "none"
  const random = new SeededRandom(String(numberOf(options, "random-seed") ?? 0))
  if (!["none", "range", "random"].includes(distribution))
    throw new OptionError(`key-distribution ${distribution}: use none, range or random`)
  if (distribution === "none") {
    if (!options.has("record-key-range")) return () => null
    throw new OptionError("--key-distribution must be 'range' or 'random' when --record-key-range is specified.")
  }
  const range = positive(options, "record-key-range")
  return (index) => Buffer.from(String(distribution === "range" ? index % range : random.int(range)))
}

/**
 * Returns the value of each record: letters, the lines of a file in turn, or the number of the record. Errors:
 * OptionError.
 */
function payloads(options: Options): (index: number) => Buffer {
  const ways = ["record-size", "payload-file", "payload-monotonic"].filter((way) => options.has(way))
  if (ways.length !== 1)
    throw new OptionError("Exactly one of --record-size, --payload-file or --payload-monotonic is required")
  if (options.has("payload-monotonic")) return (index) => Buffer.from(String(index))
  const file = options.value("payload-file")
  if (file !== undefined) {
    const delimiter = (options.value("payload-delimiter") ?? "\\n").replaceAll("\\n", "\n").replaceAll("\\t", "\t")
    const texts = readText(file).split(delimiter)
    if (texts.at(-1) === "") texts.pop()
    if (texts.length === 0) throw new OptionError("File is empty or invalid")
    const values = texts.map((text) => Buffer.from(text))
    return (index) => values[index % values.length]!
  }
  const value = Buffer.alloc(positive(options, "record-size"))
  for (let at = 0; at < value.length; at++) value[at] = 65 + ((at * 7 + (at >> 3)) % 26)
  return () => value
}

/**
 * Counts records and collects their latencies. When there are `samplesMax` samples, every second one is removed, and
 * from then on only half as many are collected.
 */
export class Latencies {
  count = 0
  bytes = 0
  #sumMs = 0
  #maxMs = 0
  #samples: number[] = []
  #every = 1

  constructor(readonly beganMs: number) {}

  add(tookMs: number, bytes: number): void {
    if (this.count++ % this.#every === 0) this.#samples.push(tookMs)
    this.bytes += bytes
    this.#sumMs += tookMs
    if (tookMs > this.#maxMs) this.#maxMs = tookMs
    if (this.#samples.length < samplesMax) return
    this.#samples = this.#samples.filter((_, index) => index % 2 === 0)
    this.#every *= 2
  }

  #rates(nowMs: number): [records: number, megabytes: number] {
    const seconds = Math.max(1, nowMs - this.beganMs) / 1000
    return [this.count / seconds, this.bytes / seconds / (1024 * 1024)]
  }

  get #meanMs(): number {
    return this.count === 0 ? 0 : this.#sumMs / this.count
  }

  windowText(nowMs: number): string {
    const [records, megabytes] = this.#rates(nowMs)
    return `${this.count} records sent, ${records.toFixed(1)} records/sec (${megabytes.toFixed(2)} MB/sec), ${this.#meanMs.toFixed(1)} ms avg latency, ${this.#maxMs.toFixed(1)} ms max latency.`
  }

  totalText(nowMs: number, what = ""): string {
    const [records, megabytes] = this.#rates(nowMs)
    const sorted = this.#samples.toSorted((a, b) => a - b)
    const at = (share: number) =>
      Math.round(sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0)
    return `${this.count}${what} records sent, ${records.toFixed(6)} records/sec (${megabytes.toFixed(2)} MB/sec), ${this.#meanMs.toFixed(2)} ms avg latency, ${this.#maxMs.toFixed(2)} ms max latency, ${at(0.5)} ms 50th, ${at(0.95)} ms 95th, ${at(0.99)} ms 99th, ${at(0.999)} ms 99.9th.`
  }
}

const samplesMax = 500_000
