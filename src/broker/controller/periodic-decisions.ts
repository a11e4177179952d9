/**
 * Starts decisions at regular intervals while this node is the active controller: elections of preferred leaders,
 * unclean ones where the settings allow them, and the removal of expired delegation tokens. Source: Kafka's
 * QuorumController; KIP-183.
 */
import type { ControllerView } from "./rules/controller-view.js"
import { balanceLeaders, type ElectionPass, electUncleanLeaders } from "./rules/elections.js"
import type { Env, Timer } from "../../core/env/env.js"
import { type Decisions, isRefused } from "./decisions.js"
import { removeExpiredTokens } from "./rules/delegation-tokens.js"

export interface PeriodicTiming {
  /** `leader.imbalance.check.interval.seconds`. Undefined: disabled (`auto.leader.rebalance.enable`). */
  readonly balanceIntervalMs: number | undefined
  /** `unclean.leader.election.interval.ms` */
  readonly uncleanIntervalMs: number
  /** `delegation.token.expiry.check.interval.ms`. Undefined: tokens are disabled. */
  readonly tokenIntervalMs?: number | undefined
}

export class PeriodicDecisions {
  readonly #timers = new Map<string, Timer>()
  /** The leadership to which the timers belong. A pass ends when it changes. */
  #leadership = 0

  constructor(
    private readonly env: Env,
    private readonly decisions: Decisions,
    private readonly timing: PeriodicTiming,
  ) {}

  onLeadership(): void {
    this.onResigned()
    const { balanceIntervalMs, uncleanIntervalMs, tokenIntervalMs } = this.timing
    if (balanceIntervalMs !== undefined) this.#schedule("elections: balance", balanceIntervalMs, balanceLeaders)
    this.#schedule("elections: unclean", uncleanIntervalMs, electUncleanLeaders)
    if (tokenIntervalMs !== undefined)
      this.#schedule("removal of tokens", tokenIntervalMs, ({ image }) =>
        removeExpiredTokens(image, this.env.clock.wallMs()),
      )
  }

  onResigned(): void {
    this.#leadership++
    for (const timer of this.#timers.values()) timer.cancel()
    this.#timers.clear()
  }

  #schedule(name: string, intervalMs: number, pass: (view: ControllerView) => ElectionPass): void {
    const leadership = this.#leadership
    const run = async (): Promise<void> => {
      // One pass at a time, each based on the previous one, with other decisions in between.
      for (let isMore = true; isMore && leadership === this.#leadership;) {
        const done = await this.decisions.submit((image) => {
          const { records, isMore } = pass(this.decisions.view(image))
          if (records.length > 0) this.env.log.log("info", `scheduled ${name}`, { changes: records.length })
          return { records, response: { isMore } }
        })
        isMore = !isRefused(done) && done.isMore
      }
      if (leadership === this.#leadership) arm()
    }
    const arm = () =>
      this.#timers.set(
        name,
        this.env.timers.after(intervalMs, () => void run()),
      )
    arm()
  }
}
