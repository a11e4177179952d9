/** Remembers the offsets that earlier calls have seen, to find trends and members that do not commit. */
import { nameOf } from "../../cluster/routing.js"
import type { GroupPartition } from "./types.js"
import type { Trend } from "./facts.js"

/** Of all groups. The groups that were not seen for the longest time are forgotten. */
const partitionsMax = 200_000
const trendMs = 60_000
/** An older observation says little about the present speed. */
const gapMsMax = 300_000
const sampleMsMin = 2000

interface Seen extends Pick<GroupPartition, "committed" | "end" | "memberId"> {
  /** Since when this member has this committed offset and a lag. */
  readonly sinceMs: number | undefined
  /** The same with any members. */
  readonly unmovedSinceMs: number | undefined
}

/** The counts are sums since the first observation. */
interface Sample {
  readonly atMs: number
  readonly produced: number
  readonly committed: number
  readonly advances: number
}

interface History {
  readonly partitions: ReadonlyMap<string, Seen>
  readonly last: Sample
  readonly samples: readonly Sample[]
}

export interface Observed {
  readonly trend: Trend | undefined
  /** For each partition. */
  readonly stalledMs: readonly number[]
  readonly unmovedMs: readonly number[]
}

export class Observations {
  readonly #groups = new Map<string, History>()
  #size = 0

  /** `atMs` is monotonic time. */
  observe(key: string, partitions: readonly GroupPartition[], atMs: number): Observed {
    const before = this.#forget(key)
    const isReadByMembers = partitions.some(({ memberId }) => memberId !== null)
    let { produced = 0, committed: advanced = 0 } = before?.last ?? {}
    let samples = before !== undefined && atMs - before.last.atMs <= gapMsMax ? before.samples : []
    const seen = new Map<string, Seen>()
    const unmovedMs: number[] = []
    const stalledMs = partitions.map((each) => {
      const { committed, end, memberId, next } = each
      const old = before?.partitions.get(nameOf(each))
      const isSame = old?.committed === committed && old.memberId === memberId
      const sinceMs = next !== null && memberId !== null ? ((isSame ? old.sinceMs : undefined) ?? atMs) : undefined
      const unmovedSinceMs =
        next === null ? undefined : ((old?.committed === committed ? old.unmovedSinceMs : undefined) ?? atMs)
      unmovedMs.push(atMs - (unmovedSinceMs ?? atMs))
      seen.set(nameOf(each), { committed, end, memberId, sinceMs, unmovedSinceMs })
      const isRead = memberId !== null || !isReadByMembers
      if (isRead && committed !== null && end !== null && old && old.committed !== null && old.end !== null) {
        // The offsets were moved, or the members have left.
        if (committed < old.committed || end < old.end || (old.memberId === null) !== (memberId === null)) samples = []
        produced += end - old.end
        advanced += committed - old.committed
      }
      return atMs - (sinceMs ?? atMs)
    })
    const advances = (before?.last.advances ?? 0) + (advanced > (before?.last.committed ?? 0) ? 1 : 0)
    const last = { atMs, produced, committed: advanced, advances }
    const kept = samples.slice(
      Math.max(
        0,
        samples.findLastIndex((each) => atMs - each.atMs >= trendMs),
      ),
    )
    const first = kept[0]
    if (first === undefined || atMs - kept.at(-1)!.atMs >= sampleMsMin) kept.push(last)
    this.#groups.set(key, { partitions: seen, last, samples: kept })
    this.#size += seen.size + 1
    while (this.#size > partitionsMax) this.#forget(this.#groups.keys().next().value!)
    const trend = first && {
      overMs: atMs - first.atMs,
      produced: produced - first.produced,
      committed: advanced - first.committed,
      advances: advances - first.advances,
    }
    return { trend, stalledMs, unmovedMs }
  }

  /** After a user has changed the offsets, which is no progress of the group. */
  clear(): void {
    this.#groups.clear()
    this.#size = 0
  }

  #forget(key: string): History | undefined {
    const history = this.#groups.get(key)
    if (this.#groups.delete(key)) this.#size -= history!.partitions.size + 1
    return history
  }
}
