/** Finds the age of the oldest committed record that is not in the object store, for the logs that a broker leads. */
import type { Offset } from "../../core/base/ids.js"
import { batchMaxTimestamp } from "../../core/protocol/batch-header.js"
import type { RequestOf } from "../../core/protocol/message.js"
import type { endBackup } from "../../core/protocol/messages/store-backup.js"
import type { Partition } from "../replication/partition.js"
import { inMemory } from "../replication/replica-copy.js"
import { problemOf } from "./backup-store.js"
import type { BackupContext } from "./context.js"

export class UnsavedAge {
  /** No record from `endOffset` on was committed before the monotonic time, as far as this broker knows. */
  readonly #saved = new WeakMap<Partition, { readonly endOffset: Offset; readonly atMs: number }>()
  readonly #timestamps = new WeakMap<Partition, { readonly offset: Offset; readonly timestamp: number }>()

  constructor(private readonly context: BackupContext) {}

  takeIn({ saved }: RequestOf<typeof endBackup>): void {
    const { env, image, replicas } = this.context
    const nowMs = env.clock.monotonicMs()
    for (const { topicId, partition, endOffset, ageMs } of saved) {
      const replica = replicas.partition(image().topicNames.get(topicId) ?? "", partition)
      if (replica !== undefined) this.#saved.set(replica, { endOffset, atMs: nowMs - Math.max(0, ageMs) })
    }
  }

  /** With backups: the time since the cut after which the record was committed. 0: all records are saved. */
  sinceBackupMs(partition: Partition): number {
    const nowMs = this.context.env.clock.monotonicMs()
    const saved = this.#saved.get(partition) ?? { endOffset: 0, atMs: nowMs }
    const isSaved = partition.highWatermark <= Math.max(saved.endOffset, partition.logStartOffset)
    this.#saved.set(partition, isSaved ? { endOffset: saved.endOffset, atMs: nowMs } : saved)
    return isSaved ? 0 : nowMs - saved.atMs
  }

  /** Without backups: by the timestamp of the first batch that is in no remote segment. Undefined: unknown. */
  async sinceTimestampMs(partition: Partition): Promise<number | undefined> {
    const { env, tiering } = this.context
    if (!partition.log.config.remoteStorage) return undefined
    const { copiedEnd: offset, isInformedLeader } = tiering.replicaOf(partition)
    if (!isInformedLeader) return undefined
    if (offset >= partition.highWatermark) return 0
    if (this.#timestamps.get(partition)?.offset !== offset) {
      const read = await partition.log.read(offset, { maxBytes: 1 })
      if (!read.ok) return undefined
      const batch = await inMemory(read.payloads, read.bytes)
        .catch(problemOf)
        .finally(() => read.release())
      if (typeof batch === "string" || batch.length === 0) return undefined
      const timestamp = batchMaxTimestamp(batch)
      this.#timestamps.set(partition, { offset, timestamp: timestamp < 0 ? env.clock.wallMs() : timestamp })
    }
    return Math.max(0, env.clock.wallMs() - this.#timestamps.get(partition)!.timestamp)
  }
}
