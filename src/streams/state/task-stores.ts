/** Treats several stores as one: those of a task, or the global tables. */
import { ClosedError } from "../../client/errors.js"
import type { Clock } from "../../core/env/env.js"
import type { ByteStore } from "./byte-store.js"
import type { RestoreProgress, TaskState } from "./contract.js"
import type { StoreCopy } from "./store-copy.js"

export interface TaskStoresEvents {
  committed(): void
  /** `closing` resolves when the files are no longer used. */
  closed(closing: Promise<unknown>, keeps: boolean): Promise<void>
}

export class TaskStores implements TaskState {
  #startedMs = 0
  #isFollowing = false
  #closing: Promise<void> | undefined

  constructor(
    private readonly clock: Clock,
    readonly copies: ReadonlyMap<string, StoreCopy>,
    private readonly events: TaskStoresEvents,
  ) {}

  bytes(store: string): ByteStore {
    const copy = this.copies.get(store)
    if (copy === undefined) throw new Error(`the task has no store ${store}`)
    return copy.store.bytes
  }

  follow(): void {
    if (this.#isFollowing || this.#closing !== undefined) return
    this.#isFollowing = true
    this.#startedMs = this.clock.monotonicMs()
    for (const copy of this.copies.values()) copy.follow()
  }

  /** `follows`: reading continues after the end. */
  async restore(follows = false): Promise<void> {
    if (this.#closing !== undefined) throw new ClosedError("the state of the task")
    this.#isFollowing = follows
    this.#startedMs = this.clock.monotonicMs()
    await Promise.all([...this.copies.values()].map((copy) => copy.read(follows)))
  }

  get #sums(): { restored: number; lag: number; position: number; isKnown: boolean } {
    const sums = { restored: 0, lag: 0, position: 0, isKnown: true }
    for (const { counts } of this.copies.values()) {
      sums.isKnown &&= counts !== undefined
      sums.restored += counts?.restored ?? 0
      sums.lag += counts?.lag ?? 0
      sums.position += counts?.position ?? 0
    }
    return sums
  }

  get progress(): RestoreProgress {
    const { restored, lag, isKnown } = this.#sums
    const estimateMs = lag === 0 ? 0 : ((this.clock.monotonicMs() - this.#startedMs) * lag) / restored
    const remainingMs = isKnown && Number.isFinite(estimateMs) ? Math.ceil(estimateMs) : undefined
    return { restored, total: restored + lag, lag: isKnown ? lag : undefined, remainingMs }
  }

  get offsets(): TaskState["offsets"] {
    const { position, lag, isKnown } = this.#sums
    return isKnown ? { position, end: position + lag } : undefined
  }

  positionOf(store: string): number {
    return this.copies.get(store)?.counts?.position ?? 0
  }

  wasEmptied(store: string): boolean {
    return this.copies.get(store)?.wasEmptied ?? false
  }

  committed(changelogEnds: ReadonlyMap<string, bigint | number>): void {
    if (this.#closing !== undefined) return
    for (const copy of this.copies.values()) copy.committed(changelogEnds)
    this.events.committed()
  }

  rollBack(): void {
    for (const { store } of this.copies.values()) store.rollBack()
  }

  close({ keep }: { readonly keep: boolean }): Promise<void> {
    this.#closing ??= this.events.closed(Promise.all([...this.copies.values()].map((copy) => copy.close(keep))), keep)
    return this.#closing
  }
}
