/**
 * Decides on the states and leader epochs of mirrored partitions, for operators and for their leaders.
 *
 * Batches keep the epochs of the source, so a partition's leader epoch must stay above them. After a stop both clusters
 * may write the same offsets. Replicas compare logs by epoch, so the epochs of the two must differ. Source: KIP-1279.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import type { LeaderEpoch, Uuid } from "../../../core/base/ids.js"
import { type MetadataImage, type PartitionImage, topicById } from "../../metadata/image.js"
import {
  type MirrorState,
  mirrorStates,
  type PartitionMirror,
  partitionMirror,
  partitionMirrorRecord,
  remarkLengthMax,
  topicMirror,
} from "../../metadata/mirrors.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { partitionRecord } from "../../metadata/snapshot.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import type { RequestOf } from "../../../core/protocol/message.js"
import type { alterMirrorPartitions } from "../../../core/protocol/messages/alter-mirror-partitions.js"
import { stopIncrementMin } from "../../../core/protocol/mirror-states.js"

/** A raised epoch is this far above the source's, so that not every election there needs a decision here. */
export const epochIncrement = 10
/** Leaves room for the stop and for later elections. */
export const mirroredEpochMax = 2 ** 31 - 2 ** 24

/**
 * How far the epoch is raised at a stop: beyond the epochs that the source will use, and differently in each
 * destination of the same source.
 */
export const stopIncrement = (clusterId: string): number => stopIncrementMin + (crc32c(Buffer.from(clusterId)) % 90_000)

/** Collects changes. The records of epochs come first, because consecutive ones of a topic are applied together. */
export class PartitionChanges {
  readonly #epochs: MetadataRecord[] = []
  readonly #states: MetadataRecord[] = []

  /** A change record can only add one to the epoch. Apache Kafka also accepts a second PartitionRecord. */
  raiseEpoch(topicId: Uuid, index: number, before: PartitionImage, leaderEpoch: LeaderEpoch): void {
    this.#epochs.push(
      partitionRecord(topicId, index, { ...before, leaderEpoch, partitionEpoch: before.partitionEpoch + 1 }),
    )
  }

  change(topicId: Uuid, index: number, before: PartitionMirror, change: Partial<PartitionMirror>): void {
    this.#states.push(
      partitionMirrorRecord(topicId, index, { ...before, ...change, stateEpoch: before.stateEpoch + 1 }),
    )
  }

  get records(): MetadataRecord[] {
    return [...this.#epochs, ...this.#states]
  }
}

/** The states that a leader may request, besides keeping the current one. */
const successors: Readonly<Partial<Record<MirrorState, readonly MirrorState[]>>> = {
  LOG_ALIGNMENT: ["MIRRORING", "FAILED"],
  ULE_RECOVERY: ["MIRRORING", "FAILED"],
  MIRRORING: ["ULE_RECOVERY", "LOG_ALIGNMENT", "FAILED"],
  PAUSING: ["PAUSED"],
  STOPPING: ["STOPPED"],
}

type Request = RequestOf<typeof alterMirrorPartitions>
type Wanted = Request["partitions"][number]

/** Returns an error code for each partition of the request. */
export function changeMirroredPartitions(
  image: MetadataImage,
  { brokerId, partitions }: Request,
): { records: MetadataRecord[]; response: { errorCode: ErrorCode; partitions: { errorCode: ErrorCode }[] } } {
  const changes = new PartitionChanges()
  const seen = new Set<string>()
  const decide = (wanted: Wanted): ErrorCode => {
    const { topicId, partitionIndex: index, epochAbove } = wanted
    const partition = topicById(image, topicId)?.partitions[index]
    const before = partitionMirror(image, topicId, index)
    if (partition === undefined || before === undefined) return Errors.UNKNOWN_TOPIC_OR_PARTITION
    if (partition.leader !== brokerId || partition.leaderEpoch !== wanted.leaderEpoch) return Errors.FENCED_LEADER_EPOCH
    if (before.stateEpoch !== wanted.stateEpoch || seen.has(`${topicId}:${index}`)) return Errors.INVALID_UPDATE_VERSION
    const state = mirrorStates[wanted.state]!
    const allowed = successors[before.state]
    if (allowed === undefined || (state !== before.state && !allowed.includes(state))) return Errors.INVALID_REQUEST
    if (epochAbove > mirroredEpochMax) return Errors.INVALID_REQUEST
    seen.add(`${topicId}:${index}`)
    if (epochAbove >= 0)
      changes.raiseEpoch(topicId, index, partition, Math.max(partition.leaderEpoch + 1, epochAbove + epochIncrement))
    changes.change(topicId, index, before, changeOf(before, state, wanted, topicMirror(image, topicId)!.chain[0]!))
    return Errors.NONE
  }
  const results = partitions.map((wanted) => ({ errorCode: decide(wanted) }))
  return { records: changes.records, response: { errorCode: Errors.NONE, partitions: results } }
}

function changeOf(
  before: PartitionMirror,
  state: MirrorState,
  wanted: Wanted,
  source: string,
): Partial<PartitionMirror> {
  const remark = wanted.remark?.slice(0, remarkLengthMax)
  if (state === "FAILED") return { state, failure: remark ?? "unknown reason" }
  const change = {
    state,
    remark: remark ?? before.remark,
    gapEndOffset: wanted.gapEndOffset < 0 ? before.gapEndOffset : wanted.gapEndOffset,
    caughtUpAtMs: wanted.caughtUpAtMs < 0 ? before.caughtUpAtMs : wanted.caughtUpAtMs,
    firstCopyEpoch: wanted.caughtUpAtMs < 0 ? before.firstCopyEpoch : wanted.firstCopyEpoch,
    // The first time is the beginning of the copy.
    isRepeated: before.isRepeated && (before.caughtUpAtMs < 0 || wanted.caughtUpAtMs < 0),
    removedFromOffset: wanted.removedFromOffset < 0 ? before.removedFromOffset : wanted.removedFromOffset,
    keptEndOffset: wanted.keptEndOffset < 0 ? before.keptEndOffset : wanted.keptEndOffset,
  }
  if (state === before.state) return { ...change, startsAgain: before.startsAgain || wanted.startsAgain }
  switch (state) {
    case "MIRRORING":
      return { ...change, activeState: state, startsAgain: false, keptEndOffset: -1, lastMirrored: null }
    case "LOG_ALIGNMENT":
    case "ULE_RECOVERY":
      return {
        ...change,
        activeState: state,
        startsAgain: wanted.startsAgain,
        // A change of the source's leader does not use up the one repetition of a slow copy.
        isRepeated: wanted.firstCopyEpoch < 0 ? wanted.startsAgain : before.isRepeated,
        gapEndOffset: -1,
        caughtUpAtMs: -1,
        firstCopyEpoch: -1,
      }
    case "STOPPED": {
      // Before its alignment, the log may have records that did not come from this source.
      if (before.activeState === "LOG_ALIGNMENT") return change
      const { lastMirroredEpoch: epoch, lastMirroredOffset: offset } = wanted
      return { ...change, lastMirrored: { clusterId: source, epoch, offset } }
    }
    default:
      return change
  }
}
