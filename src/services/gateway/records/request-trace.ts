/** Passes the W3C trace context of an HTTP request on to its records. This needs no SDK. */
import { listOf } from "../../../client/record.js"
import type { ProducerRecord } from "../../../client/producer-record.js"

/** An empty text: there is no such header. */
export interface RequestTrace {
  readonly traceParent: string
  readonly traceState: string
}

const noTrace: RequestTrace = { traceParent: "", traceState: "" }
/** Versions after 00 may have further fields. */
const validParent = /^(?!ff|00.{54})[\da-f]{2}(-(?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16}-[\da-f]{2})(?:-[^,]*)?$/
/** The size that W3C asks to pass on. Every record of the request gets a copy. */
const stateCharactersMax = 512

/** Invalid headers are ignored. Of a long `tracestate`, the first entries are kept. */
export function traceOf(traceParent: string | undefined, state = ""): RequestTrace {
  const fields = traceParent === undefined ? undefined : validParent.exec(traceParent)?.[1]
  if (fields === undefined) return noTrace
  const end = state.length <= stateCharactersMax ? state.length : state.lastIndexOf(",", stateCharactersMax)
  return { traceParent: `00${fields}`, traceState: state.slice(0, Math.max(0, end)) }
}

/** A record with its own context keeps it. */
export function withTrace(record: ProducerRecord, { traceParent, traceState }: RequestTrace): ProducerRecord {
  if (traceParent === "") return record
  const given = listOf(record.headers ?? [])
  if (given.some(({ key }) => key === "traceparent")) return record
  const headers = [...given.filter(({ key }) => key !== "tracestate"), { key: "traceparent", value: traceParent }]
  if (traceState !== "") headers.push({ key: "tracestate", value: traceState })
  return { ...record, headers }
}

export const allWithTrace = (records: ProducerRecord[], trace: RequestTrace): ProducerRecord[] =>
  trace.traceParent === "" ? records : records.map((record) => withTrace(record, trace))
