/** Looks for the topics of a member until all of them exist, and reports those that stay missing or are refused. */
import type { Env, Timer } from "../../../core/env/env.js"
import type { Cluster } from "../../cluster/cluster.js"
import type { ClientError } from "../../errors.js"
import { MissingTopics } from "../missing-topics.js"

export class TopicWatch {
  hasMissing = false
  readonly #missing: MissingTopics
  #timer: Timer | undefined
  #isEnded = false

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly options: { readonly topics: readonly string[]; readonly maxBlockMs: number },
    /** Called after each look, with the error for the program if there is one. */
    private readonly looked: (failure: ClientError | undefined) => void,
  ) {
    this.#missing = new MissingTopics(env, cluster, options)
  }

  /** A topic that has become forbidden is not assigned any more, so no fetch would report the refusal. */
  joined(): void {
    if (!this.hasMissing && this.#missing.hasForbidden) this.look()
  }

  look(): void {
    if (this.#isEnded) return
    const missing = this.options.topics.filter((topic) => (this.cluster.topic(topic)?.partitions.length ?? 0) === 0)
    this.hasMissing = missing.length > 0
    const failure = this.#missing.verdict(missing)
    this.looked(failure)
    if (missing.length === 0) return
    // Missing topics are part of the regular metadata requests.
    if (failure === undefined || this.#missing.isRefused(missing)) this.cluster.onRefreshed(() => this.look())
    else this.#timer = this.env.timers.after(this.options.maxBlockMs, () => this.look())
  }

  end(): void {
    this.#isEnded = true
    this.#timer?.cancel()
  }
}
