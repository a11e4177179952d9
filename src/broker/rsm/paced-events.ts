/**
 * Runs functions ("events") in the order in which they are added, and limits the work in one turn of the event loop.
 *
 * Events above the limit wait for a later turn, so that other work can run in between. One event is never split, even
 * if it exceeds the limit alone. An event runs immediately if no other event is waiting and the limit allows it.
 */
export interface PacedEventsOptions {
  /** Work of one turn, in the unit of `add`. A single event may exceed it. */
  readonly workPerTurn: number
  /** Runs a function after other work had its turn. */
  readonly later: (run: () => void) => void
}

interface WaitingEvent {
  readonly work: number
  readonly run: () => void
}

export class PacedEvents {
  #waiting: WaitingEvent[] = []
  /** Work done in this turn so far. */
  #done = 0
  #isTurnDue = false

  constructor(private readonly options: PacedEventsOptions) {}

  /** `work` 0: the event takes almost no time, and runs in the same turn as the event before it. */
  add(work: number, run: () => void): void {
    if (this.#waiting.length > 0 || !this.#hasRoomFor(work)) this.#waiting.push({ work, run })
    else this.#run({ work, run })
  }

  #hasRoomFor(work: number): boolean {
    return work === 0 || this.#done === 0 || this.#done + work <= this.options.workPerTurn
  }

  #run({ work, run }: WaitingEvent): void {
    this.#done += work
    if (this.#done > 0) this.#nextTurn()
    run()
  }

  #nextTurn(): void {
    if (this.#isTurnDue) return
    this.#isTurnDue = true
    this.options.later(() => {
      this.#isTurnDue = false
      this.#done = 0
      let ran = 0
      // Events that are added meanwhile run after the waiting ones.
      while (ran < this.#waiting.length && this.#hasRoomFor(this.#waiting[ran]!.work)) this.#run(this.#waiting[ran++]!)
      this.#waiting.splice(0, ran)
    })
  }
}
