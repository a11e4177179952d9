/**
 * EndTxn: commits or aborts a transaction (KIP-98).
 *
 * New in v5: the response has the producer id and epoch for the next transaction (KIP-890).
 */
import { bool, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const endTxn = api({
  name: "EndTxn",
  key: 26,
  versions: "0-5",
  flexible: "3+",
  request: { transactionalId: string(), producerId: int64(), producerEpoch: int16(), committed: bool() },
  response: {
    throttleTimeMs: int32(),
    errorCode: int16(),
    producerId: int64({ versions: "5+", default: -1, ignorable: true }),
    producerEpoch: int16({ versions: "5+", default: -1, ignorable: true }),
  },
})
