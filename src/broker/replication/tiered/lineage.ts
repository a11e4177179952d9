/**
 * Decides which remote segments have the records of a log.
 *
 * Two logs have the same record at an offset if it has the same leader epoch in both. After an unclean election a
 * segment can so belong to a log only up to some offset, and segments can overlap.
 */
import { invariant } from "../../../core/base/assert.js"
import type { Offset } from "../../../core/base/ids.js"
import type { EpochEntry } from "../../storage/log/leader-epoch-cache.js"
import type { RemoteSegment } from "../../storage/tiered/remote-segment.js"

export interface LogHistory {
  readonly epochs: { readonly entries: readonly EpochEntry[] }
  readonly logEndOffset: Offset
}

/** Records of the log in one segment. `to` is exclusive. */
export interface Piece {
  readonly segment: RemoteSegment
  readonly from: Offset
  readonly to: Offset
}

/** The number of items for which `isBefore` holds. It holds for a prefix. */
function countBefore<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let [low, high] = [0, items.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (isBefore(items[middle]!)) low = middle + 1
    else high = middle
  }
  return low
}

/** The first offset from `from` on at which the segment ends, or has another record than the log. */
export function commonEnd(segment: Pick<RemoteSegment, "endOffset" | "epochs">, log: LogHistory, from: Offset): Offset {
  const end = Math.min(segment.endOffset, log.logEndOffset)
  const { entries } = log.epochs
  for (let offset = from; offset < end;) {
    const own = countBefore(entries, ({ startOffset }) => startOffset <= offset)
    const theirs = countBefore(segment.epochs, ({ startOffset }) => startOffset <= offset)
    // The log has no epoch for records of old formats, and for those that a crash has put above its start again.
    if (own > 0 && entries[own - 1]!.epoch !== segment.epochs[theirs - 1]?.epoch) return offset
    offset = Math.min(entries[own]?.startOffset ?? end, segment.epochs[theirs]?.startOffset ?? end)
  }
  return Math.max(from, end)
}

/** An immutable set of copied segments. */
export class Lineage {
  /** By start offset. */
  readonly segments: readonly RemoteSegment[]
  /** The highest end offset up to each segment. */
  readonly #reach: Offset[] = []

  constructor(segments: Iterable<RemoteSegment>) {
    this.segments = [...segments].sort((a, b) => a.startOffset - b.startOffset)
    for (const { endOffset } of this.segments) this.#reach.push(Math.max(endOffset, this.#reach.at(-1) ?? 0))
  }

  /** The segments with the log's record at `offset`. The one with the most following records is first. */
  piecesAt(log: LogHistory, offset: Offset): Piece[] {
    const pieces: Piece[] = []
    let slot = countBefore(this.segments, ({ startOffset }) => startOffset <= offset) - 1
    for (; slot >= 0 && this.#reach[slot]! > offset; slot--) {
      const segment = this.segments[slot]!
      const to = commonEnd(segment, log, offset)
      if (to > offset) pieces.push({ segment, from: offset, to })
    }
    return pieces.sort((a, b) => b.to - a.to)
  }

  /** The log's records from `offset` on, each in one piece, up to the first that no accepted segment has. */
  *chain(log: LogHistory, offset: Offset, accepts = (_: RemoteSegment) => true): Generator<Piece> {
    for (let from = offset; ;) {
      const piece = this.piecesAt(log, from).find(({ segment }) => accepts(segment))
      if (piece === undefined) return
      invariant(
        piece.segment.startOffset <= from && piece.to <= piece.segment.endOffset,
        "a piece must be in its segment",
      )
      yield piece
      from = piece.to
    }
  }

  /** The first offset after `offset` at which a segment of the log begins. */
  nextStart(log: LogHistory, offset: Offset): Offset | undefined {
    const { segments } = this
    for (let slot = countBefore(segments, ({ startOffset }) => startOffset <= offset); slot < segments.length; slot++) {
      const { startOffset } = segments[slot]!
      if (commonEnd(segments[slot]!, log, startOffset) > startOffset) return startOffset
    }
    return undefined
  }

  /** Like `chain`, but it continues after records that no segment has. */
  *chainAcrossGaps(log: LogHistory, offset: Offset): Generator<Piece> {
    for (let from: Offset | undefined = offset; from !== undefined; from = this.nextStart(log, from))
      for (const piece of this.chain(log, from)) {
        yield piece
        from = piece.to
      }
  }

  /** Where `chain` ends. */
  end(log: LogHistory, offset: Offset, accepts?: (segment: RemoteSegment) => boolean): Offset {
    let end = offset
    for (const { to } of this.chain(log, offset, accepts)) end = to
    return end
  }
}
