/** Applies the producer's limit for delays to records that are sent without a producer. */
import type { Cluster } from "../../../client/cluster/cluster.js"
import { type ConfigError, TimeoutError } from "../../../client/errors.js"
import { DelayLimits } from "../../../client/producer/delay-limits.js"
import { withJobHeaders } from "../../../client/producer/job-fields.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import { deferred, within } from "../../../core/env/waiting.js"
import { stepMsMax } from "./retries.js"

export class DelayCheck {
  readonly #limits: DelayLimits
  #answer = deferred()

  constructor(private readonly cluster: Cluster) {
    this.#limits = new DelayLimits(cluster, () => {
      this.#answer.resolve()
      this.#answer = deferred()
    })
  }

  /** For a delayed record. Errors: TimeoutError. */
  async refusalOf(record: ProducerRecord): Promise<ConfigError | undefined> {
    const { clock, timers } = this.cluster.env
    const nowMs = Math.ceil(clock.wallMs())
    const delayMs = Number(withJobHeaders(record, nowMs).notBefore) - nowMs
    if (delayMs <= 0) return undefined
    for (const endMs = clock.monotonicMs() + stepMsMax; clock.monotonicMs() < endMs;) {
      const refusal = this.#limits.check(record.topic, delayMs)
      if (refusal !== "unknown") return refusal
      await within(timers, Math.max(0, endMs - clock.monotonicMs()), this.#answer.promise)
    }
    throw new TimeoutError(`retention.ms of ${record.topic} cannot be read`)
  }
}
