/**
 * The jobs that a run has started, until the broker has confirmed their results.
 *
 * After a lost lock, the broker can deliver such a job again. It then continues with the new lock and is not started
 * twice.
 */
import type { Timer } from "../../core/env/env.js"
import type { ConsumerRecord } from "../consumer/record.js"
import { durationMs } from "../options/duration.js"
import { ConfigError } from "../errors.js"
import { type HandlerCall, handlerCall } from "../handler-call.js"
import type { LockedRecord } from "./delivery.js"
import type { Ack } from "./lock.js"
import type { JobContext } from "./options.js"
import type { Operation } from "../tracing/operation.js"

/** Results that no broker has confirmed. The oldest one is forgotten first. */
const resultsMax = 20_000

/** With the timestamp, because an offset is used again after an unclean election. */
const keyOf = ({ lock: { partition, offset }, record }: LockedRecord): string =>
  `${offset} ${partition.index} ${record.timestamp} ${partition.topicId}`

export class Job {
  /** @internal */
  operation: Operation | undefined
  /** The newest one. */
  delivery: LockedRecord
  /** The delivery whose signal the handler has. */
  watched: LockedRecord | undefined
  /** The handler has ended, or its time is over. */
  hasResult = false
  timer: Timer | undefined
  call: HandlerCall | undefined
  /** The delay that the handler has given to `later`. */
  laterMs: number | undefined
  readonly key: string

  constructor(
    readonly first: LockedRecord,
    readonly startedMs: number,
  ) {
    this.delivery = first
    this.key = keyOf(first)
  }
}

/** Creates the signal only for handlers that use it. */
export class ContextOfJob implements JobContext {
  readonly #job: Job
  readonly #describe: (record: ConsumerRecord) => HandlerCall

  constructor(job: Job, describe: (record: ConsumerRecord) => HandlerCall) {
    this.#job = job
    this.#describe = describe
  }

  get [handlerCall](): HandlerCall {
    return (this.#job.call ??= this.#describe(this.#job.first.record))
  }

  get later(): JobContext["later"] {
    return (delay) => {
      const job = this.#job
      if (!job.delivery.lock.partition.isQueue)
        throw new ConfigError("later: it needs a queue of Ottla's brokers. Send the job again with a delay instead")
      job.laterMs = durationMs(delay)
      this[handlerCall].isPutOff = true
      // The span of the job has no error.
      job.operation?.end()
      throw new Error("the job has called later(), and returns after its delay")
    }
  }

  get signal(): AbortSignal {
    this.#job.watched ??= this.#job.delivery
    return this.#job.watched.signal
  }

  get attempt(): number {
    return this.#job.first.deliveryCount
  }
}

export class RunningJobs {
  /** The jobs whose handlers run or whose dead letters are being sent. */
  readonly all = new Set<Job>()
  readonly #byKey = new Map<string, Job>()
  readonly #results = new Map<string, Ack>()

  add(job: Job): void {
    this.all.add(job)
    this.#byKey.set(job.key, job)
  }

  remove(job: Job): void {
    this.all.delete(job)
    this.#byKey.delete(job.key)
  }

  /** Gives the deliveries of known jobs to these jobs. Returns the others. */
  continueWith(deliveries: readonly LockedRecord[]): LockedRecord[] {
    const others: LockedRecord[] = []
    for (const delivery of deliveries) {
      const key = keyOf(delivery)
      const job = this.#byKey.get(key)
      const result = this.#results.get(key)
      if (result !== undefined) this.finish({ key, delivery }, result)
      else if (job === undefined) others.push(delivery)
      else {
        job.delivery.lock.lose("the broker has delivered the record again")
        job.delivery = delivery
      }
    }
    return others
  }

  /** Accepts or rejects the job. */
  finish({ key, delivery: { lock } }: Pick<Job, "key" | "delivery">, result: Ack): void {
    if (lock.isSettled) return
    this.#results.set(key, result)
    if (this.#results.size > resultsMax) this.#results.delete(this.#results.keys().next().value!)
    const confirmed = (error: unknown): void => {
      if (error === undefined) this.#results.delete(key)
    }
    lock.acknowledge(result, [confirmed])
  }
}
