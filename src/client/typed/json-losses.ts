/**
 * Warns of values that `json()` without a schema stores with a loss, once for each log and place.
 *
 * A codec knows neither its topic nor a log, and other codecs may wrap it. `inTopic` cannot tell it, because stores
 * choose another format for a codec with that method. So the caller names both for the time of its synchronous call.
 */
import type { Logger } from "../../core/env/env.js"
import { SchemaValueError } from "../../core/schema/format.js"
import { checkNoLoss } from "../../core/schema/json/losses.js"
import type { Headers } from "../producer/producer-batch.js"

/** The key under which a producer, a transaction or an outbox has the log of its client. */
export const senderLog: unique symbol = Symbol("senderLog")

/** Further places get no warning, because the names of topics may come from the data. */
const warnedPlacesMax = 100

/** For an encoding outside of a client and an application. */
const processLog: Pick<Logger, "log"> = {
  log: (_, message) => process.emitWarning(message, { code: "OTTLA_JSON_LOSS" }),
}
const unknownPlace = "a value"

const warnedPlaces = new WeakMap<object, Set<string>>()
let currentPlace: string = unknownPlace
let currentLog: Logger | undefined

/** Calls `codec.encode`. `place`: such as "the topic orders". Without `log`, that of an outer call is used. */
export function encodeIn<Value, Result>(
  place: string,
  log: Logger | undefined,
  codec: { encode(value: Value, headers: Headers | undefined): Result },
  value: Value,
  headers?: Headers,
): Result {
  const outerPlace = currentPlace
  const outerLog = currentLog
  currentPlace = place
  currentLog = log ?? outerLog
  try {
    return codec.encode(value, headers)
  } finally {
    currentPlace = outerPlace
    currentLog = outerLog
  }
}

/** `value` has been written as JSON. */
export function warnOfLoss(value: unknown): void {
  const log = currentLog ?? processLog
  const warned = warnedPlaces.get(log)
  if (warned !== undefined && (warned.has(currentPlace) || warned.size >= warnedPlacesMax)) return
  try {
    checkNoLoss(value, false)
  } catch (error) {
    // Another error comes from a field that JSON does not contain, so it must not fail the record.
    if (!(error instanceof SchemaValueError)) return
    warnedPlaces.set(log, (warned ?? new Set<string>()).add(currentPlace))
    const advice = "Such values are stored as JSON.stringify writes them, without a further warning"
    log.log("warn", `json() loses content in ${currentPlace}: ${error.message}. ${advice}. json(schema) refuses them`)
  }
}
