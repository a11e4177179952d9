/** What a broker knows about the remote segments of one of its replicas. */
import type { Offset, Uuid } from "../../../core/base/ids.js"
import type { Log } from "../../storage/log/log.js"
import { type RemoteSegment, segmentStates } from "../../storage/tiered/remote-segment.js"
import type { Partition } from "../partition.js"
import { Lineage, type Piece } from "./lineage.js"

/** The part of a response of SyncRemoteSegments for one partition. */
export interface SegmentList {
  readonly version: number
  readonly isWholeList: boolean
  readonly deletedBelow: Offset
  readonly segments: readonly RemoteSegment[]
}

export type Activity = "metadata" | "copy" | "read" | "verify"

/** One for each position at which consumers read. */
const unmarkedRangesMax = 16

export class TieredReplica {
  /** -1: the list is not known yet. */
  version = -1
  /** The leader epoch in which this replica has read the list as the leader. */
  ledEpoch = -1
  deletedBelow: Offset = 0
  /** Monotonic time of the last search for objects that the list lacks. */
  searchedMs = Number.NEGATIVE_INFINITY
  /**
   * Copied segments whose objects were missing or damaged when they were last used.
   *
   * They are copied again, and never deleted for that reason: the store may be wrong, and other replicas may have
   * removed their copies.
   */
  readonly doubted = new Set<Uuid>()
  /** Objects that were found in the store, by key. They are forgotten when the list lacks none. */
  readonly described = new Map<string, RemoteSegment>()
  /** `gap`: records are neither local nor in the store. */
  readonly problems = new Map<Activity | "gap", string>()
  /** Those that are copying or copied. */
  readonly #segments = new Map<Uuid, RemoteSegment>()
  #lineage: Lineage | undefined
  /** Ranges of the log without markers of aborted transactions. The last used one is first. */
  #unmarked: { readonly log: Log; readonly truncations: number; readonly from: Offset; readonly to: Offset }[] = []

  constructor(readonly partition: Partition) {}

  get log(): Log {
    return this.partition.log
  }

  /** Whether it leads, and knows all changes that earlier leaders have made. */
  get isInformedLeader(): boolean {
    return this.partition.isLeader && this.ledEpoch === this.partition.leaderEpoch
  }

  get lineage(): Lineage {
    return (this.#lineage ??= new Lineage(this.inState(segmentStates.copied)))
  }

  inState(state: number): RemoteSegment[] {
    return [...this.#segments.values()].filter((segment) => segment.state === state)
  }

  segment(segmentId: Uuid): RemoteSegment | undefined {
    return this.#segments.get(segmentId)
  }

  readonly isTrusted = ({ segmentId }: RemoteSegment): boolean => !this.doubted.has(segmentId)

  /** The segments with the record at `offset`. The best one to read is first. */
  piecesAt(offset: Offset): Piece[] {
    const pieces = this.lineage.piecesAt(this.log, offset)
    return pieces.sort((a, b) => Number(this.isTrusted(b.segment)) - Number(this.isTrusted(a.segment)))
  }

  /** Skips the remote segments from `from` on that have no markers of aborted transactions. */
  unmarkedEnd(from: Offset): Offset {
    const { log } = this
    const { truncations } = log.local
    let others = this.#unmarked.filter((each) => each.log === log && each.truncations === truncations)
    const range = { log, truncations, from, to: from }
    while (range.to < log.localStartOffset) {
      const known = others.find((each) => each.from <= range.to && range.to < each.to)
      if (known !== undefined) {
        others = others.filter((each) => each !== known)
        range.from = Math.min(range.from, known.from)
        range.to = known.to
        continue
      }
      const [piece] = this.piecesAt(range.to)
      if (piece?.segment.hasAborted !== false) break
      range.to = piece.to
    }
    if (range.to > from) this.#unmarked = [range, ...others].slice(0, unmarkedRangesMax)
    return range.to
  }

  /** The number of doubted segments with records that no trusted one has. */
  get unreadableSegments(): number {
    const { log, lineage, isTrusted } = this
    return [...this.doubted].filter((segmentId) => {
      const segment = this.segment(segmentId)
      if (segment === undefined || segment.endOffset <= log.logStartOffset) return false
      for (const { to } of lineage.chain(log, Math.max(segment.startOffset, log.logStartOffset), isTrusted))
        if (to >= segment.endOffset) return false
      return true
    }).length
  }

  /** No record at the remote `offset` has a later timestamp. -1: unknown. */
  maxTimestampAt(offset: Offset): number {
    return this.piecesAt(offset)[0]?.segment.maxTimestamp ?? -1
  }

  /** The first local offset that must still be copied. */
  get copiedEnd(): Offset {
    return this.lineage.end(this.log, this.log.localStartOffset, this.isTrusted)
  }

  /** Ignores the list of a former coordinator if a newer one is known. */
  takeIn({ version, isWholeList, deletedBelow, segments }: SegmentList): void {
    if (version < this.version) return
    if (isWholeList) this.#segments.clear()
    if (isWholeList || segments.length > 0) this.#lineage = undefined
    for (const segment of segments)
      if (segment.state <= segmentStates.copied) this.#segments.set(segment.segmentId, segment)
      else this.#segments.delete(segment.segmentId)
    for (const segmentId of this.doubted) if (!this.#segments.has(segmentId)) this.doubted.delete(segmentId)
    this.version = version
    this.deletedBelow = deletedBelow
  }
}
