/** Follows an incomplete request of a connection: its share of the request memory, and its progress. */
import type { Clock } from "../env/env.js"
import type { FrameSender, RequestMemory } from "./request-memory.js"

/** Fewer bytes are no progress, so a sender cannot keep its frame with a byte now and then. */
export const progressBytesMin = 16 * 1024
/** Time without progress after which a frame loses memory that others wait for. */
export const contendedStallMs = 2000

export class ArrivingFrame implements FrameSender {
  #state: "start" | "queued" | "reserved" = "start"
  #length = 0
  #receivedBytes = 0
  #reservedMs = 0
  #progressMs: number
  #progressBytes = 0

  constructor(
    private readonly clock: Clock,
    private readonly memory: RequestMemory,
    private readonly connection: { memoryAvailable(): void; evict(): void },
  ) {
    this.#progressMs = clock.monotonicMs()
  }

  get receivedBytes(): number {
    return this.#receivedBytes
  }

  get isQueued(): boolean {
    return this.#state === "queued"
  }

  get isReserved(): boolean {
    return this.#state === "reserved"
  }

  /** Whether the frame may have memory for its whole length. */
  reserve(length: number): boolean {
    if (this.#state !== "start") return this.isReserved
    this.#length = length
    this.#state = "queued"
    const hasRoom = this.memory.reserve(this, length)
    if (hasRoom) this.#beginReservation()
    return hasRoom
  }

  reserved(): void {
    this.#beginReservation()
    this.connection.memoryAvailable()
  }

  evict(): void {
    this.connection.evict()
  }

  /** `receivedBytes` is the total of this frame. */
  received(receivedBytes: number, nowMs: number): void {
    this.#receivedBytes = receivedBytes
    if (receivedBytes - this.#progressBytes >= progressBytesMin) this.restartTime(nowMs)
  }

  /** While the server does not read, the sender is not at fault. The budget of connections covers these bytes. */
  countStart(heldBytes: number, isPaused: boolean): void {
    if (!this.isReserved) this.memory.holdStart(this, isPaused ? 0 : heldBytes)
  }

  restartTime(nowMs: number): void {
    this.#progressMs = nowMs
    this.#progressBytes = this.#receivedBytes
  }

  isStalled(nowMs: number, limitMs: number): boolean {
    return nowMs - this.#progressMs > limitMs
  }

  /** Others wait for its memory, and it has stopped or is too slow to arrive within `limitMs`. */
  blocksOthers(nowMs: number, limitMs: number): boolean {
    if (!this.isReserved || !this.memory.isContended) return false
    const dueBytes = (this.#length * (nowMs - this.#reservedMs - contendedStallMs)) / limitMs
    return this.isStalled(nowMs, contendedStallMs) || this.#receivedBytes < dueBytes
  }

  /** Call it once, when the frame is complete or its connection is closed. */
  end(): void {
    if (this.isQueued) this.memory.leaveQueue(this)
    if (this.isReserved) this.memory.endReservation(this.#length)
    else this.memory.holdStart(this, 0)
  }

  #beginReservation(): void {
    this.#state = "reserved"
    this.#reservedMs = this.clock.monotonicMs()
    this.restartTime(this.#reservedMs)
    this.memory.holdStart(this, 0)
  }
}
