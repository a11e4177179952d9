/** Finds the missing topics that producers and readers wait for, and warns once of each. */
import type { Clock, Logger } from "../../core/env/env.js"

/** A topic that the broker creates on its first use is missing for less than this. */
const creationMs = 2_000

export class AwaitedTopics {
  #topics = new Map<string, { readonly sinceMs: number; isMissing: boolean }>()

  constructor(
    private readonly clock: Clock,
    private readonly log: Logger | undefined,
  ) {}

  /** `unknown`: the needed topics that the last metadata response did not know. */
  update(unknown: readonly string[], wasDeleted: (topic: string) => boolean): void {
    const nowMs = this.clock.monotonicMs()
    this.#topics = new Map(
      unknown.map((name) => [name, this.#topics.get(name) ?? { sinceMs: nowMs, isMissing: false }]),
    )
    for (const [topic, state] of this.#topics) {
      if (state.isMissing || nowMs - state.sinceMs < creationMs) continue
      state.isMissing = true
      const [what, advice] = wasDeleted(topic)
        ? ["was deleted", "Create it again"]
        : ["does not exist", "Check its name, or create it"]
      const line = `the topic ${topic} ${what}, and the client waits for it. ${advice}: ottla topic create ${topic}`
      this.log?.log("warn", line, { topic })
    }
  }

  /** Why a reader of these topics waits. Undefined: none of them is missing. */
  problemOf(topics: readonly string[]): string | undefined {
    const missing = topics.filter((topic) => this.#topics.get(topic)?.isMissing)
    if (missing.length === 0) return undefined
    return missing.length === 1
      ? `the topic ${missing[0]} does not exist`
      : `the topics ${missing.join(", ")} do not exist`
  }
}
