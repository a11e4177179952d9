/** The admin request about tiered storage: which records are on a leader's disk, and which in the object store. */
import { byTopic } from "../../core/base/group-by.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { describeRemoteLogs as describeRemoteLogsApi } from "../../core/protocol/messages/describe-remote-logs.js"
import {
  type CallOptions,
  matched,
  nameOf,
  outcome,
  type Result,
  results,
  type Routing,
  type TopicPartition,
} from "../cluster/routing.js"

export interface RemoteLog {
  readonly leader: number
  /** Such as `s3://events`. Null: the leader has no tiered storage. */
  readonly store: string | null
  /** `remote.storage.enable` */
  readonly isTiered: boolean
  readonly startOffset: bigint
  /** The high watermark. */
  readonly endOffset: bigint
  /** The records from this offset on are on the leader's disk. */
  readonly localStartOffset: bigint
  /** Null: the size cannot be read. */
  readonly localBytes: number | null
  /** Null: the leader does not know its remote segments yet. */
  readonly remote: RemotePart | null
  /** Why copying, reading or deleting fails now. */
  readonly problem: string | null
}

export interface RemotePart {
  /** The records from `startOffset` to before this offset are in the store. */
  readonly endOffset: bigint
  readonly segments: number
  readonly bytes: number
  /** Full segments that are not copied yet. */
  readonly copyLagSegments: number
  readonly copyLagBytes: number
}

/** Segments can stay in the store after tiering is switched off. */
export const usesStore = ({ isTiered, remote }: RemoteLog): boolean => isTiered || (remote?.segments ?? 0) > 0

export const offsetRange = (start: bigint, end: bigint): string => (end > start ? `${start}-${end - 1n}` : "none")

type Answer = ResponseOf<typeof describeRemoteLogsApi>["topics"][number]["partitions"][number]

export async function describeRemoteLogs(
  routing: Routing,
  partitions: readonly TopicPartition[],
  options: CallOptions = {},
): Promise<Result<TopicPartition, RemoteLog>[]> {
  const outcomes = await routing.byLeader(partitions, routing.begin(options), async (leader, items, call) => {
    const topics = [...byTopic(items)].map(([name, own]) => ({ name, partitions: own.map((each) => each.partition) }))
    const answer = await routing.node(leader, describeRemoteLogsApi, { topics }, call)
    const answers = answer.topics.flatMap(({ name: topic, partitions: own }) =>
      own.map((each) => [nameOf({ topic, partition: each.partitionIndex }), each] as const),
    )
    return matched(items, nameOf, answers, (each, item) =>
      outcome(each.errorCode, `partition ${nameOf(item)}`, logOf(leader, answer.store, each)),
    )
  })
  return results(
    partitions.map(({ topic, partition }) => ({ topic, partition })),
    outcomes,
  )
}

function logOf(leader: number, store: string | null, answer: Answer): RemoteLog {
  const { isTiered, remoteSegments: segments, remoteBytes: bytes, copyLagSegments, copyLagBytes, problem } = answer
  const endOffset = BigInt(answer.remoteEndOffset)
  return {
    leader,
    store,
    isTiered,
    startOffset: BigInt(answer.logStartOffset),
    endOffset: BigInt(answer.highWatermark),
    localStartOffset: BigInt(answer.localStartOffset),
    localBytes: answer.localBytes < 0 ? null : answer.localBytes,
    remote: segments < 0 ? null : { endOffset, segments, bytes, copyLagSegments, copyLagBytes },
    problem,
  }
}
