/**
 * Handles ElectLeaders on a controller: elects leaders of partitions. Brokers forward the request to it.
 *
 * Behaviour: election type 0 elects the preferred leader. Type 1 (unclean) is for partitions without a leader: it can
 *            elect any live replica, and records can be lost. ELECTION_NOT_NEEDED: the preferred replica leads already,
 *            or for type 1 any replica. Null topics selects all partitions; the response then omits partitions with
 *            ELECTION_NOT_NEEDED, but still names their topics, as in Kafka. Source: KIP-183, KIP-460.
 */
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { electLeaders } from "../../../core/protocol/messages/elect-leaders.js"
import { controllerHandler } from "../services.js"

export const electLeadersHandler = controllerHandler(electLeaders, async (services, request, { version }) => {
  const { topicPartitions, electionType, candidateId } = request
  if (version >= 1 && electionType !== 0 && electionType !== 1)
    return failed(topicPartitions, Errors.INVALID_REQUEST, `Unknown election type ${electionType}`)
  const unclean = version >= 1 && electionType === 1
  const candidate = unclean && candidateId >= 0 ? candidateId : undefined
  const done = await services.controller.electLeaders(topicPartitions, { unclean, candidate })
  if ("refused" in done) return failed(topicPartitions, done.refused.errorCode, done.refused.errorMessage)
  const { wanted, results } = done
  return {
    errorCode: Errors.NONE,
    replicaElectionResults: wanted.map(({ topic, partitions }, index) => ({
      topic,
      partitionResult: partitions
        .map((partitionId, at) => ({ partitionId, ...results[index]![at]! }))
        .filter(({ errorCode }) => topicPartitions !== null || errorCode !== Errors.ELECTION_NOT_NEEDED),
    })),
  }
})

/** No election was held. Each given partition has the error, because version 0 has no other place for it. */
function failed(
  named: readonly { readonly topic: string; readonly partitions: readonly number[] }[] | null,
  errorCode: ErrorCode,
  errorMessage: string | null,
): ResponseInputOf<typeof electLeaders> {
  return {
    errorCode,
    replicaElectionResults: (named ?? []).map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((partitionId) => ({ partitionId, errorCode, errorMessage })),
    })),
  }
}
