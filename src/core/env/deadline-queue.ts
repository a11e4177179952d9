/**
 * Ends the waits of many objects at their deadlines, with one timer.
 *
 * An object stores its own place in the queue, so a wait allocates nothing. The timer stays when a wait ends early,
 * because the next wait usually ends later.
 */
import type { Clock, Timer, Timers } from "./env.js"

export abstract class Expiring {
  /** Monotonic time. Only the queue changes it. */
  dueMs = Number.POSITIVE_INFINITY
  /** Position in the queue. -1: it does not wait. Only the queue changes it. */
  heapIndex = -1

  get hasDeadline(): boolean {
    return this.heapIndex >= 0
  }

  /** The deadline is reached, and the object has left the queue. */
  abstract expire(): void
}

/** If the timer is this late, the process reads its sockets first: the awaited message may have arrived already. */
export const lateTimerMs = 50

export class DeadlineQueue {
  /** A binary heap by `dueMs`. */
  readonly #heap: Expiring[] = []
  #timer: Timer | undefined
  #timerMs = Number.POSITIVE_INFINITY

  constructor(
    private readonly clock: Clock,
    private readonly timers: Timers,
  ) {}

  /** Calls `expire` not before the monotonic time `dueMs`. It replaces an earlier deadline of the object. */
  add(waiting: Expiring, dueMs: number): void {
    this.remove(waiting)
    waiting.dueMs = dueMs
    this.#heap.push(waiting)
    this.#place(waiting, this.#heap.length - 1)
    if (dueMs < this.#timerMs) this.#arm(dueMs)
  }

  /** Does nothing if the object does not wait. */
  remove(waiting: Expiring): void {
    const { heapIndex } = waiting
    if (heapIndex < 0) return
    waiting.heapIndex = -1
    const last = this.#heap.pop()!
    if (last !== waiting) this.#place(last, heapIndex)
  }

  clear(): void {
    this.#disarm()
    for (const waiting of this.#heap.splice(0)) waiting.heapIndex = -1
  }

  /** Puts the object into the heap, whose position `from` is free. */
  #place(waiting: Expiring, from: number): void {
    const heap = this.#heap
    let at = from
    while (at > 0 && heap[(at - 1) >> 1]!.dueMs > waiting.dueMs) at = this.#move((at - 1) >> 1, at)
    for (let child = 2 * at + 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && heap[child + 1]!.dueMs < heap[child]!.dueMs) child++
      if (heap[child]!.dueMs >= waiting.dueMs) break
      at = this.#move(child, at)
    }
    heap[at] = waiting
    waiting.heapIndex = at
  }

  /** Returns `from`, which is free now. */
  #move(from: number, to: number): number {
    const moved = this.#heap[from]!
    this.#heap[to] = moved
    moved.heapIndex = to
    return from
  }

  #disarm(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#timerMs = Number.POSITIVE_INFINITY
  }

  #arm(dueMs: number): void {
    this.#timer?.cancel()
    this.#timerMs = dueMs
    this.#timer = this.timers.after(Math.max(0, dueMs - this.clock.monotonicMs()), this.#rang)
  }

  readonly #rang = (): void => {
    if (this.clock.monotonicMs() - this.#timerMs > lateTimerMs) this.timers.soon(this.#expire)
    else this.#expire()
  }

  readonly #expire = (): void => {
    this.#disarm()
    const nowMs = this.clock.monotonicMs()
    for (let first = this.#heap[0]; first !== undefined && first.dueMs <= nowMs; first = this.#heap[0]) {
      this.remove(first)
      first.expire()
    }
    const next = this.#heap[0]
    if (next !== undefined) this.#arm(next.dueMs)
  }
}
