/**
 * Decides which chunks of the previous backup of a log are kept. The other records are copied from the leader again.
 *
 * Each backup adds a chunk to each active log. Small chunks are therefore replaced by larger ones, so that the number
 * of chunks grows with the bytes of a log and not with its age.
 */
import type { Offset } from "../../core/base/ids.js"
import { commonEnd } from "../replication/tiered/lineage.js"
import type { Chunk, Cut, SavedLog } from "./manifest.js"

/** A chunk of this size has a pack of its own, and is not merged. */
export const largeChunkBytes = 4 << 20
/** A chunk is merged with the later ones when the result is this many times larger. */
const mergeFactor = 8
/** A last chunk below this size is always merged with the new records. */
const tinyChunkBytes = 2048

export interface Range {
  readonly startOffset: Offset
  /** Exclusive. */
  readonly endOffset: Offset
}

export function planLog(
  previous: SavedLog | undefined,
  cut: Cut,
  timeMs: number,
  isUsable: (pack: string) => boolean,
): SavedLog {
  // The store must not keep more than the disk. The cleaner has written the whole log again too.
  if (previous === undefined || cut.cleanedBelow > Math.max(0, previous.cleanedBelow))
    return { ...cut, timeMs, chunks: [] }
  const history = { epochs: { entries: cut.epochs }, logEndOffset: cut.endOffset }
  const sameBelow = commonEnd(previous, history, cut.fromOffset)
  // Records that the log has lost may have removed earlier ones from the saved chunks.
  if (previous.cleanedBelow >= 0 && sameBelow < previous.endOffset) return { ...cut, timeMs, chunks: [] }
  const valid = previous.chunks.filter(
    ({ endOffset, pack, bytes }) =>
      endOffset > cut.fromOffset && endOffset <= sameBelow && (bytes === 0 || isUsable(pack)),
  )
  const chunks = cut.endOffset > previous.endOffset ? valid.slice(0, firstMerged(valid, cut)) : valid
  return { ...cut, timeMs, chunks }
}

function firstMerged(chunks: readonly Chunk[], { cleanedBelow }: Cut): number {
  let first = chunks.length
  let mergedBytes = 0
  for (let at = chunks.length - 1; at >= 0 && chunks[at]!.bytes < largeChunkBytes; at--) {
    const { bytes, startOffset } = chunks[at]!
    if (at > 0 && startOffset < cleanedBelow) break
    mergedBytes += bytes
    if (mergedBytes < tinyChunkBytes || mergedBytes >= mergeFactor * bytes) first = at
  }
  return first
}

/** The first records that no chunk has. Undefined: the log is saved. */
export function firstMissing({ fromOffset, endOffset, chunks }: SavedLog): Range | undefined {
  let startOffset = fromOffset
  for (const chunk of chunks) {
    if (chunk.startOffset > startOffset) return { startOffset, endOffset: chunk.startOffset }
    startOffset = chunk.endOffset
  }
  return startOffset < endOffset ? { startOffset, endOffset } : undefined
}
