/** DescribeTransactions: returns the state of transactional ids that this broker coordinates (KIP-664). */
import { statusNames } from "../../coordinator/transaction/transaction.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import { describeTransactions } from "../../../core/protocol/messages/describe-transactions.js"
import { type Access, accessOf } from "../access/access.js"
import { handler, type Services } from "../services.js"

export const describeTransactionsHandler = handler(describeTransactions, async (services, request, context) => {
  const access = accessOf(services, context)
  return {
    transactionStates: await services.env.longWork.map(request.transactionalIds, (id) =>
      describe(services, access, id),
    ),
  }
})

async function describe(services: Services, access: Access, transactionalId: string) {
  if (!access.may("describe", "transactionalId", transactionalId))
    return { ...nothing, errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, transactionalId }
  const found = transactionalId === "" ? Errors.INVALID_REQUEST : await services.transactions.describe(transactionalId)
  if (typeof found === "number") return { ...nothing, errorCode: found as ErrorCode, transactionalId }
  return {
    errorCode: Errors.NONE,
    transactionalId,
    transactionState: statusNames[found.transactionStatus]!,
    transactionTimeoutMs: found.transactionTimeoutMs,
    transactionStartTimeMs: found.transactionStartTimestampMs,
    producerId: found.producerId,
    producerEpoch: found.producerEpoch,
    topics: (found.transactionPartitions ?? [])
      .filter(({ topic }) => access.allows("describe", "topic", topic))
      .map(({ topic, partitionIds }) => ({ topic, partitions: partitionIds })),
  }
}

const nothing = {
  transactionState: "",
  transactionTimeoutMs: 0,
  transactionStartTimeMs: 0,
  producerId: 0,
  producerEpoch: 0,
  topics: [],
}
