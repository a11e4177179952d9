/** Creates the answers for partitions of a Produce request that have failed. */
import type { RefusedBatch } from "../../../core/protocol/batch-validator.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import type { produce } from "../../../core/protocol/messages/produce.js"
import type { Partition } from "../../replication/partition.js"
import type { RequestContext } from "../services.js"

export type ProduceRequest = RequestOf<typeof produce>
export type ProduceContext = RequestContext<typeof produce>
export type TopicData = ProduceRequest["topicData"][number]
export type PartitionData = TopicData["partitionData"][number]
export type TopicAnswer = ResponseInputOf<typeof produce>["responses"][number]
export type PartitionAnswer = TopicAnswer["partitionResponses"][number]

export interface Failure {
  readonly errorCode: ErrorCode
  readonly errorMessage?: string | null
}

export const failed = (index: number, failure: Failure): PartitionAnswer => ({
  index,
  baseOffset: -1,
  errorMessage: null,
  recordErrors: [],
  ...failure,
})

export function invalid(index: number, { error, message, recordErrors = [] }: RefusedBatch): PartitionAnswer {
  return {
    ...failed(index, { errorCode: error, errorMessage: message }),
    recordErrors: recordErrors.map((each) => ({ batchIndex: each.index, batchIndexErrorMessage: each.message })),
  }
}

/** Adds the new leader for the client (KIP-951). */
export function withLeaderIfMoved(answer: PartitionAnswer, partition: Partition, version: number): PartitionAnswer {
  if (answer.errorCode !== Errors.NOT_LEADER_OR_FOLLOWER || version < 10) return answer
  const currentLeader = partition.leaderHint
  return currentLeader === undefined ? answer : { ...answer, currentLeader }
}
