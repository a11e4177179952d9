/** Reads the sources of a push query that joins streams with tables, in the order in which a saved query does. */
import type { Position } from "../../client/admin/positions.js"
import type { ConsumerRecord } from "../../client/record.js"
import type { Writer } from "../../streams/plan/graph.js"
import { Arrivals } from "../../streams/runtime/arrivals.js"
import type { LocalQuery } from "../../streams/sql/local-query.js"
import type { QuerySession } from "./contract.js"
import { type Batch, mergedRecords } from "./merged-reader.js"

/** The tables are read at least this often, also while the streams have no records. */
const idleMsMax = 1000
/** Somebody watches the rows, and nothing is stored. So the query waits only briefly for a writer that does not run. */
const absenceMsMax = 5_000

/** By topic: an offset for each partition. */
type Ends = ReadonlyMap<string, readonly bigint[]>

export interface JoinedTopics {
  readonly streams: ReadonlyMap<string, Position>
  readonly tables: ReadonlyMap<string, Position>
  readonly writers: ReadonlyMap<string, Writer>
}

const crowdedNote =
  "note: the earlier rows of the table do not fit into memory, so the records are joined in the order of their times. " +
  "One that is far out of this order can meet a wrong row, or none"

/**
 * A record of a stream follows all records that the tables had before it, whatever their times are. Only if the history
 * of a table needs too much memory, it follows as soon as the tables have passed its time.
 */
export async function* joinedRecords(
  session: QuerySession,
  { streams, tables, writers }: JoinedTopics,
  signal: AbortSignal,
  local: Pick<LocalQuery, "timeOf" | "joinedMs" | "isCrowded">,
): AsyncGenerator<Batch> {
  const { env, admin, say } = session
  const { clock } = env
  const options = {
    partitionCount: () => undefined,
    say: (line: string) => say(`note: ${line}`),
  }
  const ofStreams = new Arrivals(env, admin, { ...options, writers: new Map() })
  const ofTables = new Arrivals(env, admin, { ...options, writers, absenceMsMax })
  const endsOf = async (arrivals: Arrivals, topics: ReadonlyMap<string, unknown>): Promise<Ends> => {
    // Only the open transactions of a table are waited for.
    const isStable = arrivals === ofStreams
    const ends = topics.keys().map(async (topic) => [topic, await arrivals.endsOf(topic, isStable)] as const)
    return new Map(await Promise.all(ends))
  }
  const close = (): void => ofTables.close()
  signal.addEventListener("abort", close)

  const rows = mergedRecords(session, tables, "follow", signal, local.timeOf)
  let table: Batch | undefined
  let tableMs = -1
  let wasCrowded = false

  /** Reads the tables up to `ends`, and then returns the batch of the streams. */
  async function* afterTables(batch: Batch, ends: Ends): AsyncGenerator<Batch> {
    let waiting = batch.records
    while (!table?.hasReached(ends)) {
      if (local.isCrowded && waiting.length > 0) {
        if (!wasCrowded) say(crowdedNote)
        wasCrowded = true
        const times = await Promise.all(waiting.map(local.timeOf))
        const later = times.findIndex((time) => time >= tableMs)
        const count = later < 0 ? waiting.length : later
        yield { ...batch, records: waiting.slice(0, count), isAtEnd: false }
        local.joinedMs = times.slice(Math.min(count, times.length - 1)).reduce((one, other) => Math.min(one, other))
        waiting = waiting.slice(count)
      }
      if (wasCrowded && waiting.length === 0 && !batch.isAtEnd) return
      if (wasCrowded && waiting.length === 0) local.joinedMs = clock.wallMs()
      const next = await rows.next()
      if (next.done) return
      table = next.value
      if (table.records.length > 0) tableMs = await local.timeOf(table.records.at(-1)!)
      yield { ...table, isAtEnd: false }
    }
    yield { ...batch, records: waiting }
  }

  /** The records of the streams before `ends` existed at `wallMs`. They need the tables up to `tableEnds`. */
  let admitted: { readonly wallMs: number; readonly ends: Ends; readonly tableEnds: Ends } | undefined
  let unjoined: typeof admitted
  local.joinedMs = -1
  const startMs = clock.wallMs()
  try {
    for await (const batch of mergedRecords(session, streams, "follow", signal, local.timeOf)) {
      // The first batch has no records. It tells the caller that the positions are fixed.
      if (admitted === undefined) yield { ...batch, isAtEnd: false }
      if (admitted === undefined && batch.isAtEnd) local.joinedMs = startMs
      const wallMs = clock.wallMs()
      const isNew = ({ topic, partition, offset }: ConsumerRecord): boolean =>
        offset >= (admitted!.ends.get(topic)![partition] ?? 0n)
      if (!admitted || batch.records.some(isNew) || (batch.isAtEnd && Math.abs(wallMs - admitted.wallMs) >= idleMsMax))
        admitted = { wallMs, ends: await endsOf(ofStreams, streams), tableEnds: await endsOf(ofTables, tables) }
      unjoined ??= admitted
      // The tables wait for the first records of a backlog, whose times they may need.
      if (batch.records.length > 0 || batch.isAtEnd) yield* afterTables(batch, admitted.tableEnds)
      if (!batch.hasReached(unjoined.ends)) continue
      local.joinedMs = unjoined.wallMs
      unjoined = undefined
    }
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    signal.removeEventListener("abort", close)
    close()
    await rows.return(undefined)
  }
}
