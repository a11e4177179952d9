/**
 * Limits the memory of requests, from their first bytes until they are processed.
 *
 * - A large frame reserves its whole length, or waits. With a reservation it is read to its end, so frames never wait
 *   for each other in a cycle. The last reservation may exceed the limit, as in Kafka (KIP-72).
 * - A small frame never waits, so heartbeats pass. Incomplete frames that are being read without a reservation are the
 *   "starts". They have their own limit, above which the oldest one loses its connection.
 * - While the complete requests alone reach the limit, the connections that have sent them are not read.
 */
export interface MemoryWaiter {
  memoryAvailable(): void
}

export interface FrameSender {
  /** The frame has waited, and has its reservation now. */
  reserved(): void
  /** Must close the connection. */
  evict(): void
}

export class RequestMemory {
  #processedBytes = 0
  #reservedBytes = 0
  #startBytes = 0
  readonly #waiters = new Set<MemoryWaiter>()
  readonly #starts = new Map<FrameSender, number>()
  readonly #queue: { readonly sender: FrameSender; readonly bytes: number }[] = []
  #servesNewest = false

  constructor(
    readonly bytesMax: number,
    private readonly startBytesMax: number = bytesMax,
  ) {}

  get used(): number {
    return this.#processedBytes + this.#reservedBytes
  }

  get isFull(): boolean {
    return this.#processedBytes >= this.bytesMax
  }

  /** Frames wait, mainly because of other incomplete frames. */
  get isContended(): boolean {
    return this.#queue.length > 0 && this.#reservedBytes > this.#processedBytes
  }

  take(bytes: number): void {
    this.#processedBytes += bytes
  }

  release(bytes: number): void {
    this.#processedBytes -= bytes
    this.#serveQueue()
    if (this.#waiters.size === 0 || this.isFull) return
    const waiting = [...this.#waiters]
    this.#waiters.clear()
    for (const waiter of waiting) waiter.memoryAvailable()
  }

  wait(waiter: MemoryWaiter): void {
    this.#waiters.add(waiter)
  }

  stopWaiting(waiter: MemoryWaiter): void {
    this.#waiters.delete(waiter)
  }

  /** False: the sender is in the queue. */
  reserve(sender: FrameSender, bytes: number): boolean {
    const hasRoom = this.used < this.bytesMax
    if (hasRoom) this.#reservedBytes += bytes
    else this.#queue.push({ sender, bytes })
    return hasRoom
  }

  endReservation(bytes: number): void {
    this.#reservedBytes -= bytes
    this.#serveQueue()
  }

  leaveQueue(sender: FrameSender): void {
    this.#queue.splice(
      this.#queue.findIndex((each) => each.sender === sender),
      1,
    )
  }

  /** Sets the size of the sender's start. 0: it has none. */
  holdStart(sender: FrameSender, bytes: number): void {
    this.#startBytes += bytes - (this.#starts.get(sender) ?? 0)
    if (bytes === 0) return void this.#starts.delete(sender)
    this.#starts.set(sender, bytes)
    while (this.#startBytes > this.startBytesMax) this.#starts.keys().next().value!.evict()
  }

  /** Serves both ends in turn. So every frame gets its turn, and a new one does not wait for all stalled senders. */
  #serveQueue(): void {
    while (this.#queue.length > 0 && this.used < this.bytesMax) {
      const { sender, bytes } = this.#servesNewest ? this.#queue.pop()! : this.#queue.shift()!
      this.#servesNewest = !this.#servesNewest
      this.#reservedBytes += bytes
      sender.reserved()
    }
  }
}
