/**
 * Leaves the jobs that this worker cannot decode to the other workers, which may have newer code.
 *
 * The broker of a queue decides how long such a job waits, and when its time is over. Apache Kafka counts each
 * delivery, so there the job becomes a dead letter at once.
 */
import { undecodableMinutes } from "../../core/config/queue-rules.js"
import type { Clock } from "../../core/env/env.js"
import type { FailedRecords } from "../consumer/group/failed-records.js"
import { CodecError } from "../errors.js"
import { Ack } from "./lock.js"
import type { Job } from "./running-jobs.js"

export const declinedLine = `this worker cannot decode a job, and leaves it to other workers. It becomes a dead letter if none has decoded it after ${undecodableMinutes} minutes`
/** Such a job comes again and again. */
const warningGapMs = 60_000

export const isUndecodable = ({ first }: Job, error: unknown): boolean =>
  (error instanceof CodecError && error.record === first.record) || first.error?.code === "UNSUPPORTED_COMPRESSION_TYPE"

export class UndecodableJobs {
  #quietUntilMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly clock: Clock,
    private readonly failures: FailedRecords,
  ) {}

  /** False: the worker still has the job, and must set it aside. */
  async decline(job: Job, error: unknown): Promise<boolean> {
    const { lock } = job.delivery
    if (!lock.partition.isQueue) return false
    await new Promise((resolve) => lock.acknowledge(Ack.decline, [resolve]))
    // The next delivery can arrive before the response.
    if (job.delivery.lock !== lock) return job.delivery.lock.isSettled || this.decline(job, error)
    if (!lock.isSettled && lock.lost === undefined) return false
    if (this.clock.monotonicMs() < this.#quietUntilMs) return true
    this.#quietUntilMs = this.clock.monotonicMs() + warningGapMs
    this.failures.warn(declinedLine, job.record, error, {})
    return true
  }
}
