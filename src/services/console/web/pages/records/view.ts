/** Reads from the address which records the page shows. */
import { type RecordQuery, recordFormats, type Start } from "../../../shared/records.js"

export const views = ["newest", "oldest", "offset", "time", "live"] as const

export interface View {
  readonly from: (typeof views)[number]
  readonly query: RecordQuery
  /** Undefined: the offset or the time is missing or invalid. */
  readonly start: Start | undefined
}

const oneOf = <T extends string>(values: readonly [T, ...T[]], text: string | null): T =>
  values.find((each) => each === text) ?? values[0]

export const wholeOf = (text: string | null | undefined): number | undefined =>
  /^\d{1,15}$/.test(text?.trim() ?? "") ? Number(text) : undefined

/** The values of the parameters with these names. Undefined: it is missing or invalid. */
type Times = Readonly<Record<"time" | "until", number | undefined>>

function timeRange(params: URLSearchParams, { time, until }: Times): Start | undefined {
  const isGiven = (name: string): boolean => (params.get(name) ?? "").trim() !== ""
  if (until === undefined) return time === undefined || isGiven("until") ? undefined : { from: "time", time }
  return time === undefined && isGiven("time") ? undefined : { from: "time", time: time ?? 0, until }
}

function startOf(from: View["from"], params: URLSearchParams, times: Times): Start | undefined {
  const offset = wholeOf(params.get("offset"))
  if (from === "offset") return offset === undefined ? undefined : { from, offset }
  if (from === "time") return timeRange(params, times)
  return { from: from === "live" ? "newest" : from }
}

export function viewOf(topic: string, params: URLSearchParams, times: Times): View {
  const from = oneOf(views, params.get("from"))
  const query = {
    topic,
    partition: wholeOf(params.get("partition")) ?? null,
    isCommitted: params.get("isolation") !== "read_uncommitted",
    contains: params.get("contains") ?? "",
    where: params.get("where") ?? "",
    columns: [
      ...new Set(
        params
          .get("columns")
          ?.split(",")
          .map((path) => path.trim()),
      ),
    ].filter(Boolean),
    keyFormat: oneOf(recordFormats, params.get("key")),
    valueFormat: oneOf(recordFormats, params.get("value")),
  }
  return { from, query, start: startOf(from, params, times) }
}

export const isSearch = ({ contains, where }: RecordQuery): boolean => contains !== "" || where.trim() !== ""

/** The value of the parameter `record`. */
export const recordId = (record: { readonly partition: number; readonly offset: number }): string =>
  `${record.partition}-${record.offset}`
