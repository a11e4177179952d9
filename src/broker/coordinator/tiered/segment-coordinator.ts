/**
 * Answers SyncRemoteSegments for the partitions of `__remote_log_metadata` that this broker leads.
 *
 * A change is accepted only in the leader epoch that this broker's metadata has for the partition. A later coordinator
 * has at least the same metadata, because it is elected by a later record. So after a leader has read the list, no
 * earlier leader changes it.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import { type MetadataImage, topicById } from "../../metadata/image.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import type { ReplicaManager } from "../../replication/replica-manager.js"
import type { SyncAnswer, SyncRequest } from "../../replication/tiered/segment-lists.js"
import { Shards } from "../shards.js"
import { metadataPartitionOf, remoteLogMetadataTopic, type SegmentRecord, segmentCodec } from "./segment-records.js"
import { SegmentShard } from "./segment-shard.js"

export interface SegmentCoordinatorOptions {
  readonly env: Env
  readonly replicas: ReplicaManager
  readonly image: () => MetadataImage
  readonly batchBytesMax: () => number
  readonly isSwitchedOff: (topic: string) => boolean
  readonly onBroken: (error: unknown) => void
}

export const segmentWriteTimeoutMs = 5000

const refusal = (errorCode: ErrorCode, errorMessage: string | null = null): SyncAnswer => ({
  errorCode,
  errorMessage,
  version: -1,
  isWholeList: false,
  deletedBelow: 0,
  segments: [],
})

export class SegmentCoordinator {
  readonly shards: Shards<SegmentShard, SegmentRecord>

  constructor(private readonly options: SegmentCoordinatorOptions) {
    this.shards = new Shards({
      ...options,
      topic: remoteLogMetadataTopic,
      codec: segmentCodec,
      writeTimeoutMs: segmentWriteTimeoutMs,
      newState: ({ partition }) =>
        new SegmentShard(
          () => partition.log,
          () => options.env.clock.monotonicMs(),
        ),
    })
  }

  async sync(brokerId: BrokerId, request: SyncRequest): Promise<SyncAnswer> {
    const written = await this.#decide(brokerId, request)
    const isDone = written.errorCode !== Errors.NONE || request.changes.length === 0
    return isDone ? written : this.#decide(brokerId, { ...request, changes: [] })
  }

  /** The answer has the list before the changes. */
  #decide(brokerId: BrokerId, request: SyncRequest): Promise<SyncAnswer> {
    const { image, isSwitchedOff } = this.options
    const count = image().topics.get(remoteLogMetadataTopic)?.partitions.length ?? 1
    return this.shards.askInTime(metadataPartitionOf(request, count), refusal, (state, respond, now) => {
      const refuse = (errorCode: ErrorCode, errorMessage?: string) => {
        respond(refusal(errorCode, errorMessage))
        return { records: [] }
      }
      const { topicId, leaderEpoch, changes } = request
      const topic = topicById(image(), topicId)
      const current = topic?.partitions[request.partition]
      if (topic === undefined || current === undefined) return refuse(Errors.UNKNOWN_TOPIC_ID)
      if ((leaderEpoch >= 0 || changes.length > 0) && leaderEpoch !== current.leaderEpoch)
        return refuse(leaderEpoch < current.leaderEpoch ? Errors.FENCED_LEADER_EPOCH : Errors.UNKNOWN_LEADER_EPOCH)
      if (isSwitchedOff(topic.name)) return refuse(Errors.INVALID_REQUEST, "the topic has switched tiered storage off")
      const events = state.decide(request, changes)
      if (typeof events === "string") return refuse(Errors.INVALID_REQUEST, events)
      const partition = { topic: topic.name, topicId, partition: request.partition }
      const list = { ...refusal(Errors.NONE), ...state.list(request, request.knownVersion) }
      return {
        records: events.map((value) => ({ partition, value, brokerId, timeMs: now.wallMs })),
        mayBeSplit: true,
        onWritten: (error) => respond(error === Errors.NONE ? list : refusal(error)),
      }
    })
  }
}
