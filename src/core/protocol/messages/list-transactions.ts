/**
 * ListTransactions: returns the transactional ids of a coordinator (KIP-664).
 *
 * Versions: new in v1: a filter by duration (KIP-994); v2: a filter by name (KIP-1152).
 */
import { array, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const listTransactions = api({
  name: "ListTransactions",
  key: 66,
  versions: "0-2",
  flexible: "0+",
  request: {
    stateFilters: array(string()),
    producerIdFilters: array(int64()),
    // negative: no filter
    durationFilter: int64({ versions: "1+", default: -1 }),
    transactionalIdPattern: string({ versions: "2+", nullableVersions: "2+", default: null }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    unknownStateFilters: array(string()),
    transactionStates: array({ transactionalId: string(), producerId: int64(), transactionState: string() }),
  },
})
