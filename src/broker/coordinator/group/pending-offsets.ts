/**
 * The offsets of a shard that were committed in transactions which have not ended yet.
 *
 * They replace the committed offsets if their transaction is committed, unless a newer offset of the partition counts
 * already. A deleted offset is deleted in all transactions. Source: Kafka's OffsetMetadataManager.
 */
import type { GroupRecordOf } from "./group-records.js"

type OffsetRecord = GroupRecordOf<"OffsetCommit">

interface PendingOffset {
  readonly record: OffsetRecord
  /** Position among all pending offsets: a higher number is newer. */
  readonly order: number
  isOutdated: boolean
}

/** Names of topics have no slash. */
const keyOf = ({ group, topic, partition }: OffsetRecord["key"]): string => `${partition}/${topic}/${group}`

export class PendingOffsets {
  /** By producer id, then by partition of a group. */
  readonly #transactions = new Map<number, Map<string, PendingOffset>>()
  #added = 0

  get isEmpty(): boolean {
    return this.#transactions.size === 0
  }

  add(record: OffsetRecord, producerId: number): void {
    let offsets = this.#transactions.get(producerId)
    if (offsets === undefined) this.#transactions.set(producerId, (offsets = new Map()))
    offsets.set(keyOf(record.key), { record, order: this.#added++, isOutdated: false })
  }

  /** An offset of the partition was committed or deleted outside of these transactions. */
  replay({ key, value }: OffsetRecord): void {
    if (this.isEmpty) return
    const name = keyOf(key)
    if (value === null) for (const offsets of this.#transactions.values()) offsets.delete(name)
    else this.#outdate(name, this.#added)
  }

  /** Marks the offsets of the partition that are older than `order`. */
  #outdate(key: string, order: number): void {
    for (const offsets of this.#transactions.values()) {
      const pending = offsets.get(key)
      if (pending !== undefined && pending.order < order) pending.isOutdated = true
    }
  }

  /** The transaction has ended: forgets its offsets and returns those that replace committed ones. */
  end(producerId: number, isCommit: boolean): OffsetRecord[] {
    const offsets = this.#transactions.get(producerId)
    this.#transactions.delete(producerId)
    if (offsets === undefined || !isCommit) return []
    const valid = [...offsets].filter(([, { isOutdated }]) => !isOutdated)
    for (const [key, { order }] of valid) this.#outdate(key, order)
    return valid.map(([, { record }]) => record)
  }

  has(group: string, topic: string, partition: number): boolean {
    if (this.isEmpty) return false
    const key = keyOf({ group, topic, partition })
    for (const offsets of this.#transactions.values()) if (offsets.has(key)) return true
    return false
  }

  hasOfTopic(key: OffsetRecord["key"], topicId: string): boolean {
    return [...this.#transactions.values()].some(
      (offsets) => offsets.get(keyOf(key))?.record.value?.topicId === topicId,
    )
  }

  /** The partitions with pending offsets. A partition can occur several times. */
  *keys(): Generator<OffsetRecord["key"]> {
    for (const offsets of this.#transactions.values()) for (const { record } of offsets.values()) yield record.key
  }

  hasGroup(groupId: string): boolean {
    for (const { group } of this.keys()) if (group === groupId) return true
    return false
  }

  /** The partitions of a group with pending offsets. */
  of(groupId: string): OffsetRecord["key"][] {
    const found = new Map<string, OffsetRecord["key"]>()
    for (const key of this.keys()) if (key.group === groupId) found.set(keyOf(key), key)
    return [...found.values()]
  }
}
