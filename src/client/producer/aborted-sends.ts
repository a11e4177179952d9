/**
 * Ends the sends whose signal aborts, and withdraws their records if no broker can have stored them.
 *
 * Each signal has one listener, however many records use it. Invariant: a withdrawn record is never sent again.
 */
import type { QueuedDelivery } from "./deliveries.js"
import type { PartitionQueue } from "./partition-queue.js"
import type { ProducerBatch } from "./producer-batch.js"

interface Watched {
  readonly signal: AbortSignal
  readonly deliveries: Set<AbortableDelivery>
  readonly abort: () => void
}

class AbortableDelivery implements QueuedDelivery {
  isGivenUp = false
  #batch: ProducerBatch | undefined

  constructor(
    private readonly inner: QueuedDelivery,
    private readonly ended: (delivery: AbortableDelivery) => void,
  ) {}

  get queue(): PartitionQueue | undefined {
    return this.inner.queue
  }

  set queue(queue: PartitionQueue | undefined) {
    this.inner.queue = queue
  }

  addedTo(batch: ProducerBatch): void {
    this.#batch = batch
    if (this.isGivenUp) batch.givenUpCount++
  }

  delivered(baseOffset: number, index: number, timestamp: number): void {
    if (this.isGivenUp) return
    this.ended(this)
    this.inner.delivered(baseOffset, index, timestamp)
  }

  failed(error: Error): void {
    if (this.isGivenUp) return
    this.ended(this)
    this.inner.failed(error)
  }

  giveUp(reason: Error): void {
    this.isGivenUp = true
    const batch = this.#batch
    const mayBeStored = batch !== undefined && (batch.mayBeStored || this.queue!.inFlight.includes(batch))
    if (batch !== undefined) batch.givenUpCount++
    if (batch !== undefined && !mayBeStored) batch.hasWithdrawn = true
    this.inner.failed(reason, mayBeStored ? "maybe" : "no")
  }
}

export class AbortedSends {
  readonly #watched = new Map<AbortSignal, Watched>()

  constructor(
    /** Called after the records of a signal were given up, with their number. */
    private readonly givenUp: (count: number) => void,
  ) {}

  /** Returns a delivery that also ends when the signal aborts. */
  watch(inner: QueuedDelivery, signal: AbortSignal): QueuedDelivery {
    const watched = this.#watched.get(signal) ?? this.#listenTo(signal)
    const delivery = new AbortableDelivery(inner, (ended) => {
      if (watched.deliveries.delete(ended) && watched.deliveries.size === 0) this.#forget(watched)
    })
    watched.deliveries.add(delivery)
    return delivery
  }

  #listenTo(signal: AbortSignal): Watched {
    const abort = (): void => {
      this.#forget(watched)
      for (const delivery of watched.deliveries) delivery.giveUp(signal.reason)
      this.givenUp(watched.deliveries.size)
    }
    const watched: Watched = { signal, deliveries: new Set(), abort }
    signal.addEventListener("abort", abort)
    this.#watched.set(signal, watched)
    return watched
  }

  #forget({ signal, abort }: Watched): void {
    signal.removeEventListener("abort", abort)
    this.#watched.delete(signal)
  }
}
