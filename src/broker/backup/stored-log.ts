/**
 * Finds what the object store has of a partition: its log in a backup, or its remote segments if they have more.
 *
 * It reads only the trailers of segments. Errors: ObjectStoreError, DamagedObjectError.
 */
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import { Lineage } from "../replication/tiered/lineage.js"
import { describeObjects, listSegments } from "../replication/tiered/listed-segments.js"
import { confirmingDamage, type TierContext } from "../replication/tiered/tier-context.js"
import type { TieredReplica } from "../replication/tiered/tiered-replica.js"
import type { EpochEntry } from "../storage/log/leader-epoch-cache.js"
import { ProducerState } from "../storage/producers/producer-state.js"
import { readProducers } from "../storage/tiered/object-description.js"
import type { RemoteSegment } from "../storage/tiered/remote-segment.js"
import type { Chunk, SavedLog } from "./manifest.js"
import { compareEnds, endOf, epochBefore, historyUpTo, lastSegment } from "../storage/tiered/segment-history.js"

export interface StoredLog {
  readonly logStartOffset: Offset
  /** Records below it stay in remote segments. The chunks have the others. */
  readonly fromOffset: Offset
  readonly endOffset: Offset
  readonly epochs: readonly EpochEntry[]
  /** The snapshot at `fromOffset`. */
  readonly producers: Buffer
  readonly chunks: readonly Chunk[]
  /** It has no transactions besides those of the backup. */
  readonly matchesBackup: boolean
  /** For the operator. */
  readonly notes: readonly string[]
  /** What the store should have and lacks. */
  readonly losses: readonly string[]
}

export interface Search {
  readonly saved: SavedLog | undefined
  /** Segments after the backup are not used if they could have a part of a transaction, or lack their schema. */
  readonly staysConsistent: boolean
  readonly hasSchemas: boolean
  /** To leave out records that are more than this newer than the backup counts as a loss. */
  readonly intervalMs: number
  /** The first offset that the store should have, if that is known. */
  readonly expectedStart: Offset | undefined
  /** Whether this cluster, and not a restored copy of it, has uploaded in this epoch. */
  readonly isOwnEpoch: (leaderEpoch: LeaderEpoch) => boolean
  readonly mayHaveSegments: boolean
}

const span = (from: Offset, to: Offset): string => `offsets ${from} to ${to - 1}`

export async function findStoredLog(
  context: TierContext,
  replica: TieredReplica,
  search: Search,
): Promise<StoredLog | undefined> {
  const { saved, isOwnEpoch } = search
  const listed = search.mayHaveSegments ? await listSegments(context, replica) : []
  const objects = listed.filter(({ leaderEpoch }) => isOwnEpoch(leaderEpoch))
  const { segments, damaged } = await describeObjects(context, replica, objects)
  const producersOf = async (segment: RemoteSegment | undefined): Promise<Buffer> =>
    segment === undefined
      ? new ProducerState().encodeSnapshot()
      : confirmingDamage(() => readProducers(context.options.store, context.objectOf(replica, segment)))
  // Retention deletes objects and damages none, so the log starts no later than a damaged one.
  const firstDamaged = damaged[0]?.startOffset ?? Number.POSITIVE_INFINITY
  const damagedOutside = (from: Offset, to: Offset): string[] =>
    damaged
      .filter(({ startOffset }) => startOffset < from || startOffset >= to)
      .map(({ key }) => `the object ${key} is damaged`)

  // An earlier leader than that of the backup has uploaded no later record of the same log.
  const last = lastSegment(segments.filter(({ leaderEpoch }) => leaderEpoch >= (saved?.leaderEpoch ?? 0)))
  const notes: string[] = []
  const leftOut: string[] = []
  if (last !== undefined && (saved === undefined || compareEnds(endOf(last), endOf(saved)) > 0)) {
    const producers = await producersOf(last)
    const isPlain = !hasTransactions(producers)
    const { endOffset } = last
    if (saved === undefined || (isPlain && !search.hasSchemas) || !search.staysConsistent) {
      const { startOffset, epochs, gaps } = historyUpTo(last, segments)
      const logStartOffset = Math.min(
        endOffset,
        Math.max(Math.min(startOffset, firstDamaged), saved?.logStartOffset ?? 0),
      )
      const inner = gaps.filter((gap) => gap.endOffset > logStartOffset)
      const losses = [
        ...missingStart(search, logStartOffset),
        ...inner.map((gap) => `no object has ${span(gap.startOffset, gap.endOffset)}`),
        ...damagedOutside(startOffset, endOffset),
      ]
      const matchesBackup = saved !== undefined && isPlain && endOffset >= saved.endOffset
      return {
        logStartOffset,
        fromOffset: endOffset,
        endOffset,
        epochs,
        producers,
        chunks: [],
        matchesBackup,
        notes,
        losses,
      }
    }
    const later = `${span(saved.endOffset, endOffset)} are newer than the backup and can have ${isPlain ? "lost schemas" : "incomplete transactions"}`
    if (last.maxTimestamp - saved.timeMs > search.intervalMs) leftOut.push(`${later}; --latest uses them`)
    else notes.push(`${later}; to use them, restore again and recover with --latest`)
  }
  if (saved === undefined) return undefined

  const { fromOffset, epochs } = saved
  const history = { epochs: { entries: epochs }, logEndOffset: fromOffset }
  const pieces = [...new Lineage(segments).chainAcrossGaps(history, saved.logStartOffset)]
  const losses = pieces.flatMap(({ to }, at) => {
    const next = pieces[at + 1]?.from ?? fromOffset
    return to < next ? [`no object has ${span(to, next)}`] : []
  })
  const firstIntact = pieces[0]?.from ?? fromOffset
  const logStartOffset = Math.max(saved.logStartOffset, Math.min(firstIntact, firstDamaged))
  losses.push(...damagedOutside(firstIntact, saved.endOffset))
  const before = segments.find(
    (each) => each.endOffset === fromOffset && endOf(each).lastEpoch === epochBefore(epochs, fromOffset),
  )
  losses.unshift(...leftOut, ...missingStart(search, logStartOffset))
  return { ...saved, logStartOffset, producers: await producersOf(before), matchesBackup: true, notes, losses }
}

const missingStart = ({ expectedStart }: Search, start: Offset): string[] =>
  expectedStart !== undefined && expectedStart < start ? [`no object has ${span(expectedStart, start)}`] : []

function hasTransactions(snapshot: Buffer): boolean {
  const producers = [...(ProducerState.decodeSnapshot(snapshot)?.entries() ?? [])]
  return producers.some(
    ({ coordinatorEpoch, currentTxnFirstOffset }) => coordinatorEpoch >= 0 || currentTxnFirstOffset >= 0,
  )
}
