/**
 * `ottla bench produce` and `consume`: measure the throughput from this machine.
 *
 * The result shows whether a cluster works well. To compare systems, use `npm run bench` of the project.
 */
import { randomBytes } from "node:crypto"
import type { ProducerConfig } from "../../client/index.js"
import type { Random } from "../../core/env/env.js"
import { batchHeaderBytes, type CompressionType } from "../../core/protocol/batch-header.js"
import { varintBytes } from "../../core/base/writer.js"
import { NotFoundError, UsageError } from "../command/errors.js"
import type { Io } from "../command/io.js"
import { jsonText } from "./output.js"
import { locate } from "../../client/admin/positions.js"
import { PacedSender } from "./records/paced-sender.js"
import { Progress } from "./progress.js"
import { runSession, type SessionFlags } from "../command/session.js"
import { sizeText } from "../command/text.js"
import { sampleOrder } from "./sample-order.js"
import { partitionsOf } from "./topic/change.js"

export interface BenchFlags extends SessionFlags {
  readonly records: number
  readonly output: "table" | "json"
}

export interface BenchProduceFlags extends BenchFlags {
  /** Size of a value in bytes. */
  readonly size: number
  readonly acks: "all" | "1"
  readonly compression: CompressionType
  readonly batchRecords?: number
  /** Records per second. */
  readonly rate?: number
}

const requestBytesMax = 64 << 20
/** Different values have this size together, which is more than a codec remembers. */
const valuesBytes = 4 << 20
const valuesMax = 10_000

/** Random bytes do not shrink, and one repeated value shrinks to nothing. So a codec gets different orders. */
function valuesOf({ compression, size, records }: BenchProduceFlags, random: Random): Buffer[] {
  if (compression === "none") return [randomBytes(size)]
  const length = Math.min(records, valuesMax, Math.ceil(valuesBytes / Math.max(1, size)))
  return Array.from({ length }, () => Buffer.from(sampleOrder(random, size)).subarray(0, size))
}

/** A batch has room for `batchRecords` records that arrive within some milliseconds. Errors: UsageError. */
function batchConfigOf({ batchRecords, size }: BenchProduceFlags): Pick<ProducerConfig, "batchBytes"> {
  if (size >= requestBytesMax) throw new UsageError(`--size must be below ${sizeText(requestBytesMax)}`)
  if (batchRecords === undefined) return {}
  // The attributes, the timestamp, the missing key and the number of headers have a byte each.
  const bodyBytes = 4 + varintBytes(batchRecords) + varintBytes(size) + size
  const batchBytes = batchHeaderBytes + batchRecords * (varintBytes(bodyBytes) + bodyBytes)
  if (batchBytes > requestBytesMax / 2)
    throw new UsageError(`--batch-records times --size may be ${sizeText(requestBytesMax / 2)} at most`)
  return { batchBytes }
}

export const benchProduce = (io: Io, flags: BenchProduceFlags, topic: string): Promise<number> =>
  runSession(io, flags, async ({ client, env }) => {
    const { compression, batchRecords, records } = flags
    const config = { ...batchConfigOf(flags), compression, maxRequestBytes: requestBytesMax }
    const partitions = await partitionsOf({ admin: client.impatientAdmin() }, topic, undefined)
    const producer = client.producer({ ...config, acks: flags.acks === "all" ? "all" : 1 })
    const values = valuesOf(flags, env.random)
    const latencies: number[] = []
    let failure: unknown
    const sender = new PacedSender(producer, env, flags.rate)
    const failed = (error: Error) => {
      failure ??= error
    }
    const beganMs = env.clock.monotonicMs()
    const progress = new Progress(env.clock, "records", flags.records, io.stderr)
    for (let [sent, turn] = [0, 0]; sent < records && failure === undefined; turn++) {
      const sentMs = env.clock.monotonicMs()
      const outcome = { stored: () => void latencies.push(env.clock.monotonicMs() - sentMs), failed }
      const place = batchRecords === undefined ? { topic } : partitions[turn % partitions.length]!
      for (const end = Math.min(records, sent + (batchRecords ?? 1)); sent < end; sent++)
        sender.add({ ...place, value: values[sent % values.length]! }, outcome)
      const room = sender.room()
      if (room !== undefined) await room
      progress.reached(latencies.length)
    }
    await sender.finish()
    progress.clear()
    await producer.close()
    if (failure !== undefined) throw failure
    report(io, flags, latencies.length, latencies.length * flags.size, env.clock.monotonicMs() - beganMs, latencies)
    return undefined
  })

export const benchConsume = (io: Io, flags: BenchFlags, topic: string): Promise<number> =>
  runSession(io, flags, async ({ client, admin, env }) => {
    const located = await locate(admin, await partitionsOf({ admin }, topic, undefined), { kind: "earliest" })
    const there = located.reduce((sum, { start, end }) => sum + Number(end - start), 0)
    if (there === 0) throw new NotFoundError(`topic ${topic} has no records: ottla bench produce ${topic}`)
    const consumer = client.consumer({ partitions: located, from: "earliest", isolationLevel: "read_uncommitted" })
    const isAtEnd = () => located.every(({ partition, end }) => (consumer.position(topic, partition) ?? 0n) >= end)
    let records = 0
    let bytes = 0
    const beganMs = env.clock.monotonicMs()
    const progress = new Progress(env.clock, "records", Math.min(flags.records, there), io.stderr)
    while (records < flags.records && !isAtEnd()) {
      for (const { key, value } of await consumer.poll({ timeout: 200 })) {
        records++
        bytes += (key?.length ?? 0) + (value?.length ?? 0)
      }
      progress.reached(records)
    }
    progress.clear()
    report(io, flags, records, bytes, env.clock.monotonicMs() - beganMs)
    return undefined
  })

function report(
  io: Io,
  { output }: BenchFlags,
  records: number,
  bytes: number,
  tookMs: number,
  latencies: readonly number[] = [],
): void {
  const perSecond = (count: number) => Math.round((count * 1000) / Math.max(1, tookMs))
  const sorted = [...latencies].sort((a, b) => a - b)
  const at = (share: number) =>
    sorted.length === 0
      ? null
      : Math.round(sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))]! * 10) / 10
  const data = {
    records,
    bytes,
    tookMs: Math.round(tookMs),
    recordsPerSecond: perSecond(records),
    bytesPerSecond: perSecond(bytes),
    p50Ms: at(0.5),
    p99Ms: at(0.99),
  }
  if (output === "json") io.stdout.write(`${jsonText(data, 2)}\n`)
  else {
    const latency = data.p50Ms === null ? "" : `, stored after ${data.p50Ms} ms (median), ${data.p99Ms} ms (99 %)`
    io.stdout.write(
      `${records} records in ${(tookMs / 1000).toFixed(2)} s: ${data.recordsPerSecond} records/s, ${sizeText(data.bytesPerSecond)}/s${latency}\n`,
    )
  }
}
