/**
 * InitProducerId: assigns an id and an epoch to an idempotent or transactional producer.
 *
 * Behaviour: without a transactional id, a new producer id with epoch 0. With one, the transaction coordinator fences
 *            earlier producers of the same transactional id, and aborts their open transaction.
 * Versions: v3+ has the current id and epoch of a producer that continues after an error (KIP-360). v4+ may return
 *           PRODUCER_FENCED (KIP-588).
 */
import { Errors } from "../../../core/protocol/errors.js"
import { initProducerId } from "../../../core/protocol/messages/init-producer-id.js"
import { handler } from "../services.js"
import { fencedAs } from "./add-partitions-to-txn.js"

export const initProducerIdHandler = handler(initProducerId, async (services, request, { version }) => {
  const { transactionalId, transactionTimeoutMs, producerId, producerEpoch } = request
  const refused = (errorCode: number) => ({ errorCode, producerId: -1, producerEpoch: -1 })
  // Both or none must be set (KIP-360).
  if (transactionalId === "" || (producerId === -1) !== (producerEpoch === -1)) return refused(Errors.INVALID_REQUEST)
  if (transactionalId !== null) {
    const expected = producerId === -1 ? undefined : { producerId, producerEpoch }
    const result = await services.transactions.initProducer(transactionalId, transactionTimeoutMs, expected)
    return { ...result, errorCode: fencedAs(result.errorCode, version >= 4) }
  }
  const allocated = await services.producerIds.next()
  if (allocated === undefined) return refused(Errors.COORDINATOR_LOAD_IN_PROGRESS)
  return { errorCode: Errors.NONE, producerId: allocated, producerEpoch: 0 }
})
