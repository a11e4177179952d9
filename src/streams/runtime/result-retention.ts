/**
 * Chooses the retention of a new topic for results, of a topology or of a query.
 *
 * A result has the time of its source record, and retention counts from that time. With the default, the results of old
 * records would be deleted a few minutes after they are written.
 */
import type { Admin } from "../../client/admin/admin.js"
import type { ConsumerRecord } from "../../client/record.js"
import { ClientError } from "../../client/errors.js"
import { isRegistryUnavailable } from "../../client/schema-errors.js"
import { type RecordDecoder, Refused } from "../engine/record-decoder.js"

const dayMs = 86_400_000
/** Kafka's default. */
const usualMs = 7 * dayMs
/** Ages count in whole days, so this leaves the oldest result at least one day. */
const keptAfterAgeMsMin = 2 * dayMs

export interface Retention {
  /** Infinity: records are not deleted by their time. */
  readonly ms: number
  /** The topic does not have this from the defaults of the cluster. */
  readonly isOwn: boolean
  /** The broker replaces the times of records. */
  readonly usesAppendTime: boolean
}

export interface ResultSource {
  /** Undefined: not known. */
  readonly retention: Retention | undefined
  /** How much older than its record the time of a result is at most. */
  readonly ageMs: number
}

/** Not every broker describes its settings. */
function unreadable(error: unknown): [] {
  if (error instanceof ClientError && !error.retriable) return []
  throw error
}

/** Leaves out the topics whose settings cannot be read. Errors: those of the admin client. */
export async function retentionsOf(admin: Admin, topics: readonly string[]): Promise<Map<string, Retention>> {
  const keys = ["retention.ms", "cleanup.policy", "message.timestamp.type"]
  const retentions = new Map<string, Retention>()
  const results = await admin.describeConfigs(topics.map((name) => ({ type: "topic", name, keys }))).catch(unreadable)
  for (const described of results) {
    if (described.error !== undefined) continue
    const [time, policy, type] = keys.map((key) => described.configs.find(({ name }) => name === key))
    const deletes = policy?.value?.includes("delete") !== false
    const ms = Number(time?.value ?? usualMs)
    retentions.set(described.name, {
      ms: deletes && ms >= 0 ? ms : Number.POSITIVE_INFINITY,
      isOwn: (deletes ? time : policy)?.source === "topic",
      usesAppendTime: type?.value === "LogAppendTime",
    })
  }
  return retentions
}

/** Undefined: the record has no results. Errors: SchemaRegistryError in an outage. */
export async function resultTimeOf(decoder: RecordDecoder, record: ConsumerRecord): Promise<number | undefined> {
  const decoded = await decoder.decode(record)
  if (decoded instanceof Refused) {
    if (isRegistryUnavailable(decoded.error)) throw decoded.error
    return undefined
  }
  const timed = decoder.timed(record, decoded, record.timestamp, Number.POSITIVE_INFINITY)
  return timed instanceof Refused ? undefined : timed?.timestamp
}

/**
 * Returns `retention.ms` with which each result is kept as long as its source record, and for `minimumMs`. Undefined:
 * `defaultMs` does that. A source with a shorter retention does not shorten that of the result.
 */
export function resultRetention(
  sources: readonly ResultSource[],
  minimumMs: number | undefined,
  defaultMs = usualMs,
): number | undefined {
  let longestMs = minimumMs ?? 0
  for (const { retention, ageMs } of sources) {
    const days = Math.floor(ageMs / dayMs)
    if (minimumMs === undefined && days === 0 && !retention?.isOwn) continue
    const ownMs = retention?.ms ?? defaultMs
    const keptMs = days === 0 ? ownMs : days * dayMs + Math.max(ownMs, keptAfterAgeMsMin)
    if (minimumMs !== undefined || keptMs > defaultMs) longestMs = Math.max(longestMs, keptMs)
  }
  if (longestMs === 0) return undefined
  return longestMs > Number.MAX_SAFE_INTEGER ? -1 : longestMs
}
