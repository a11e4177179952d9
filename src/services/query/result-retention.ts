/**
 * Chooses the retention of the topic of a new query.
 *
 * A result has the time of its source record, and retention counts from that time. With the default, the results of old
 * records would be deleted a few minutes after they are written.
 */
import { Topology } from "../../streams/dsl/topology.js"
import { Refused } from "../../streams/engine/record-decoder.js"
import type { Definition } from "../../streams/sql/definitions.js"
import { type SchemaAccess, Sources } from "../../streams/sql/sources.js"
import type { QuerySession } from "./contract.js"
import { mergedRecords } from "./merged-reader.js"

const dayMs = 86_400_000
/** Kafka's default. A source with a shorter retention does not shorten that of the result. */
const usualMs = 7 * dayMs
/** The first records of a source, in which its oldest time is looked for. */
const sampledRecordsMax = 10_000

/** How much older than its record a time in the column of a source is at most, in whole days. */
async function ageOf(
  session: QuerySession,
  source: Definition,
  access: SchemaAccess,
  signal: AbortSignal,
): Promise<number> {
  const sources = new Sources(new Topology(), {}, access)
  sources.rows(source, 1, "sample", false, false)
  const decoder = sources.timeDecoders().get(source.topic)
  if (decoder === undefined) return 0
  let [ageMs, count] = [0, 0]
  for await (const { records } of mergedRecords(
    session,
    new Map([[source.topic, { kind: "earliest" }]]),
    false,
    signal,
  )) {
    for (const record of records) {
      const decoded = await decoder.decode(record)
      const timed = decoded instanceof Refused ? decoded : decoder.timed(record, decoded, 0, Number.POSITIVE_INFINITY)
      if (timed !== undefined && !(timed instanceof Refused))
        ageMs = Math.max(ageMs, record.timestamp - timed.timestamp)
    }
    count += records.length
    if (count >= sampledRecordsMax) break
  }
  return Math.floor(ageMs / dayMs) * dayMs
}

/**
 * Returns `retention.ms` with which each result is kept as long as its source record, and for `minimumMs`. Undefined:
 * the default of the cluster does that.
 */
export async function resultRetention(
  session: QuerySession,
  sources: readonly Definition[],
  minimumMs: number | undefined,
  access: SchemaAccess,
  signal: AbortSignal,
): Promise<number | undefined> {
  let longestMs = minimumMs ?? 0
  for (const source of sources.filter(({ isTable }) => !isTable)) {
    const [described] = await session.admin.describeConfigs([
      { type: "topic", name: source.topic, keys: ["retention.ms"] },
    ])
    const own = described!.error === undefined ? described!.configs[0] : undefined
    const ownMs = Number(own?.value ?? usualMs)
    const ageMs = await ageOf(session, source, access, signal)
    if (minimumMs === undefined && ageMs === 0 && own?.source !== "topic") continue
    if (ownMs < 0) return -1
    if (minimumMs !== undefined || ownMs + ageMs > usualMs) longestMs = Math.max(longestMs, ownMs + ageMs)
  }
  return longestMs === 0 ? undefined : longestMs
}
