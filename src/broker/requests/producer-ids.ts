/**
 * Assigns producer ids from blocks of the controller.
 *
 * No id is assigned twice: a block belongs to this broker when its record is committed, and the rest of a block is
 * never used after a stop. If the metadata was restored from an older copy, the logs of this broker contain larger ids;
 * the controller learns this before clients are served.
 * Source: Kafka's ProducerIdManager, KIP-730.
 */
import type { ProducerId, ProducerIdBlock } from "../../core/base/ids.js"
import type { Logger } from "../../core/env/env.js"

export interface ProducerIdsOptions {
  readonly log: Logger
  /**
   * Resolves with a block that was never assigned, or undefined if there is none at present. Controllers of Apache
   * Kafka ignore the reported id.
   */
  readonly allocate: (usedProducerId: ProducerId) => Promise<ProducerIdBlock | undefined>
  /** The largest id in this broker's logs; -1 without one. */
  readonly largestUsed: () => ProducerId
}

/** Number of blocks that are requested in a row to get above the ids in use. */
export const blocksAtOnceMax = 200
/** Attempts of a start to get a needed block, before it continues without. */
export const startTriesMax = 3

export class ProducerIds {
  #next: ProducerId = 0
  #end: ProducerId = 0
  #fetching: Promise<void> | undefined

  constructor(private readonly options: ProducerIdsOptions) {}

  /** Undefined: no block is available at present, and the client retries. */
  async next(): Promise<ProducerId | undefined> {
    if (this.#next === this.#end) await this.#fetch()
    // More requests may have waited than a block has ids.
    return this.#next < this.#end ? this.#next++ : undefined
  }

  /**
   * Called when the broker applies metadata in which this is the next id. Resolves when the controller assigns no id in
   * use, as far as this broker knows.
   */
  async onMetadata(nextProducerId: ProducerId): Promise<void> {
    const used = Math.max(this.options.largestUsed(), this.#end - 1)
    if (used < nextProducerId) return
    // Another broker may also get the rest of this block.
    this.#next = this.#end
    this.options.log.log(
      "warn",
      "producer ids are in use that the metadata has not assigned: the metadata is an older copy, a client has invented an id, or the records are from a mirror",
      {
        largestInUse: used,
        nextProducerId,
      },
    )
    for (let tries = 0; tries < startTriesMax && this.#next === this.#end; tries++) await this.#fetch()
  }

  #fetch(): Promise<void> {
    this.#fetching ??= this.#fetchAbove(Math.max(this.options.largestUsed(), this.#end - 1)).finally(() => {
      this.#fetching = undefined
    })
    return this.#fetching
  }

  async #fetchAbove(used: ProducerId): Promise<void> {
    const { allocate, log } = this.options
    for (let blocks = 1; ; blocks++) {
      const block = await allocate(used)
      if (block === undefined) return
      const { firstProducerId, count } = block
      const isAbove = firstProducerId > used
      // Further blocks would not reach it: a client has invented its id.
      const isOutOfReach = used - firstProducerId >= count * (blocksAtOnceMax - blocks)
      if (!isAbove && !isOutOfReach) continue
      if (!isAbove)
        log.log("warn", "new producer ids are far below one in the logs: a client may have invented it", {
          firstProducerId,
          largestInUse: used,
        })
      this.#next = firstProducerId
      this.#end = firstProducerId + count
      return
    }
  }
}
