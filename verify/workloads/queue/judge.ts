/**
 * Draws the jobs of the queue workload and checks what has happened to them.
 *
 * Each record is processed, or is in the dead-letter topic, or the stored state shows that it has reached the limit of
 * deliveries. No handler runs too early, beyond its attempts or beyond its worker's concurrency. In a calm seed, each
 * record has exactly the calls and delays that its failures need.
 */
import { Reader } from "../../../src/base/reader.js"
import type { ConsumerRecord } from "../../../src/client/consumer/record.js"
import {
  shareSnapshotKey,
  shareSnapshotValue,
  shareUpdateValue,
} from "../../../src/protocol/messages/share-state-records.js"
import type { World } from "../../../src/sim/world.js"
import { ViolationError } from "../../history.js"
import type { QueueOptions } from "./options.js"

export interface Job {
  readonly id: number
  /** The handler throws in this number of deliveries. */
  readonly failures: number
  readonly workMs: number
  /** The handler kills its process. */
  readonly crashes: boolean
  readonly delayMs: number | undefined
  notBeforeMs?: number | undefined
  place?: { readonly partition: number; readonly offset: number }
  readonly attempts: number[]
  isProcessed: boolean
  failedMs: number
}

export class Judge {
  readonly jobs: readonly Job[]
  readonly #isCalm: boolean
  #violation: string | undefined

  constructor(
    private readonly world: World,
    private readonly options: QueueOptions,
  ) {
    const random = world.random.fork("jobs")
    this.#isCalm = options.faults === "calm"
    this.jobs = Array.from({ length: options.records }, (_, id) => ({
      id,
      failures: random.pick([0, 0, 0, 1, 2, Number.POSITIVE_INFINITY]),
      workMs: random.chance(0.03) ? options.lockMs * 1.2 : random.pick([0, 0, 5, 40, 200]),
      crashes: !this.#isCalm && random.chance(0.02),
      delayMs: random.chance(0.1) ? random.int(2_000) : undefined,
      ...{ attempts: [], isProcessed: false, failedMs: Number.NEGATIVE_INFINITY },
    }))
  }

  /** A handler must not throw the violation, because the queue would try again. */
  violated(what: string): void {
    this.#violation ??= what
  }

  check(): void {
    if (this.#violation !== undefined) throw new ViolationError(this.#violation)
  }

  acquired(open: number): void {
    if (this.#isCalm && open > this.options.concurrency) this.violated(`a worker has acquired ${open} records at once`)
  }

  started(id: number, attempt: number, running: number, wallMs: number): Job {
    const { attempts, concurrency, retryDelayMs } = this.options
    const job = this.jobs[id]!
    if (attempt > attempts) this.violated(`the handler is called for job ${id} in attempt ${attempt} of ${attempts}`)
    if (running > concurrency) this.violated(`${running} handlers run at the same time`)
    if (wallMs < (job.notBeforeMs ?? 0)) this.violated(`job ${id} is delivered before its time`)
    if (this.#isCalm && this.world.nowMs - job.failedMs < retryDelayMs * 2 ** (attempt - 2))
      this.violated(`attempt ${attempt} of job ${id} comes before its delay is over`)
    job.attempts.push(attempt)
    return job
  }

  ended(job: Job, attempt: number): void {
    if (attempt > job.failures) job.isProcessed = true
    else job.failedMs = this.world.nowMs
  }

  verify(deadLetters: readonly ConsumerRecord[], states: readonly ConsumerRecord[]): Record<string, number> {
    this.check()
    const counts = { processed: 0, setAside: 0, givenUp: 0, calls: 0 }
    const atLimit = rangesAtLimit(states, this.options.limit)
    for (const { id, failures, place, attempts, isProcessed } of this.jobs) {
      const { partition, offset } = place!
      const letters = deadLetters.filter(({ value }) => String(value) === String(id)).length
      const isGivenUp = atLimit.some(
        (each) => each.partition === partition && each.first <= offset && offset <= each.last,
      )
      const what = `job ${id} at offset ${offset} of partition ${partition} has the attempts [${attempts}] and ${letters} dead letters`
      if (!isProcessed && letters === 0 && !isGivenUp) throw new ViolationError(`a record is lost: ${what}`)
      const calls = Math.min(failures + 1, this.options.attempts)
      const isExact = attempts.length === calls && attempts.at(-1) === calls && letters === (isProcessed ? 0 : 1)
      if (this.#isCalm && !isExact) throw new ViolationError(`without faults, ${what}`)
      counts[isProcessed ? "processed" : letters > 0 ? "setAside" : "givenUp"]++
      counts.calls += attempts.length
    }
    return counts
  }
}

function rangesAtLimit(states: readonly ConsumerRecord[], limit: number) {
  return states.flatMap(({ key, value }) => {
    if (value === null) return []
    const { partition } = shareSnapshotKey.read(new Reader(key!.subarray(2)), 0)
    const type = key!.readInt16BE(0) === shareSnapshotKey.key ? shareSnapshotValue : shareUpdateValue
    return type
      .read(new Reader(value.subarray(2)), 0)
      .stateBatches.filter(({ deliveryCount }) => deliveryCount >= limit)
      .map(({ firstOffset: first, lastOffset: last }) => ({ partition, first, last }))
  })
}
