/**
 * Runs a simulated world in real time, and moves its time forward on request.
 *
 * Events of the simulated disks and networks (the world's scheduler) normally run at once, because their delays are
 * only microseconds. Timers (`timer-queue.ts`) run when they are due. The event loop is free between events; nothing
 * polls. With a manual clock, only `advance` and the start of a node move the time, and
 * `short-pauses.ts` lets clients continue without it. Invariant: all effects of an event,
 * promises included, are complete before the next event.
 *
 * The start of a node skips its waits, and the date is corrected afterwards.
 */
import { ClosedError } from "../../client/errors.js"
import type { Clock, Env, Timer, Timers } from "../../core/env/env.js"
import { LongWork } from "../../core/env/long-work.js"
import { drain, drainWorks } from "../../core/sim/drain.js"
import type { SimulatedNode } from "../../core/sim/node.js"
import type { Owner, Scheduler } from "../../core/sim/scheduler.js"
import { exactNsAfterStop, LongAdvance } from "./long-advance.js"
import type { RealWorld } from "./real-world.js"
import { handlerStepMs, RunningHandlers } from "./running-handlers.js"
import { ShortPauses } from "./short-pauses.js"
import { StallWarnings } from "./stall-warnings.js"
import { TimerQueue } from "./timer-queue.js"

/** Maximum number of events in one turn of the event loop; then other work of the process runs. */
const eventsPerTurn = 4096
/**
 * Events that are due within this time run without waiting: the world's disk and network use delays of a few
 * microseconds for "immediately".
 */
const atOnceNs = 100_000
/**
 * Minimum delay of a timer. Without it, a timer that is set repeatedly for the rest of a deadline could stop time,
 * because of rounding.
 */
const timerNsMin = 1_000
/** Duration of one turn of a node's event loop. */
const soonNs = 2_000
/** Up to this duration, `advance` runs each timer exactly when it is due. */
export const exactMsMax = 600_000
/** After this number of turns of the event loop without an event, sockets and files are considered idle. */
const quietTurns = 3
/** Handlers that follow each other without an end delay a jump by at most 30 s of real time. */
const busyStepsMax = 30_000 / handlerStepMs

export class LiveTime {
  readonly timers = new TimerQueue()
  readonly pauses = new ShortPauses()
  readonly warnings: StallWarnings
  /** The time that has passed in jumps, in which no timer ran. */
  skippedMs = 0
  readonly #longAdvance = new LongAdvance()
  readonly #handlers = new RunningHandlers()
  /** The time of the world at which the clock has last waited for a handler. Polls do not count: they never stop. */
  #awaitedNs = Number.NEGATIVE_INFINITY
  /** How often it has waited. */
  #steps = 0
  readonly #startedMs: number
  /** Difference between the world's time and real time. */
  #aheadNs = 0
  #isPumping = false
  #turnIsComing = false
  #armed: Timer | undefined
  #armedNs = 0
  #armedAlive = false
  /** Number of running `advance` calls and starts. While there is one, it alone runs the events. */
  #holds = 0
  #isClosed = false
  #drains: boolean | undefined
  #keepers = (): readonly Owner[] => []
  #hasOutsideClients: () => boolean = () => false
  /** Calls of real files and sockets in flight. */
  #realCalls = 0
  #advancing: Promise<void> = Promise.resolve()

  constructor(
    readonly scheduler: Scheduler,
    readonly real: RealWorld,
    readonly isManual: boolean,
    /** True if the world uses real sockets or files. */
    private readonly hasRealWork: boolean,
  ) {
    this.#startedMs = real.monotonicMs()
    this.warnings = new StallWarnings(real)
    scheduler.onAdded = () => this.#wake()
  }

  /** Keeps the process alive while one of these owners has a timer. Clients at a port may wait for any timer. */
  keepAliveFor(owners: () => readonly Owner[], hasOutsideClients = (): boolean => false): void {
    this.#keepers = owners
    this.#hasOutsideClients = hasOutsideClients
  }

  /** The environment of the node's current process, with timers that run here. */
  envOf(node: SimulatedNode): Env {
    const { env, incarnation } = node
    const clock = this.#clock(env.clock)
    const timers = this.#timersOf(incarnation)
    return { ...env, clock, timers, longWork: new LongWork(clock, timers) }
  }

  get nowMs(): number {
    this.#touch()
    return this.scheduler.nowNs / 1e6
  }

  #clock(inner: Clock): Clock {
    return {
      wallMs: () => {
        this.#touch()
        return inner.wallMs()
      },
      monotonicMs: () => {
        this.#touch()
        return inner.monotonicMs()
      },
    }
  }

  #timersOf(owner: Owner): Timers {
    let soon: (() => void)[] = []
    // It ends with the owner, but `keepAliveFor` does not count its timers.
    const background: Owner = Object.create(owner)
    return {
      after: (delayMs, run, options) => {
        this.#touch()
        const delayNs = Math.max(timerNsMin, Math.ceil(delayMs * 1e6))
        const timer = this.timers.add(
          this.scheduler.nowNs + delayNs,
          options?.keepsAlive === false ? background : owner,
          run,
        )
        this.#wake()
        return timer
      },
      expectWork: (inMs) => this.#longAdvance.expectWorkAt(this.scheduler.nowNs + inMs * 1e6),
      expectEnd: (...handler) => this.#handlers.add("work", owner, ...handler),
      expectPollEnd: (ended) => this.#handlers.add("poll", owner, ended),
      soon: (run) => {
        soon.push(run)
        if (soon.length > 1) return
        this.scheduler.after(soonNs, owner, "soon", () => {
          const due = soon
          soon = []
          for (const each of due) each()
        })
      },
    }
  }

  /** Adds the real time since the last call to the world's time. */
  #touch(): void {
    if (!this.isManual && this.#holds === 0 && !this.#isPumping) this.scheduler.passTo(this.#realNs())
  }

  #realNs(): number {
    return Math.floor((this.real.monotonicMs() - this.#startedMs) * 1e6) + this.#aheadNs
  }

  /** Runs the next event if it is due at `limitNs`. */
  #runNext(limitNs: number): boolean {
    const { scheduler, timers } = this
    const eventNs = scheduler.nextNs
    const timerNs = timers.nextNs
    if (eventNs !== undefined && (timerNs === undefined || eventNs <= timerNs || timerNs > limitNs)) {
      if (eventNs > Math.max(limitNs, scheduler.nowNs) + atOnceNs) return false
      scheduler.step()
      return true
    }
    if (timerNs === undefined || timerNs > limitNs) return false
    scheduler.passTo(timerNs)
    timers.runNext()
    return true
  }

  #wake(): void {
    if (this.#isPumping || this.#turnIsComing || this.#holds > 0 || this.#isClosed) return
    const dueNs = this.#nextDueNs()
    if (dueNs === undefined) return
    if (dueNs <= this.scheduler.nowNs + atOnceNs || this.#nextPause() !== undefined) {
      this.#turnIsComing = true
      this.real.inOwnTurn(this.#pump)
      return
    }
    if (this.isManual) {
      if (this.#waitsForClock()) this.warnings.clockStands(() => this.#waitingMs())
      return
    }
    const keepsAlive = this.#keepers().some((owner) => this.timers.waitingOf(owner) > 0)
    if (this.#armed !== undefined && this.#armedNs <= dueNs && this.#armedAlive === keepsAlive) return
    this.#armed?.cancel()
    this.#armedNs = dueNs
    this.#armedAlive = keepsAlive
    const delayMs = Math.ceil((dueNs - this.#realNs()) / 1e6)
    this.#armed = this.real.after(delayMs, this.#pump, keepsAlive)
  }

  #waitsForClock(): boolean {
    const hasTimers = this.#keepers().some((owner) => this.timers.waitingOf(owner) > 0)
    return hasTimers || this.scheduler.nextNs !== undefined || this.#hasOutsideClients()
  }

  /** Time until the next timer of a client, or else until the next event or timer of the brokers. */
  #waitingMs(): number | undefined {
    const dueNs = this.#waitsForClock() ? (this.timers.nextNsOf(this.#keepers()) ?? this.#nextDueNs()) : undefined
    return dueNs === undefined ? undefined : (dueNs - this.scheduler.nowNs) / 1e6
  }

  /** Runs the next event or timer that needs no time, or else ends a short pause. */
  #runNextWithoutTime(): boolean {
    if (this.#runNext(this.scheduler.nowNs + atOnceNs)) return true
    const endPause = this.#nextPause()
    endPause?.()
    return endPause !== undefined
  }

  #nextPause(): (() => void) | undefined {
    return this.#realCalls === 0 ? this.pauses.next() : undefined
  }

  #nextDueNs(): number | undefined {
    const eventNs = this.scheduler.nextNs
    const timerNs = this.timers.nextNs
    if (eventNs === undefined || timerNs === undefined) return eventNs ?? timerNs
    return Math.min(eventNs, timerNs)
  }

  readonly #pump = () => {
    this.#turnIsComing = false
    this.#armed?.cancel()
    this.#armed = undefined
    this.warnings.clockMoves()
    if (this.#holds > 0 || this.#isClosed) return
    this.#touch()
    this.#isPumping = true
    try {
      const limitNs = this.#realNs()
      this.#runSome(() => (this.isManual ? this.#runNextWithoutTime() : this.#runNext(limitNs)), eventsPerTurn)
    } finally {
      this.#isPumping = false
      this.#wake()
    }
  }

  /** Runs up to `count` events. Returns true if there may be more. Call it in its own turn of the event loop. */
  #runSome(runNext: () => boolean, count: number): boolean {
    this.#drains ??= drainWorks()
    for (let left = this.#drains ? count : 1; left > 0; left--) {
      if (this.#isClosed || !runNext()) return false
      if (this.#drains) drain()
    }
    return true
  }

  #turn(): Promise<void> {
    return new Promise((resolve) => this.real.inOwnTurn(resolve))
  }

  /** Runs events in one turn of the event loop. */
  #turnWith(runNext: () => boolean): Promise<boolean> {
    return new Promise((resolve, reject) =>
      this.real.inOwnTurn(() => {
        this.#isPumping = true
        try {
          resolve(this.#runSome(runNext, eventsPerTurn))
        } catch (error) {
          reject(error as Error)
        } finally {
          this.#isPumping = false
        }
      }),
    )
  }

  /** Runs `work` while events run only on its request. */
  async #holding<T>(work: () => Promise<T>): Promise<T> {
    this.#touch()
    this.#holds += 1
    this.warnings.clockMoves()
    try {
      return await work()
    } finally {
      this.#holds -= 1
      if (this.#holds === 0) {
        this.#aheadNs += Math.max(0, this.scheduler.nowNs - this.#realNs())
        this.#wake()
      }
    }
  }

  /**
   * Runs events, and timers without waiting for them, until `work` settles. Resolves with the result of `work` and the
   * virtual time that it took. No timer runs while a call of a real file or socket is in flight.
   */
  async hurry<T>(work: Promise<T>): Promise<{ readonly result: T; readonly tookMs: number }> {
    const startNs = this.scheduler.nowNs
    let isSettled = false
    const settled = () => {
      isSettled = true
    }
    work.then(settled, settled)
    return this.#holding(async () => {
      while (!isSettled) {
        if (this.#isClosed) throw new ClosedError("the broker")
        const mayHaveMore = await this.#turnWith(
          () => !isSettled && this.#runNext(this.#realCalls > 0 ? this.scheduler.nowNs : Number.POSITIVE_INFINITY),
        )
        if (!mayHaveMore && !isSettled) await this.#turn()
      }
      return { result: await work, tookMs: (this.scheduler.nowNs - startNs) / 1e6 }
    })
  }

  /**
   * Lets time pass: everything that is due runs in its order, with all its effects. Up to `exactMsMax`, each timer runs
   * exactly when it is due. A longer time passes in jumps (`long-advance.ts`); timers that are due in a jump run late
   * and once, as on a busy machine. Simultaneous calls run one after the other.
   *
   * While a handler runs, the time passes no faster than real time. With `awaitsLast`, the call also waits for the
   * handlers that run at its end. Neither holds for a handler that awaits this call.
   */
  async advance(ms: number, awaitsLast = true): Promise<void> {
    const done = this.#advancing.then(() => this.#holding(() => this.#advance(ms, awaitsLast)))
    this.#advancing = done.catch(() => {})
    // By then the callers that will wait have begun to.
    await this.#turn()
    await this.#handlers.exceptCaller(done)
  }

  async #advance(ms: number, awaitsLast: boolean): Promise<void> {
    const { scheduler } = this
    await this.settle()
    const endNs = scheduler.nowNs + Math.round(ms * 1e6)
    if (ms <= exactMsMax) await this.#runExactly(endNs)
    else {
      await this.#finishHandlers(endNs)
      for (const stopNs of this.#longAdvance.stops(() => scheduler.nowNs, endNs)) {
        this.skippedMs += Math.max(0, stopNs - scheduler.nowNs) / 1e6
        scheduler.passTo(stopNs)
        await this.#runLate()
        await this.#runExactly(Math.min(endNs, stopNs + exactNsAfterStop))
        await this.#finishHandlers(endNs)
      }
    }
    await this.settle()
    if (awaitsLast) await this.#awaitLastHandlers()
    this.#aheadNs += Math.round(ms * 1e6)
  }

  get #awaitsHandlers(): boolean {
    return this.#handlers.areAwaited && !this.#isClosed
  }

  #waitForHandlers(): Promise<void> {
    if (this.#handlers.isWorkAwaited) this.#awaitedNs = this.scheduler.nowNs
    this.#handlers.step(this.scheduler.nowNs)
    this.#steps++
    return new Promise((resolve) => this.real.after(handlerStepMs, resolve, true))
  }

  /** Before a jump: lets the running handlers end or time out, and gives their clients time to report that. */
  async #finishHandlers(endNs: number): Promise<void> {
    const { scheduler } = this
    const startNs = scheduler.nowNs
    const startSteps = this.#steps
    while (this.#steps - startSteps < busyStepsMax) {
      if (this.#awaitsHandlers && this.#handlers.isWorkAwaited) this.#awaitedNs = scheduler.nowNs
      const busyNs = this.#awaitsHandlers
        ? scheduler.nowNs + handlerStepMs * 1e6
        : Math.max(this.#awaitedNs, this.#handlers.timeoutNs) + exactNsAfterStop
      const untilNs = Math.min(endNs, startNs + exactMsMax * 1e6, busyNs)
      if (untilNs <= scheduler.nowNs) return
      await this.#runExactly(untilNs)
    }
  }

  /** Waits as after the end of `advance`: a manual clock stands still, and a real one runs. */
  async #awaitLastHandlers(): Promise<void> {
    for (let steps = 0; this.#awaitsHandlers && steps < busyStepsMax; steps++)
      if (this.isManual) {
        await this.#waitForHandlers()
        while (await this.#turnWith(() => this.#runNextWithoutTime()));
      } else await this.#runExactly(this.scheduler.nowNs + handlerStepMs * 1e6)
  }

  async #runExactly(endNs: number): Promise<void> {
    const { scheduler } = this
    for (let allowedNs = scheduler.nowNs; ;) {
      const limitNs = (): number =>
        this.#awaitsHandlers ? Math.min(endNs, Math.max(allowedNs, scheduler.nowNs)) : endNs
      let reachedNs = endNs
      while (await this.#turnWith(() => this.#runNext((reachedNs = limitNs()))));
      if (reachedNs >= endNs) break
      scheduler.passTo(reachedNs)
      await this.#waitForHandlers()
      allowedNs = scheduler.nowNs + handlerStepMs * 1e6
    }
    this.scheduler.passTo(endNs)
    if (this.hasRealWork) await this.#turn()
  }

  /** Runs the timers that have become due, in their order, but not those that they set. Network events come first. */
  async #runLate(): Promise<void> {
    const { scheduler, timers } = this
    const limitNs = scheduler.nowNs
    const runNext = () => {
      const eventNs = scheduler.nextNs
      if (eventNs !== undefined && eventNs <= scheduler.nowNs + atOnceNs) return scheduler.step()
      const timerNs = timers.nextNs
      if (timerNs === undefined || timerNs > limitNs) return false
      timers.runNext()
      return true
    }
    while (await this.#turnWith(runNext));
  }

  /** Resolves when all events in flight that take no time have happened. */
  async settle(): Promise<void> {
    const runNext = () => this.#runNext(this.scheduler.nowNs)
    let quiet = 0
    const wanted = this.hasRealWork ? quietTurns : 1
    while (quiet < wanted) {
      let count = 0
      await this.#turnWith(() => {
        const ran = runNext()
        if (ran) count += 1
        return ran
      })
      quiet = count === 0 && this.#realCalls === 0 ? quiet + 1 : 0
    }
  }

  /** Registers a call of a real file or socket: `advance` waits for it. */
  async track<T>(call: Promise<T>): Promise<T> {
    this.#realCalls += 1
    try {
      return await call
    } finally {
      this.#realCalls -= 1
      if (this.isManual) this.#wake()
    }
  }

  close(): void {
    this.#isClosed = true
    this.#armed?.cancel()
    this.#armed = undefined
    this.warnings.close()
    this.timers.clear()
    this.scheduler.onAdded = undefined
  }
}
