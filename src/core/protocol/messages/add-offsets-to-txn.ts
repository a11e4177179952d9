/**
 * AddOffsetsToTxn: adds the offsets of a group to a transaction (KIP-98).
 *
 * New in v4: the error TRANSACTION_ABORTABLE (KIP-890).
 */
import { int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const addOffsetsToTxn = api({
  name: "AddOffsetsToTxn",
  key: 25,
  versions: "0-4",
  flexible: "3+",
  request: { transactionalId: string(), producerId: int64(), producerEpoch: int16(), groupId: string() },
  response: { throttleTimeMs: int32(), errorCode: int16() },
})
