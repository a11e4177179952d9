/** DescribeTransactions: returns the state of transactional ids (KIP-664). */
import { array, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const describeTransactions = api({
  name: "DescribeTransactions",
  key: 65,
  versions: "0",
  flexible: "0+",
  request: { transactionalIds: array(string()) },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    transactionStates: array({
      errorCode: int16(),
      transactionalId: string(),
      transactionState: string(),
      transactionTimeoutMs: int32(),
      transactionStartTimeMs: int64(),
      producerId: int64(),
      producerEpoch: int16(),
      // while the transaction ends: only partitions without a marker
      topics: array({ topic: string({ mapKey: true }), partitions: array(int32()) }),
    }),
  },
})
