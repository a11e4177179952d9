/**
 * Reports the result of each record to the caller of `send`, `sendAll` or `sendAllSettled`.
 *
 * Invariant: an error has `stored: "no"` only if none of the records that it is reported for can ever be stored.
 */
import { ClientError, copyOf, type SendResult, type Stored } from "../errors.js"
import type { PartitionQueue } from "./partition-queue.js"
import type { RecordMetadata } from "../record.js"
import type { Delivery } from "./producer-batch.js"

/** The results of many records, each at the index of its record. */
export interface Settled {
  /** -1: the record is not stored, or it is stored at an unknown offset. */
  readonly offsets: number[]
  readonly partitions: number[]
  readonly timestamps: number[]
  readonly failed: ReadonlyMap<number, Error>
  /** Whether the topic contains the record at this index. */
  stored(index: number): Stored | "yes"
}

export interface QueuedDelivery extends Delivery {
  queue: PartitionQueue | undefined
  /** `stored` is given if the error is the reason of a signal, which other records may share. */
  failed(error: Error, stored?: Stored): void
  /** Set if the partition is not known. The record is refused when this number of metadata responses has arrived. */
  viewsNeeded?: number
}

/** A broker may no longer know the offset of a repeated batch, and there is no offset with acks=0. */
export const offsetOf = (baseOffset: number, index: number): number => (baseOffset < 0 ? -1 : baseOffset + index)

export class PendingDelivery implements QueuedDelivery {
  queue: PartitionQueue | undefined

  constructor(
    private readonly resolve: (stored: RecordMetadata) => void,
    private readonly reject: (error: Error) => void,
  ) {}

  delivered(baseOffset: number, index: number, timestamp: number): void {
    const { topic, partition } = this.queue!
    this.resolve({ topic, partition, offset: BigInt(offsetOf(baseOffset, index)), timestamp })
  }

  failed(error: Error, stored?: Stored): void {
    this.reject(stored === undefined ? error : markedReason(error, stored))
  }
}

/** The results of records that are awaited together. */
export class Settling implements Settled {
  readonly offsets: number[] = []
  readonly partitions: number[] = []
  readonly timestamps: number[] = []
  readonly failed = new Map<number, Error>()
  readonly #inDoubt = new Set<number>()
  #left: number
  readonly #resolve: (settled: Settled) => void

  constructor(count: number, resolve: (settled: Settled) => void) {
    this.#left = count
    this.#resolve = resolve
    for (const of of [this.offsets, this.partitions, this.timestamps])
      for (let index = 0; index < count; index++) of.push(-1)
    if (count === 0) resolve(this)
  }

  stored(index: number): Stored | "yes" {
    return !this.failed.has(index) ? "yes" : this.#inDoubt.has(index) ? "maybe" : "no"
  }

  failedOne(place: number, error: Error, stored: Stored | undefined): void {
    this.failed.set(place, error)
    if (stored !== "no") this.#inDoubt.add(place)
    this.settledOne()
  }

  settledOne(): void {
    if (--this.#left === 0) this.#resolve(this)
  }
}

export class SettlingDelivery implements QueuedDelivery {
  queue: PartitionQueue | undefined

  constructor(
    private readonly settling: Settling,
    private readonly place: number,
  ) {}

  delivered(baseOffset: number, index: number, timestamp: number): void {
    const { settling, place } = this
    settling.offsets[place] = offsetOf(baseOffset, index)
    settling.partitions[place] = this.queue!.partition
    settling.timestamps[place] = timestamp
    settling.settledOne()
  }

  failed(error: Error, stored?: Stored): void {
    if (stored === undefined) this.settling.failedOne(this.place, error, (error as ClientError).stored)
    else this.settling.failedOne(this.place, markedReason(error, stored), stored)
  }
}

/** The result of `sendAll`. Errors: the first one of the records, with `stored` and `results` for the whole call. */
export function allStored(
  topics: readonly string[],
  settled: Settled,
  signal: AbortSignal | undefined,
): RecordMetadata[] {
  const { offsets, partitions, timestamps, failed } = settled
  const placeOf = (topic: string, index: number): RecordMetadata => ({
    topic,
    partition: partitions[index]!,
    offset: BigInt(offsets[index]!),
    timestamp: timestamps[index]!,
  })
  if (failed.size === 0) return topics.map(placeOf)
  const results = topics.map((topic, index): SendResult => {
    const stored = settled.stored(index)
    return stored === "yes" ? { stored, ...placeOf(topic, index) } : { stored, error: failed.get(index) }
  })
  const [first] = failed.values()
  throw errorOfCall(first, results, signal)
}

/** Returns the error of a call with several records. */
export function errorOfCall(error: unknown, results: readonly SendResult[], signal?: AbortSignal): unknown {
  const stored = results.every((result) => result.stored === "no") ? "no" : "maybe"
  if (error instanceof ClientError && error !== signal?.reason)
    // Records of other calls may have the same error, because they were in the same batch.
    return withResults(Object.assign(copyOf(error), { stored }), results)
  if (!isObject(error)) return error
  // The results of one call must not be taken for those of another call with the same signal.
  return withResults(markedReason(error, stored), Object.hasOwn(error, "results") ? undefined : results)
}

/** Not enumerable, so that a log of the error does not list every record. */
function withResults<E extends object>(error: E, results: readonly SendResult[] | undefined): E {
  Reflect.defineProperty(error, "results", { value: results, configurable: true, writable: true, enumerable: false })
  return error
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

/**
 * Sets `stored` in the reason of a signal. Programs compare an error with `signal.reason`, so it is not copied. All
 * calls with this signal get the same object, and so "maybe" is never replaced by "no".
 */
function markedReason<T>(reason: T, stored: Stored): T {
  if (isObject(reason) && Reflect.get(reason, "stored") !== "maybe") Reflect.set(reason, "stored", stored)
  return reason
}
