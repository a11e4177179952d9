/** Ends the operation of a sent record when the record is stored or has failed. */
import type { Stored } from "../errors.js"
import type { QueuedDelivery } from "./deliveries.js"
import type { PartitionQueue } from "./partition-queue.js"
import type { Operation } from "../tracing/operation.js"

export class TracedDelivery implements QueuedDelivery {
  queue: PartitionQueue | undefined

  constructor(
    private readonly inner: QueuedDelivery,
    private readonly operation: Operation,
  ) {}

  delivered(baseOffset: number, index: number, timestamp: number): void {
    this.operation.at(this.queue!.partition, baseOffset < 0 ? -1 : baseOffset + index)
    this.#end().delivered(baseOffset, index, timestamp)
  }

  failed(error: Error, stored?: Stored): void {
    this.operation.fail(error)
    this.#end().failed(error, stored)
  }

  #end(): QueuedDelivery {
    this.operation.end()
    this.inner.queue = this.queue
    return this.inner
  }
}
