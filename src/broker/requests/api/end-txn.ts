/**
 * EndTxn: commits or aborts a transaction.
 *
 * Behaviour: the response follows when the result is committed. The markers are written afterwards.
 * Versions: v5+ is sent by clients with transaction version 2. They get a new epoch, or a new id, for the next
 *           transaction (KIP-890).
 */
import { Errors } from "../../../core/protocol/errors.js"
import { endTxn } from "../../../core/protocol/messages/end-txn.js"
import { handler } from "../services.js"
import { fencedAs } from "./add-partitions-to-txn.js"

export const endTxnHandler = handler(endTxn, async (services, request, { version }) => {
  const { transactionalId, producerId, producerEpoch, committed } = request
  if (transactionalId === "") return { throttleTimeMs: 0, errorCode: Errors.INVALID_REQUEST }
  const result = await services.transactions.endTransaction(
    transactionalId,
    { producerId, producerEpoch },
    committed,
    version >= 5 ? 2 : 0,
  )
  return { throttleTimeMs: 0, ...result, errorCode: fencedAs(result.errorCode, version >= 2) }
})
