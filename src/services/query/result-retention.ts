/** Finds what the retention of the topic of a new query depends on: the retentions of its sources, and their times. */
import { Topology } from "../../streams/dsl/topology.js"
import { type ResultSource, resultTimeOf, retentionsOf } from "../../streams/runtime/result-retention.js"
import type { Definition } from "../../streams/sql/definitions.js"
import { type SchemaAccess, Sources } from "../../streams/sql/sources.js"
import type { QuerySession } from "./contract.js"
import { mergedRecords } from "./merged-reader.js"

/** The first records of a source, in which its oldest time is looked for. */
const sampledRecordsMax = 10_000

/** How much older than its record a time in the column of a source is at most. */
async function ageOf(
  session: QuerySession,
  source: Definition,
  access: SchemaAccess,
  signal: AbortSignal,
): Promise<number> {
  const sources = new Sources(new Topology(), {}, access)
  sources.rows(source, 1, "sample")
  const decoder = sources.timeDecoders().get(source.topic)
  if (decoder === undefined) return 0
  let [ageMs, count] = [0, 0]
  for await (const { records } of mergedRecords(
    session,
    new Map([[source.topic, { kind: "earliest" }]]),
    "sample",
    signal,
  )) {
    for (const record of records)
      ageMs = Math.max(ageMs, record.timestamp - ((await resultTimeOf(decoder, record)) ?? record.timestamp))
    count += records.length
    if (count >= sampledRecordsMax) break
  }
  return ageMs
}

export async function resultSources(
  session: QuerySession,
  definitions: readonly Definition[],
  access: SchemaAccess,
  signal: AbortSignal,
): Promise<ResultSource[]> {
  const sources: ResultSource[] = []
  for (const source of definitions.filter(({ isTable }) => !isTable)) {
    const retention = (await retentionsOf(session.admin, [source.topic])).get(source.topic)
    sources.push({ retention, ageMs: await ageOf(session, source, access, signal) })
  }
  return sources
}
