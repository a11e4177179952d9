/**
 * Counts the running calls of a reader's handlers, and knows which of them await a `close`.
 *
 * Each call has a mark that no other running call has. Marks are used again, because a new one costs more than a call.
 */
import { deferred } from "../../core/env/waiting.js"
import { Mark } from "./awaiters.js"

export interface Slot {
  readonly mark: Mark
  /** Call it once, when the handler has ended. */
  end(): void
}

/** A call of `close` that a handler awaits. */
interface AwaitedClose {
  readonly slot: Slot
  /** The stop does not wait for the handler. */
  readonly isExcused: boolean
}

export class Running {
  /** Without those that were given up. */
  readonly #slots = new Set<Slot>()
  readonly #free: Slot[] = []
  #closes: AwaitedClose[] = []
  #conditions: (() => boolean)[] = []

  get count(): number {
    return this.#slots.size - this.#free.length
  }

  /** No handler runs, except those that await a `close`. */
  get haveOthersEnded(): boolean {
    return this.count === handlersOf(this.#closes)
  }

  /** Handlers run, and the stop waits for none of them. */
  get areAllExcused(): boolean {
    return this.count > 0 && this.count === handlersOf(this.#closes.filter(({ isExcused }) => isExcused))
  }

  begin(): Slot {
    const free = this.#free.pop()
    if (free !== undefined) return free
    const slot: Slot = {
      mark: new Mark(),
      end: () => {
        if (this.#slots.has(slot)) this.#free.push(slot)
        this.#ended(slot)
      },
    }
    this.#slots.add(slot)
    return slot
  }

  /** The call does not count any more, although its handler may go on. */
  giveUp(slot: Slot): void {
    this.#slots.delete(slot)
    this.#ended(slot)
  }

  #ended(slot: Slot): void {
    if (this.#closes.length > 0) this.#closes = this.#closes.filter((each) => each.slot !== slot)
    if (this.#conditions.length > 0) this.#changed()
  }

  /**
   * Notes that a handler awaits a `close`, if the mark of one is among `awaiters`. Returns the function that removes
   * the note. Undefined: none of these handlers awaits it.
   */
  awaitsClose(awaiters: ReadonlySet<string>, isExcused: boolean): (() => void) | undefined {
    const slot = [...this.#slots].find(({ mark }) => awaiters.has(mark.name))
    if (slot === undefined) return undefined
    const close: AwaitedClose = { slot, isExcused }
    this.#closes.push(close)
    this.#changed()
    return () => void (this.#closes = this.#closes.filter((each) => each !== close))
  }

  /** Resolves when `isSo`, which is asked again whenever a call ends or awaits a `close`. */
  when(isSo: () => boolean): Promise<void> {
    const { promise, resolve } = deferred()
    const condition = (): boolean => {
      if (isSo()) resolve()
      return isSo()
    }
    if (!condition()) this.#conditions.push(condition)
    return promise
  }

  #changed(): void {
    this.#conditions = this.#conditions.filter((condition) => !condition())
  }
}

const handlersOf = (closes: readonly AwaitedClose[]): number => new Set(closes.map(({ slot }) => slot)).size
