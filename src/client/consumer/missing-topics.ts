/**
 * Decides when a missing topic is an error, and logs one that was created for a reader, because its name may be wrong.
 *
 * An invalid or forbidden topic is an error immediately. An unknown topic is an error after `maxBlockMs`.
 */
import type { Env } from "../../core/env/env.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import type { Cluster } from "../cluster/cluster.js"
import { type ClientError, ConfigError, TimeoutError } from "../errors.js"
import { topicRefusal } from "../cluster/topic-refusal.js"

export class MissingTopics {
  #sinceMs: number | undefined
  readonly #firstViews: number

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly options: { readonly topics: readonly string[]; readonly maxBlockMs: number },
  ) {
    this.#firstViews = cluster.views
  }

  /** The last metadata has refused a topic for lack of a permission. */
  get hasForbidden(): boolean {
    return this.options.topics.some((name) => this.cluster.topic(name)?.errorCode === Errors.TOPIC_AUTHORIZATION_FAILED)
  }

  /** Whether the verdict is about the login or a permission. The consumer then asks again, because both can change. */
  isRefused(missing: readonly string[]): boolean {
    return missing.some((topic) => this.cluster.refusalOf(topic) !== undefined)
  }

  /** Returns the error, or undefined if there is none yet. */
  verdict(missing: readonly string[]): ClientError | undefined {
    const { topics, maxBlockMs } = this.options
    for (const topic of topics)
      if (!missing.includes(topic) && this.cluster.takeCreation(topic, this.#firstViews))
        this.env.log.log(
          "info",
          `the topic ${topic} did not exist and was created. If you expect records, check its name`,
        )
    for (const topic of missing) {
      const refusal = this.cluster.refusalOf(topic)
      if (refusal !== undefined) return refusal
      const info = errorByCode(this.cluster.topic(topic)?.errorCode ?? Errors.NONE)
      if (info?.code === Errors.TOPIC_AUTHORIZATION_FAILED) continue
      if (info !== undefined && info.code !== Errors.NONE && !info.retriable)
        return new ConfigError(topicRefusal(topic, info.code))
    }
    const nowMs = this.env.clock.monotonicMs()
    if (missing.length === 0) this.#sinceMs = undefined
    else this.#sinceMs ??= nowMs
    if (this.#sinceMs === undefined || nowMs - this.#sinceMs < maxBlockMs) return undefined
    const why = this.cluster.failure instanceof Error ? this.cluster.failure.message : "it does not exist"
    return new TimeoutError(`topic ${missing.join(", ")}: not found within maxBlock = ${maxBlockMs} ms: ${why}`)
  }
}
