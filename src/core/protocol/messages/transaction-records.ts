/**
 * Records of `__transaction_state`: the newest state of each transactional id.
 *
 * Versions: 1 has tagged fields (`transaction.version` 1 and higher, KIP-890).
 */
import { array, int16, int32, int64, int8, string } from "../field.js"
import { record } from "../message.js"

export const transactionLogKey = record({
  name: "TransactionLogKey",
  key: 0,
  versions: "0",
  flexible: "none",
  fields: { transactionalId: string() },
})

export const transactionLogValue = record({
  name: "TransactionLogValue",
  key: 0,
  versions: "0-1",
  flexible: "1+",
  fields: {
    producerId: int64(),
    // of the last transaction
    previousProducerId: int64({ taggedVersions: "1+", tag: 0, default: -1 }),
    // the producer gets it when the current transaction has ended, because the epochs of its id are used up
    nextProducerId: int64({ taggedVersions: "1+", tag: 1, default: -1 }),
    producerEpoch: int16(),
    nextProducerEpoch: int16({ taggedVersions: "1+", tag: 3, default: -1 }),
    transactionTimeoutMs: int32(),
    transactionStatus: int8(),
    transactionPartitions: array({ topic: string(), partitionIds: array(int32()) }, { nullableVersions: "0+" }),
    transactionLastUpdateTimestampMs: int64(),
    transactionStartTimestampMs: int64(),
    clientTransactionVersion: int16({ taggedVersions: "1+", tag: 2, default: 0 }),
  },
})
