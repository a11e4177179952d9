/**
 * OffsetForLeaderEpoch: returns the end of a leader epoch in this log, so that consumers notice truncations.
 *
 * Behaviour: the end of the requested epoch, or of the largest one below it; (-1, -1) if there is none. Source:
 *            KIP-101, KIP-279, KIP-320.
 */
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import { offsetForLeaderEpoch } from "../../../core/protocol/messages/offset-for-leader-epoch.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

export const offsetForLeaderEpochHandler = handler(offsetForLeaderEpoch, (services, request, context) => {
  const access = accessOf(services, context)
  const seesAll = access.allowsCluster("clusterAction")
  return {
    topics: request.topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition, currentLeaderEpoch, leaderEpoch }) => {
        const failed = (errorCode: ErrorCode) => ({ errorCode, partition, leaderEpoch: -1, endOffset: -1 })
        if (!seesAll && !access.may("describe", "topic", topic)) return failed(Errors.TOPIC_AUTHORIZATION_FAILED)
        const image = services.image().topics.get(topic)
        if (image === undefined) return failed(Errors.UNKNOWN_TOPIC_OR_PARTITION)
        const local = services.replicas.partition(topic, partition)
        if (local === undefined) return failed(services.replicas.absenceOf(image, partition).errorCode)
        const refused = local.checkLeader(currentLeaderEpoch)
        if (refused !== Errors.NONE) return failed(refused)
        return { errorCode: Errors.NONE, partition, ...local.endOffsetForEpoch(leaderEpoch) }
      }),
    })),
  }
})
