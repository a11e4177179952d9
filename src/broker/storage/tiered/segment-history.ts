/**
 * Finds the log that the objects of a partition form, without any metadata.
 *
 * After an unclean election or a restore, objects can have different records at one offset. As among replicas, the log
 * with the latest epoch counts. It is followed back from its last segment, through the objects of the latest leaders.
 */
import type { LeaderEpoch, Offset } from "../../../core/base/ids.js"
import type { EpochEntry } from "../log/leader-epoch-cache.js"
import type { RemoteSegment } from "./remote-segment.js"

type Range = Pick<RemoteSegment, "startOffset" | "endOffset">

export interface LogEnd {
  /** Of the last record. -1: unknown. */
  readonly lastEpoch: LeaderEpoch
  readonly endOffset: Offset
}

export interface SegmentHistory {
  readonly startOffset: Offset
  readonly last: RemoteSegment
  readonly epochs: readonly EpochEntry[]
  /** Offsets that no object has. */
  readonly gaps: readonly Range[]
}

export const epochBefore = (epochs: readonly EpochEntry[], offset: Offset): LeaderEpoch =>
  epochs.findLast(({ startOffset }) => startOffset < offset)?.epoch ?? -1

export const endOf = ({ epochs, endOffset }: Pick<RemoteSegment, "epochs" | "endOffset">): LogEnd => ({
  lastEpoch: epochBefore(epochs, endOffset),
  endOffset,
})

/** Above 0: `a` has more records (KIP-966). A log whose records have all expired has no epoch. */
export const compareEnds = (a: LogEnd, b: LogEnd): number =>
  (a.lastEpoch < 0 || b.lastEpoch < 0 ? 0 : a.lastEpoch - b.lastEpoch) || a.endOffset - b.endOffset

/** Keeps the first entry of each epoch. */
export const joinedEpochs = (entries: readonly EpochEntry[]): EpochEntry[] =>
  entries.filter(({ epoch }, at) => epoch !== entries[at - 1]?.epoch)

export const lastSegment = (segments: readonly RemoteSegment[]): RemoteSegment | undefined =>
  [...segments].sort((a, b) => compareEnds(endOf(a), endOf(b))).at(-1)

export function historyUpTo(last: RemoteSegment, segments: readonly RemoteSegment[]): SegmentHistory {
  const earlier = [...segments].sort((a, b) => a.endOffset - b.endOffset)
  const reversed = [...last.epochs].reverse()
  const gaps: Range[] = []
  let start = last.startOffset
  /** Those that end at `start` or later. */
  let reaching: RemoteSegment[] = []
  const fits = ({ startOffset, endOffset, epochs }: RemoteSegment): boolean =>
    startOffset < start && epochBefore(epochs, Math.min(start, endOffset)) <= (reversed.at(-1)?.epoch ?? -1)
  for (;;) {
    while (earlier.length > 0 && earlier.at(-1)!.endOffset >= start) reaching.push(earlier.pop()!)
    reaching = reaching.filter(({ startOffset }) => startOffset < start)
    const previous = reaching.filter(fits).sort((a, b) => b.leaderEpoch - a.leaderEpoch)[0] ?? earlier.findLast(fits)
    if (previous === undefined)
      return { startOffset: start, last, epochs: joinedEpochs(reversed.reverse()), gaps: gaps.reverse() }
    if (previous.endOffset < start) gaps.push({ startOffset: previous.endOffset, endOffset: start })
    reversed.push(...previous.epochs.filter(({ startOffset }) => startOffset < start).reverse())
    start = previous.startOffset
  }
}
