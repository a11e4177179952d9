/**
 * Lets the jobs of a key take turns after a worker has declined one of them, so that the others do not wait for it.
 *
 * Invariant: all jobs but one are held, so no two run at the same time. That one is running, or is due first. Jobs that
 * were not declined keep their order.
 */
import { Heap, type Ranked } from "../../core/base/heap.js"
import type { Offset } from "../../core/base/ids.js"
import type { DeliveryWindow } from "./delivery-window.js"

interface Held extends Ranked {
  readonly offset: Offset
  /** When it is due. */
  readonly rank: number
  readonly release: () => void
}

export class KeyTurns {
  readonly #held = new Map<Offset, Held>()
  readonly #declined = new Heap<Held>()
  /** The other jobs, also the free one, in ascending order. They are few, because duplicates are dropped. */
  #ordinary: Offset[] = []
  #free: Offset | undefined

  constructor(private readonly window: DeliveryWindow) {}

  /** Call `follow` before the next acquisition. */
  add(offset: Offset): void {
    const { window } = this
    if (!window.wasDeclined(offset)) this.#ordinary = [...this.#ordinary, offset].sort((a, b) => a - b)
    if (!window.isTaken(offset)) return void this.#hold(offset)
    // Two jobs run only if they began before the queue was unique.
    if (this.#free !== undefined && !window.isTaken(this.#free)) this.#hold(this.#free)
    this.#free = offset
  }

  /** For a finished job. It does not change the window. */
  remove(offset: Offset): void {
    this.#ordinary = this.#ordinary.filter((each) => each !== offset)
    if (this.#free === offset) this.#free = undefined
    this.#take(offset)
  }

  /** Call it after a job was added or removed, or its lock has ended. */
  follow(): void {
    const [{ window }, free] = [this, this.#free]
    if (free !== undefined && window.isTaken(free)) return
    if (free !== undefined) this.#hold(free)
    this.#ordinary = this.#ordinary.filter((each) => this.#held.get(each)?.heapIndex === -1)
    const [ordinary, declined] = [this.#held.get(this.#ordinary[0] ?? -1), this.#declined.first]
    const next =
      ordinary === undefined || (declined !== undefined && declined.rank < ordinary.rank) ? declined : ordinary
    this.#free = next?.offset
    if (next !== undefined) this.#take(next.offset)!.release()
  }

  /** No job is held afterwards. */
  stop(): void {
    for (const { release } of this.#held.values()) release()
  }

  #hold(offset: Offset): void {
    const { window } = this
    const rank = (window.waiting.at(offset) ?? window.runs.at(offset)!).notBeforeMs
    const held = { offset, rank, heapIndex: -1, release: window.hold(offset) }
    this.#held.set(offset, held)
    if (window.wasDeclined(offset)) this.#declined.add(held)
  }

  #take(offset: Offset): Held | undefined {
    const held = this.#held.get(offset)
    if (held !== undefined && held.heapIndex >= 0) this.#declined.remove(held)
    this.#held.delete(offset)
    return held
  }
}
