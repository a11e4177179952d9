/** Calculates the ids under which `ottla_handled` remembers a record. They are part of the stored format. */
import { createHash } from "node:crypto"
import { headerPrefix } from "../consumer/group/failed-records.js"
import type { ConsumerRecord } from "../record.js"
import { lastingIdOf } from "../producer/event-ids.js"

interface ReadRecord {
  readonly group: string
  readonly topicId: string | undefined
  readonly record: ConsumerRecord
}

/**
 * Returns the id of the record, and after a redrive also that of the record of which it is a copy. The content is
 * a part of an id, because an offset is used again after an unclean election or a restore.
 */
export function recordIds({ group, topicId, record }: ReadRecord): string[] {
  const { topic, partition, offset, key, value, headers } = record
  const origin = (name: string): string | undefined =>
    headers.findLast((header) => header.key === headerPrefix + name)?.value?.toString()
  const places = new Set([`${partition} ${offset}`])
  if (origin("topic") === topic) places.add(`${origin("partition")} ${origin("offset")}`)
  return [...places].map((place) =>
    createHash("sha256")
      .update(JSON.stringify([group, topic, topicId, place, key?.length, value?.length]))
      .update(key ?? "")
      .update(value ?? "")
      .digest("hex")
      .slice(0, 32),
  )
}

/** Returns the id of a record from an outbox, which is the same at each offset and in each cluster. */
export function eventId({ group, record }: ReadRecord): string | undefined {
  const id = lastingIdOf(record)
  return (
    id &&
    createHash("sha256")
      .update(JSON.stringify([group, id, record.topic, record.key?.length]))
      .update(record.key ?? "")
      .update(record.value ?? "")
      .digest("hex")
      .slice(0, 32)
  )
}

/** Returns the id of a record with the program's own id. It omits the content, which a retry may change. */
export const ownId = ({ group, record }: ReadRecord, id: string): string =>
  createHash("sha256")
    .update(JSON.stringify([group, record.topic, id]))
    .digest("hex")
    .slice(0, 32)
