/**
 * The jobs that a run has started, until the broker has confirmed their results.
 *
 * After a lost lock, the broker can deliver such a job again. It then continues with the new lock and is not started
 * twice.
 */
import type { Cluster } from "../cluster/cluster.js"
import { ConfigError } from "../errors.js"
import { Call, type HandlerContext, type RunOfCalls } from "../handlers/call.js"
import { type Duration, durationMs } from "../options/duration.js"
import type { LockedRecord } from "./delivery.js"
import type { Ack, Lock } from "./lock.js"
import type { JobContext } from "./options.js"

/** Results that no broker has confirmed. The oldest one is forgotten first. */
const resultsMax = 20_000
const reportBytesMax = 64 << 20

interface Result extends Pick<Lock, "report"> {
  readonly ack: Ack
}

export class Job extends Call {
  /** The newest one. */
  delivery: LockedRecord
  /** The delivery whose signal the handler has. */
  watched: LockedRecord | undefined
  /** The delay that the handler has given to `later`. */
  laterMs: number | undefined
  /** Set when its handler has returned, if the worker reports the result. */
  returned: { readonly result: unknown } | undefined
  /** The run has ended before the job. */
  isAbandoned = false
  /** This worker cannot decode it, and has left it to the others. */
  isDeclined = false
  readonly key: string

  constructor(
    run: RunOfCalls,
    readonly first: LockedRecord,
    readonly startedMs: number,
    private readonly cluster: Cluster,
  ) {
    super(run, first.record, first.deliveryCount)
    this.delivery = first
    this.key = first.key
  }

  /** A job from a redrive is in a retry topic, and stands for a record of the topic that it names. */
  protected override get readTopicId(): string | undefined {
    const { topic, topicId } = this.first.lock.partition
    return topic === this.record.topic ? topicId : this.cluster.topic(this.record.topic)?.topicId
  }

  get isWanted(): boolean {
    return !this.isAbandoned
  }

  override get mayWait(): boolean {
    return this.delivery.lock.lost === undefined
  }

  async isConfirmed(): Promise<boolean> {
    await this.delivery.renew()
    return true
  }

  protected newAborter(): LockedRecord {
    return (this.watched = this.delivery)
  }

  override newContext(): JobContext {
    const context = super.newContext() as HandlerContext & { later: JobContext["later"] }
    context.later = (delay) => this.#later(delay)
    return context
  }

  #later(delay: Duration): never {
    if (!this.delivery.lock.partition.isQueue)
      throw new ConfigError("later: it needs a queue of Ottla's brokers. Send the job again with a delay instead")
    this.laterMs = durationMs(delay)
    this.isPutOff = true
    // The span of the job has no error.
    this.operation?.end()
    throw new Error("the job has called later(), and returns after its delay")
  }
}

export class RunningJobs {
  /** The jobs whose handlers run or whose dead letters are being sent. */
  readonly all = new Set<Job>()
  readonly #byKey = new Map<string, Job>()
  readonly #results = new Map<string, Result>()
  #reportBytes = 0

  get oldest(): Job | undefined {
    return this.all.values().next().value
  }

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
      const { key } = delivery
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
  finish({ key, delivery: { lock } }: Pick<Job, "key" | "delivery">, result: Result): void {
    if (lock.isSettled) return
    this.#forget(key)
    this.#results.set(key, result)
    this.#reportBytes += result.report?.length ?? 0
    while (this.#results.size > resultsMax || this.#reportBytes > reportBytesMax)
      this.#forget(this.#results.keys().next().value!)
    const confirmed = (error: unknown): void => {
      if (error === undefined) this.#forget(key)
    }
    lock.report = result.report
    lock.acknowledge(result.ack, [confirmed])
  }

  #forget(key: string): void {
    this.#reportBytes -= this.#results.get(key)?.report?.length ?? 0
    this.#results.delete(key)
  }
}
