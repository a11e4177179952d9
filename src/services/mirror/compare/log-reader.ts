/** Reads committed records of one cluster for a comparison, within a budget of bytes and time. */
import type { Admin } from "../../../client/admin/admin.js"
import { nameOf, type TopicPartition } from "../../../client/cluster/routing.js"
import type { ConsumerRecord } from "../../../client/record.js"
import { TimeoutError } from "../../../client/errors.js"
import { earliestTimestamp, Lookup } from "../../../client/cluster/lookup.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"

const pageBytes = { least: 4096, most: 512 << 10 }
/** Small records cost more time than their size shows. */
const bytesPerRecord = 100
/** A tiered read or the marker of a transaction can take a moment. */
const stall = { pauseMs: 50, msMax: 10_000 }
const concurrentPartitionsMax = 8

export const costOf = ({ key, value, headers }: ConsumerRecord): number =>
  headers.reduce(
    (sum, each) => sum + (each.value?.length ?? 0),
    bytesPerRecord + (key?.length ?? 0) + (value?.length ?? 0),
  )

export class Budget {
  constructor(
    private readonly env: Env,
    public bytes: number,
    private readonly deadlineMs: number,
  ) {}

  get isSpent(): boolean {
    return this.bytes <= 0 || this.env.clock.monotonicMs() >= this.deadlineMs
  }
}

export async function forEachPartition<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  const left = items.values()
  const worker = async (): Promise<void> => {
    for (const item of left) await work(item)
  }
  await Promise.all(Array.from({ length: concurrentPartitionsMax }, worker))
}

export interface Page {
  readonly records: readonly ConsumerRecord[]
  readonly next: number
  /** Retention has deleted the records before `next` since the comparison began. */
  readonly wasDeleted: boolean
}

export class LogReader {
  readonly lookup: Lookup

  constructor({ cluster: { env, options } }: Admin) {
    this.lookup = new Lookup(env, options.bootstrap, options.requestTimeoutMs, options.security, options.clientId)
  }

  /** Returns the first records from `from` to before `to`. `next` is greater than `from`. Errors: ClientError. */
  async page(at: TopicPartition, from: number, to: number, bytes = pageBytes.most): Promise<Page> {
    const { lookup } = this
    const { clock, timers } = lookup.env
    const maxBytes = Math.ceil(Math.max(pageBytes.least, Math.min(pageBytes.most, bytes)))
    const limit = Math.min(to - from, Math.ceil(maxBytes / bytesPerRecord))
    for (const beganMs = clock.monotonicMs(); clock.monotonicMs() - beganMs < stall.msMax;) {
      const read = await lookup.read(at.topic, at.partition, from, { limit, maxBytes, isolation: "read_committed" })
      const wasDeleted = read.isOutOfRange
      const next = Math.min(
        to,
        wasDeleted ? await lookup.offsetAt(at.topic, at.partition, earliestTimestamp) : read.nextOffset,
      )
      if (next > from) return { records: read.records.filter(({ offset }) => offset < to), next, wasDeleted }
      await pause(timers, stall.pauseMs)
    }
    throw new TimeoutError(`${nameOf(at)} returns nothing at offset ${from}. A transaction may be open there`)
  }

  /** Passes the records to `take` while it returns true and the budget lasts. Returns whether it has got all. */
  async scan(
    at: TopicPartition,
    from: number,
    to: number,
    budget: Budget,
    take: (record: ConsumerRecord) => boolean,
  ): Promise<boolean> {
    for (let offset = from; offset < to;) {
      if (budget.isSpent) return false
      const { records, next, wasDeleted } = await this.page(at, offset, to)
      for (const record of records) budget.bytes -= costOf(record)
      if (wasDeleted || !records.every(take)) return false
      offset = next
    }
    return true
  }

  /** False: the range has only markers, aborted records and gaps. An open transaction counts as a record. */
  async hasRecords(at: TopicPartition & { readonly stable: number }, from: number, to: number): Promise<boolean> {
    if (from >= to || at.stable < to) return from < to
    const { records, next } = await this.page(at, from, to, 0)
    return records.length > 0 || next < to
  }
}
