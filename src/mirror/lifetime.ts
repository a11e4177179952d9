/** The lifetime of a group of loops: when it ends, all their pauses end. */
import { deferred } from "../client/consumer/group/waiting.js"
import type { Env } from "../env/env.js"

export class Lifetime {
  readonly #pauses = new Set<() => void>()
  #isOver = false

  constructor(private readonly env: Env) {}

  get isOver(): boolean {
    return this.#isOver
  }

  /** Resolves after this time, at `wake`, or at the end. */
  async pause(ms: number): Promise<void> {
    if (this.#isOver) return
    const { promise, resolve } = deferred()
    const timer = this.env.timers.after(ms, resolve)
    this.#pauses.add(resolve)
    await promise
    this.#pauses.delete(resolve)
    timer.cancel()
  }

  wake(): void {
    for (const resolve of this.#pauses) resolve()
  }

  end(): void {
    this.#isOver = true
    this.wake()
  }
}
