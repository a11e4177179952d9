/** Reports objects that the metadata does not name, such as those of a trial restore. It deletes none. */
import { partitionPrefix } from "../../storage/tiered/remote-segment.js"
import type { ObjectCleanupOptions } from "./object-cleanup.js"
import type { PartitionSegments } from "./segment-shard.js"

const listIntervalMs = 24 * 3_600_000
/** So that the lists hardly delay the deletions. */
const partitionsPerRoundMax = 10

export class UnknownObjects {
  /** Monotonic time of the next list. */
  readonly #dueMs = new WeakMap<PartitionSegments, number>()
  #leftInRound = 0

  constructor(private readonly options: ObjectCleanupOptions) {}

  beginRound(): void {
    this.#leftInRound = partitionsPerRoundMax
  }

  /** Lists the objects of the partition if this is due. Errors: ObjectStoreError. */
  async look(known: PartitionSegments, isCurrent: () => boolean): Promise<void> {
    const { env, store, clusterPrefix, deleteDelayMs } = this.options
    const nowMs = env.clock.monotonicMs()
    if (!this.#dueMs.has(known)) this.#dueMs.set(known, nowMs + deleteDelayMs)
    if (nowMs < this.#dueMs.get(known)! || this.#leftInRound-- <= 0) return
    this.#dueMs.set(known, nowMs + listIntervalMs)
    const prefix = partitionPrefix(clusterPrefix, known.partition)
    const unknown = { objects: 0, bytes: 0, first: "" }
    // Segments are named before their upload, and this broker deletes none during a list.
    for (let page = await store.list(prefix); page.length > 0; page = await store.list(prefix, page.at(-1)!.key))
      for (const { key, bytes } of page) {
        if (known.segments.has(key.slice(-26, -4))) continue
        unknown.objects++
        unknown.bytes += bytes
        unknown.first ||= key
      }
    if (unknown.objects === 0 || known.sweep !== undefined || !isCurrent()) return
    const message = "the store has objects that __remote_log_metadata does not name; they are kept"
    env.log.log("warn", message, { topic: known.partition.topic, ...unknown })
  }
}
