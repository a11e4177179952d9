/** Keeps the indexes of the results topics that this broker leads and is asked for. */
import type { LeaderEpoch } from "../../core/base/ids.js"
import { resultsOfSetting } from "../../core/config/results-topics.js"
import type { Timer } from "../../core/env/env.js"
import { locateLeader } from "../requests/leader-lookup.js"
import type { Services } from "../requests/services.js"
import { ChunkReader } from "../share/chunk-reader.js"
import type { Refusal } from "../share/delivery-window.js"
import type { FoundOutcome, WantedOutcome } from "../share/outcome-contract.js"
import { OutcomeIndex } from "./outcome-index.js"

/** An index stays for at least this time after a question. */
const unusedMs = 3_600_000

export class OutcomeIndexes {
  readonly #indexes = new Map<string, OutcomeIndex>()
  /** Since the last search for unused ones. */
  readonly #used = new Set<string>()
  #timer: Timer | undefined
  #isStopped = false

  constructor(
    private readonly services: () => Services,
    private readonly onBroken: (error: unknown) => void,
  ) {}

  /** A leader with another epoch may lack outcomes that the asking broker has stored. */
  async find(
    topic: string,
    leaderEpoch: LeaderEpoch,
    wanted: readonly WantedOutcome[],
  ): Promise<FoundOutcome[] | Refusal> {
    const services = this.services()
    const located = locateLeader(services, topic, 0, leaderEpoch)
    if ("error" in located) return { errorCode: located.error, errorMessage: null }
    let index = this.#indexes.get(topic)
    if (index?.partition !== located.partition || index.leaderEpoch !== leaderEpoch) {
      index?.stop()
      index = new OutcomeIndex(services.env, located.partition, {
        groupId: services.configs.topicValue(topic, resultsOfSetting) ?? topic,
        chunks: new ChunkReader(this.services),
        budget: services.shares.budget,
        onBroken: this.onBroken,
      })
      this.#indexes.set(topic, index)
      this.#dropUnless(({ partition, leaderEpoch }) => partition.isLeader && partition.leaderEpoch === leaderEpoch)
    }
    this.#used.add(topic)
    this.#watch()
    return index.find(wanted)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#dropUnless(() => false)
  }

  #dropUnless(isKept: (index: OutcomeIndex) => boolean): void {
    for (const [topic, index] of this.#indexes) {
      if (isKept(index)) continue
      index.stop()
      this.#indexes.delete(topic)
    }
  }

  #watch(): void {
    if (this.#isStopped || this.#indexes.size === 0) return
    this.#timer ??= this.services().env.timers.after(unusedMs, () => {
      this.#timer = undefined
      this.#dropUnless(({ partition }) => this.#used.has(partition.topic))
      this.#used.clear()
      this.#watch()
    })
  }
}
