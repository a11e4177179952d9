/**
 * SyncKey: reads the entries of an idempotency key, and appends one if the sender knows all others. Only Ottla has it.
 *
 * The broker does not read the entries. Each principal has its own keys.
 */
import { array, bool, bytes, int16, int32, string } from "../field.js"
import { api } from "../message.js"

export const syncKey = api({
  name: "SyncKey",
  key: 20_054,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    key: string(),
    // number of entries that the sender has
    known: int32(),
    // empty: nothing is appended
    entry: bytes(),
    // the time of the key starts again, as after an append
    renews: bool(),
  },
  response: {
    errorCode: int16(),
    // number of all entries
    count: int32(),
    // the next ones after `known`, also the appended one
    entries: array(bytes()),
    // with an error: the coordinators, by partition of `__idempotency_keys`
    leaders: array(int32()),
  },
})
