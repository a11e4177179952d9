/**
 * Bounds the groups without members of a shard: beyond the bound, the longest unused ones expire early.
 *
 * Each check for expired offsets counts the groups, and the next check uses the result.
 */
import type { ShardContext } from "./contract.js"

/** In the whole cluster. Programs with a new group for each run would otherwise fill the heap within the retention. */
export const emptyGroupsMax = 50_000
/** Kafka's default retention. No group expires earlier because of the bound. */
export const crowdedRetentionMs = 7 * 86_400_000

const crowdedLine =
  "the offsets of the longest unused groups have expired early, because too many groups have no members. " +
  "Delete those that you do not need, or set offsets.retention.minutes"

export class EmptyGroups {
  /** How many groups have lost their offsets to the bound in this check. */
  expired = 0
  #usedMs: number[] = []
  #crowdedBeforeMs = Number.NEGATIVE_INFINITY

  constructor(private readonly context: Pick<ShardContext, "settings" | "log">) {}

  /** Counts a group that had its last member or commit at this time. Returns whether it is beyond the bound. */
  count(usedMs: number): boolean {
    this.#usedMs.push(usedMs)
    return usedMs < this.#crowdedBeforeMs
  }

  /** All groups are counted. */
  endCheck(): void {
    const { emptyGroupsMax: max } = this.context.settings
    const all = this.#usedMs
    this.#crowdedBeforeMs = all.length > max ? Float64Array.from(all).sort().at(-max)! : Number.NEGATIVE_INFINITY
    if (this.expired > 0) this.context.log.log("warn", crowdedLine, { groups: this.expired })
    this.#usedMs = []
    this.expired = 0
  }
}
