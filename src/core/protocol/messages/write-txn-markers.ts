/**
 * WriteTxnMarkers: sent by a transaction coordinator to leaders of partitions, which write the end of a transaction
 * into their logs (KIP-98).
 *
 * Versions: new in v2: the transaction version, with which the leader refuses late markers (KIP-1228).
 */
import { array, bool, int16, int32, int64, int8, string } from "../field.js"
import { api } from "../message.js"

export const writeTxnMarkers = api({
  name: "WriteTxnMarkers",
  key: 27,
  versions: "1-2",
  flexible: "1+",
  request: {
    markers: array({
      producerId: int64(),
      producerEpoch: int16(),
      // true: commit
      transactionResult: bool(),
      topics: array({ name: string(), partitionIndexes: array(int32()) }),
      coordinatorEpoch: int32(),
      transactionVersion: int8({ versions: "2+", default: 0, ignorable: true }),
    }),
  },
  response: {
    markers: array({
      producerId: int64(),
      topics: array({
        name: string(),
        partitions: array({ partitionIndex: int32(), errorCode: int16() }),
      }),
    }),
  },
})
