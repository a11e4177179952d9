/**
 * AddOffsetsToTxn: adds a group's partition of `__consumer_offsets` to a transaction, but no offsets.
 *
 * Behaviour: clients with transaction version 2 do not send it, because TxnOffsetCommit adds it.
 */
import { coordinatorPartition } from "../../../core/base/coordinator-key.js"
import { consumerOffsetsTopic } from "../../coordinator/group/group-coordinator.js"
import { Errors } from "../../../core/protocol/errors.js"
import { addOffsetsToTxn } from "../../../core/protocol/messages/add-offsets-to-txn.js"
import { handler } from "../services.js"
import { fencedAs } from "./add-partitions-to-txn.js"

export const addOffsetsToTxnHandler = handler(addOffsetsToTxn, async (services, request, { version }) => {
  const { transactionalId, groupId, producerId, producerEpoch } = request
  const answer = (errorCode: number) => ({ throttleTimeMs: 0, errorCode })
  if (transactionalId === "") return answer(Errors.INVALID_REQUEST)
  await services.internalTopics.ensure(consumerOffsetsTopic)
  const count = services.image().topics.get(consumerOffsetsTopic)?.partitions.length ?? 0
  if (count === 0) return answer(Errors.COORDINATOR_NOT_AVAILABLE)
  const partitions = [{ topic: consumerOffsetsTopic, partitionIds: [coordinatorPartition(groupId, count)] }]
  const producer = { producerId, producerEpoch }
  const errorCode = await services.transactions.addPartitions(transactionalId, producer, partitions, 0)
  return answer(fencedAs(errorCode, version >= 2))
})
