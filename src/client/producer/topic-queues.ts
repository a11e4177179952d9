/**
 * Keeps the queue of each partition that a producer writes to, and drops those of idle topics when they are many.
 *
 * A new queue numbers its batches from 0, and a broker would take them for repetitions. So a queue is dropped only if
 * its producer id and epoch are not used again.
 */
import type { KeylessTurn } from "./keyless-turn.js"
import { PartitionQueue } from "./partition-queue.js"

/** With fewer topics, none is dropped. */
export const keptTopicsMin = 64

export interface TopicQueuesOptions {
  readonly isIdle: (topic: string) => boolean
  /** See `Sender.retire`. */
  readonly retire: (queue: PartitionQueue) => boolean
}

export class TopicQueues {
  readonly #queues = new Map<string, (PartitionQueue | undefined)[]>()
  /** By topic. */
  readonly keyless: Map<string, KeylessTurn> = new Map()
  #sweepAt: number = keptTopicsMin

  constructor(private readonly options: TopicQueuesOptions) {}

  get topics(): Iterable<string> {
    return this.#queues.keys()
  }

  get(topic: string): readonly (PartitionQueue | undefined)[] | undefined {
    return this.#queues.get(topic)
  }

  getOrAdd(topic: string, partition: number): PartitionQueue {
    let queues = this.#queues.get(topic)
    if (queues === undefined) {
      if (this.#queues.size >= this.#sweepAt) this.#sweep()
      this.#queues.set(topic, (queues = []))
    }
    return (queues[partition] ??= new PartitionQueue(topic, partition))
  }

  #sweep(): void {
    const { isIdle, retire } = this.options
    for (const [topic, queues] of this.#queues) {
      if (!isIdle(topic) || !queues.every((queue) => queue === undefined || (queue.isEmpty && retire(queue)))) continue
      this.#queues.delete(topic)
      this.keyless.delete(topic)
    }
    this.#sweepAt = Math.max(keptTopicsMin, 2 * this.#queues.size)
  }
}
