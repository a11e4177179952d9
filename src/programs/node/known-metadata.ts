/**
 * The newest metadata that a node knows: that of its log, or later committed metadata that its full disk cannot store.
 *
 * A broker frees space only by the present settings, and needs space to store them. So while its metadata log is full,
 * it reads them into memory. That image is in use until the log has caught up with it.
 */
import { emptyImage, type MetadataImage } from "../../broker/metadata/image.js"
import type { MetadataRecord } from "../../broker/metadata/records.js"
import { replayBatch } from "../../broker/metadata/replay.js"
import type { CommittedEnd, CommittedPart } from "../../broker/raft/committed-reader.js"
import type { MetadataLog } from "../../broker/raft/metadata-log.js"
import type { Env } from "../../core/env/env.js"

/**
 * Metadata records that are applied in one turn of the event loop, so that heartbeats, votes and fetches do not wait
 * longer.
 */
export const metadataRecordsPerTurn = 200

export interface Images {
  readonly committed: MetadataImage
  /** With the records that are not committed yet. */
  readonly head: MetadataImage
}

export interface KnownMetadataOptions {
  readonly env: Pick<Env, "log" | "longWork">
  readonly stored: Images
  readonly log: Pick<MetadataLog, "isFull" | "readCommitted">
  readonly decode: (values: readonly Buffer[]) => MetadataRecord[]
  /** `committed` has changed by metadata that is not stored. */
  readonly onRead: () => void
}

export class KnownMetadata implements Images {
  #unstored: MetadataImage | undefined
  #isReading = false

  constructor(private readonly options: KnownMetadataOptions) {}

  get committed(): MetadataImage {
    return this.#newer ?? this.options.stored.committed
  }

  get head(): MetadataImage {
    return this.#newer ?? this.options.stored.head
  }

  get #newer(): MetadataImage | undefined {
    if (this.#unstored !== undefined && this.#unstored.offset <= this.options.stored.committed.offset)
      this.#unstored = undefined
    return this.#unstored
  }

  /** Follows the leader until the log has room. A call during another one does nothing. Rejects only with a defect. */
  async readWhileFull(): Promise<void> {
    if (this.#isReading) return
    this.#isReading = true
    const { env, log, onRead } = this.options
    env.log.log("warn", "the disk has no room for metadata: this node reads it into memory until it has")
    let image = this.committed
    let end: CommittedEnd = { endOffset: image.offset + 1, epoch: Math.max(0, image.epoch) }
    while (log.isFull) {
      const part = await log.readCommitted(end)
      if (part === undefined) continue
      image = await this.#replay(image, part)
      end = part.end
      if (!log.isFull || image.offset <= this.committed.offset) continue
      this.#unstored = image
      onRead()
    }
    this.#isReading = false
  }

  async #replay(before: MetadataImage, { snapshot, batches, end }: CommittedPart): Promise<MetadataImage> {
    if (snapshot !== undefined)
      return {
        ...(await this.#inSteps(emptyImage, snapshot, 0, end.epoch)),
        offset: end.endOffset - 1,
        epoch: end.epoch,
      }
    let image = before
    for (const { values, baseOffset, epoch } of batches) image = await this.#inSteps(image, values, baseOffset, epoch)
    return image
  }

  async #inSteps(
    before: MetadataImage,
    values: readonly Buffer[],
    offset: number,
    epoch: number,
  ): Promise<MetadataImage> {
    const { env, decode } = this.options
    let image = before
    for (let from = 0; from < values.length; from += metadataRecordsPerTurn) {
      image = replayBatch(image, decode(values.slice(from, from + metadataRecordsPerTurn)), offset + from, epoch)
      if (env.longWork.mustPause()) await env.longWork.pause()
    }
    return image
  }
}
