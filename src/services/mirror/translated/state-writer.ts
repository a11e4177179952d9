/**
 * Writes the progress and the runs of a session, so that only the latest session can change them.
 *
 * With transactions, the destination fences earlier sessions. Without them, each record names the offset that follows
 * the session's previous record. It counts only if it is stored there, and the first records of a new session take
 * these offsets.
 */
import { batchRecordCount } from "../../../core/protocol/batch-header.js"
import type { BatchWriter, Delivery } from "./batch-writer.js"
import { batchesOf } from "./batches.js"
import type { Link } from "./link.js"
import {
  type Entries,
  expectedOffsetHeader,
  json,
  keys,
  progressPartition,
  runsPartition,
  stateTopicOf,
} from "./stored-state.js"

export class StateWriter {
  /** By partition: the offset after the last record of this session. */
  readonly #ends: number[] = []

  constructor(
    private readonly link: Link,
    private readonly writer: BatchWriter,
  ) {}

  /** Fences the earlier sessions. All that they have stored is before the returned offsets. */
  async begin(report: Buffer): Promise<{ readonly pagesEnd: number; readonly progressEnd: number }> {
    await this.writer.begin()
    await this.write([[keys.runner, null]], [[keys.runner, report]])
    await this.writer.commit()
    return { pagesEnd: this.#ends[runsPartition]!, progressEnd: this.#ends[progressPartition]! }
  }

  /** Errors: those of the BatchWriter; Error if the records do not count. */
  async write(pages: Entries, progress: Entries): Promise<void> {
    const both = [[runsPartition, pages] as const, [progressPartition, progress] as const]
    // Without a transaction, progress must not be stored before its runs.
    for (const parts of this.link.settings.isExactlyOnce ? [both] : both.map((each) => [each])) {
      const deliveries = parts.map(([partition, entries]) => this.#deliveryOf(partition, entries))
      await this.writer.write(deliveries)
      for (const each of deliveries) this.#advance(each)
    }
  }

  #expectedOffset(partition: number): number | undefined {
    return this.link.settings.isExactlyOnce ? undefined : this.#ends[partition]
  }

  #deliveryOf(partition: number, entries: Entries): Delivery {
    const { definition, env } = this.link
    const first = this.#expectedOffset(partition)
    const records = entries.map(([key, value], index) => ({
      ...{ key: Buffer.from(key), value },
      headers: first === undefined ? [] : [{ key: expectedOffsetHeader, value: json(first + index) }],
    }))
    const batches = batchesOf(records, Math.floor(env.clock.wallMs()))
    return { topic: stateTopicOf(definition), partition, batches, offsets: [] }
  }

  #advance({ partition, batches, offsets }: Delivery): void {
    for (const [index, offset] of offsets.entries()) {
      if (offset !== (this.#expectedOffset(partition) ?? offset))
        throw new Error("another runner has written to the state of the mirror, or a request was repeated")
      this.#ends[partition] = offset + batchRecordCount(batches[index]!.bytes)
    }
  }
}
