/**
 * Compiles the clause WINDOW, and decides how long windows and joins of streams wait for late records.
 *
 * A pull query ends, so it waits for all records. Other queries wait for their GRACE PERIOD. EMIT FINAL has no default
 * for it: a short one drops records, and a long one delays each result.
 */
import type { ConsumerRecord } from "../../client/record.js"
import { endOfTime } from "../codecs.js"
import { sourceNode } from "../dsl/flow.js"
import { Stream } from "../dsl/stream.js"
import { joinWithStream } from "../dsl/stream-joins.js"
import { hopping, session, tumbling, type Windows } from "../dsl/windows.js"
import { TopologyError } from "../errors.js"
import type { Joiner } from "../operators/functions.js"
import { SqlError } from "./errors.js"
import type { Row } from "./expressions.js"
import { binaryCodec, type RowStream } from "./sources.js"
import type { Join, Select } from "./syntax.js"

/** The grace of a pull query. No time of a record is later, and no statement can name it. */
export const untilTheEnd: number = endOfTime

/** Without GRACE PERIOD, ksqlDB keeps windows for a day. */
export const defaultGraceMs = (sizeMs: number): number => Math.max(0, 86_400_000 - sizeMs)

/** As for applications. A record that is further ahead of the clock would close all windows. */
const futureMsMax = 3_600_000

/** How far the time of a record may be ahead of the clock in a SELECT without CREATE. */
export const futureMsMaxOf = ({ emit, window, joins }: Select): number =>
  emit && (window || joins.some(({ within }) => within)) ? futureMsMax : Number.POSITIVE_INFINITY

export interface QueryKind {
  /** The result is written to a topic. */
  readonly isWritten: boolean
  /** It continues a saved query, whose clauses WINDOW and EMIT cannot change. */
  readonly isContinued?: boolean | undefined
}

/** Returns the query with the grace that its kind implies. Errors: SqlError. */
export function withGrace(select: Select, { isWritten, isContinued }: QueryKind): Select {
  const { emit, window, joins } = select
  if (emit === undefined && !isWritten)
    return {
      ...select,
      window: window && { ...window, graceMs: untilTheEnd },
      joins: joins.map((join) => ({ ...join, within: join.within && { ...join.within, grace: untilTheEnd } })),
    }
  if (emit?.name !== "FINAL") return select
  if (window === undefined) throw new SqlError(emit, "EMIT FINAL needs a WINDOW")
  if (window.graceMs !== undefined) return select
  // Versions up to 0.6 have saved such queries, with the grace 0.
  if (isContinued) return { ...select, window: { ...window, graceMs: 0 } }
  throw new SqlError(
    window.at,
    "EMIT FINAL needs a GRACE PERIOD: how long the result of a window waits for late records. Add it in the " +
      "parentheses, as in (SIZE 1 MINUTE, GRACE PERIOD 10 SECONDS). With 0 SECONDS, all late records are dropped",
  )
}

/** Takes a result of `withGrace`. Errors: SqlError. */
export function windowsOf({ window, emit }: Select): Windows | undefined {
  if (window === undefined) return undefined
  const { at, sizeMs, advanceMs, graceMs = defaultGraceMs(sizeMs) } = window
  // The option takes no duration as long as `untilTheEnd`.
  const grace = graceMs === untilTheEnd ? 0 : graceMs
  const options = { grace, emit: emit?.name === "FINAL" ? "final" : "changes" } as const
  try {
    if (window.isSession) return { ...session(sizeMs, options), graceMs }
    return { ...(at.name === "HOPPING" ? hopping(sizeMs, advanceMs, options) : tumbling(sizeMs, options)), graceMs }
  } catch (error) {
    throw error instanceof TopologyError ? new SqlError(at, error.message) : error
  }
}

/** No topic can have this name. */
const endTopicOf = ({ alias }: Join): string => `the end of the join with ${alias.name}`

/** The records that tell the joins of a pull query that their input has ended. Each join feeds the next one. */
export const endRecordsOf = ({ emit, joins }: Select): ConsumerRecord[] =>
  joins
    .filter(({ within }) => emit === undefined && within !== undefined)
    .map(endTopicOf)
    .map((topic) => ({ topic, partition: 0, offset: 0n, timestamp: 0, headers: [], key: null, value: null }))

/** Joins two streams in a pull query. Records without a partner are sent at the join's record of `endRecordsOf`. */
export function joinUntilTheEnd(
  join: Join,
  streams: readonly RowStream[],
  joiner: (left: Row | null, right: Row | null) => Row,
  options: object,
): RowStream {
  const [left, right] = [streams[0]!.flow, streams[1]!.flow]
  const name = endTopicOf(join)
  const codec = binaryCodec as never
  const end = left.graph.add(sourceNode(name, [{ name, isInternal: false, key: codec, value: codec }]))
  const { before, after } = join.within!
  if (join.kind !== "rightJoin")
    return new Stream(joinWithStream(join.kind, left, right, joiner as Joiner, { ...options, before, after }, end))
  const exchanged: Joiner = (one, other) => joiner(other as Row | null, one as Row)
  return new Stream(
    joinWithStream("leftJoin", right, left, exchanged, { ...options, before: after, after: before }, end),
  )
}
