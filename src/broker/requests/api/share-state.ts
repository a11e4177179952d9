/**
 * InitializeShareGroupState, ReadShareGroupState, WriteShareGroupState, DeleteShareGroupState and
 * ReadShareGroupStateSummary: other brokers use the share coordinator of this one.
 *
 * Behaviour: each partition succeeds or fails separately, and the response follows when all results are committed. As
 *            in Kafka, it is empty if the request has no group id, or a topic without partitions.
 */
import { initializeShareGroupState } from "../../../core/protocol/messages/share-state.js"
import { type ApiHandler, handler } from "../services.js"
import { type StateOperation, stateOperations } from "../../share/state-operations.js"

const handlerOf = (operation: StateOperation): ApiHandler =>
  handler(operation.api, ({ shareCoordinator }, { groupId, topics }) => {
    const isIncomplete =
      operation.api !== initializeShareGroupState && topics.some((each) => each.partitions.length === 0)
    if (groupId === "" || isIncomplete) return { results: [] }
    const results = topics.map(async ({ topicId, partitions }) => ({
      topicId,
      partitions: await Promise.all(
        partitions.map(async (fields) => {
          const { partition } = fields
          const result = await operation.run(shareCoordinator, { groupId, topicId, partition }, fields)
          return { partition, ...(operation.toResponse?.(result) ?? result) }
        }),
      ),
    }))
    return { accepted: true, reply: Promise.all(results).then((all) => ({ results: all })) }
  })

export const shareStateHandlers: readonly ApiHandler[] = Object.values(stateOperations).map(handlerOf)
