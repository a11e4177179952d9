/**
 * Keeps the changelog records of an at-least-once application until the results before them are stored.
 *
 * After a crash, records are processed again with the stores that the changelogs give. If a store already showed a
 * record as done, for example as a duplicate or as a deleted row, its result would never be sent.
 */
import type { OutputRecord } from "../engine/contract.js"

/** At this size the application commits early. */
const bytesMax = 32 << 20
/** Memory of a record beside its key and value. */
const recordBytes = 300

export class DeferredChanges {
  #byTopic = new Map<string, OutputRecord[]>()
  #bytes = 0

  /** `changelogs`: in the order of their operators. */
  constructor(private readonly changelogs: ReadonlySet<string>) {}

  get isFull(): boolean {
    return this.#bytes >= bytesMax
  }

  add(record: OutputRecord): void {
    const records = this.#byTopic.get(record.topic)
    if (records === undefined) this.#byTopic.set(record.topic, [record])
    else records.push(record)
    this.#bytes += recordBytes + (record.key?.length ?? 0) + (record.value?.length ?? 0)
  }

  /** Removes all records. Each list must be stored before the next, because a later store is a result too. */
  take(): OutputRecord[][] {
    const byTopic = this.#byTopic
    this.#byTopic = new Map()
    this.#bytes = 0
    return [...this.changelogs].reverse().flatMap((topic) => (byTopic.has(topic) ? [byTopic.get(topic)!] : []))
  }
}
