/** Reads the sources of a push query that joins streams with tables, in the order in which a saved query does. */
import type { Position } from "../../client/admin/positions.js"
import type { Writer } from "../../streams/plan/graph.js"
import { Arrivals } from "../../streams/runtime/arrivals.js"
import type { LocalQuery } from "../../streams/sql/local-query.js"
import type { QuerySession } from "./contract.js"
import { type Batch, mergedRecords } from "./merged-reader.js"

/** The tables are read at least this often, also while the streams have no records. */
const idleMsMax = 1000

/** By topic: an offset for each partition. */
type Ends = ReadonlyMap<string, readonly bigint[]>

export interface JoinedTopics {
  readonly streams: ReadonlyMap<string, Position>
  readonly tables: ReadonlyMap<string, Position>
  readonly writers: ReadonlyMap<string, Writer>
}

/** A record of a stream follows all records that the tables had before it, whatever their times are. */
export async function* joinedRecords(
  session: QuerySession,
  { streams, tables, writers }: JoinedTopics,
  signal: AbortSignal,
  local: Pick<LocalQuery, "timeOf" | "joinedMs">,
): AsyncGenerator<Batch> {
  const { env, admin, say } = session
  const { clock } = env
  const options = {
    isReadCommitted: true,
    partitionCount: () => undefined,
    say: (line: string) => say(`note: ${line}`),
  }
  const ofStreams = new Arrivals(env, admin, { ...options, writers: new Map() })
  const ofTables = new Arrivals(env, admin, { ...options, writers })
  const endsOf = async (arrivals: Arrivals, topics: ReadonlyMap<string, unknown>): Promise<Ends> =>
    new Map(await Promise.all([...topics.keys()].map(async (topic) => [topic, await arrivals.endsOf(topic)] as const)))
  const close = (): void => ofTables.close()
  signal.addEventListener("abort", close)

  const rows = mergedRecords(session, tables, true, signal, local.timeOf)
  let table: Batch | undefined
  /** The records of the streams before `ends` existed at `wallMs`, and the tables have been read for them. */
  let admitted: { readonly wallMs: number; readonly ends: Ends } | undefined
  let unjoined: { readonly wallMs: number; readonly ends: Ends } | undefined
  local.joinedMs = -1
  const startMs = clock.wallMs()
  try {
    let isFirst = true
    for await (const batch of mergedRecords(session, streams, true, signal, local.timeOf)) {
      // The first batch has no records. It tells the caller that the positions are fixed.
      if (isFirst) yield { ...batch, isAtEnd: false }
      if (isFirst && batch.isAtEnd) local.joinedMs = startMs
      isFirst = false
      const wallMs = clock.wallMs()
      const isAdmitted =
        admitted !== undefined &&
        batch.records.every(({ topic, partition, offset }) => offset < (admitted!.ends.get(topic)![partition] ?? 0n))
      if (!isAdmitted || (batch.isAtEnd && Math.abs(wallMs - admitted!.wallMs) >= idleMsMax)) {
        admitted = { wallMs, ends: await endsOf(ofStreams, streams) }
        unjoined ??= admitted
        for (const ends = await endsOf(ofTables, tables); !table?.hasReached(ends); ) {
          const next = await rows.next()
          if (next.done) return
          table = next.value
          yield { ...table, isAtEnd: false }
        }
      }
      yield batch
      if (unjoined === undefined || !batch.hasReached(unjoined.ends)) continue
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
