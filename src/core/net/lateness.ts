/**
 * Measures how late the timers of this node are, and how much longer it should therefore wait for other nodes.
 *
 * Timers are late if turns of the event loop are long or other processes use the processor. Nodes on the same machine
 * are late together. A node that waits only the usual time would elect a new leader that is just as late. A single long
 * stall, such as a garbage collection or a suspended machine, does not count, because it is over. Without late timers
 * there is no additional wait, so failover stays fast.
 */
import type { Clock, Timer, Timers } from "../env/env.js"
import { LateEventLoop } from "../observe/late-event-loop.js"

const lookMs = 100
/**
 * Shorter delays are normal for a busy broker. They must not add up, because dead nodes must also be detected quickly
 * under load.
 */
const lateMs = 100
/** Delays before this time do not count. */
const rememberedMs = 10_000
/** A response needs several turns of this process and of the other one. */
const patienceFactor = 3
export const patienceMsMax = 10_000

export class Lateness {
  readonly eventLoop: LateEventLoop
  #lost: { readonly atMs: number; readonly ms: number }[] = []
  #dueMs = Number.POSITIVE_INFINITY
  #timer: Timer | undefined

  constructor(private readonly env: { readonly clock: Clock; readonly timers: Timers }) {
    this.eventLoop = new LateEventLoop(env.clock)
  }

  start(): void {
    this.#dueMs = this.env.clock.monotonicMs() + lookMs
    this.#timer = this.env.timers.after(lookMs, () => {
      this.#measure()
      this.start()
    })
  }

  stop(): void {
    this.#timer?.cancel()
    this.#dueMs = Number.POSITIVE_INFINITY
  }

  /** Adds the time that was lost since the last call. */
  #measure(): void {
    const nowMs = this.env.clock.monotonicMs()
    if (this.#lost.length > 0 && this.#lost[0]!.atMs < nowMs - rememberedMs)
      this.#lost = this.#lost.filter(({ atMs }) => atMs >= nowMs - rememberedMs)
    const ms = nowMs - this.#dueMs
    if (ms < lateMs) return
    this.#lost.push({ atMs: nowMs, ms })
    this.eventLoop.add(ms)
    this.#dueMs = nowMs
  }

  /** The lengths of the delays that have ended within this time. */
  delaysMs(withinMs: number): number[] {
    this.#measure()
    const sinceMs = this.env.clock.monotonicMs() - withinMs
    return this.#lost.flatMap(({ atMs, ms }) => (atMs >= sinceMs ? ms : []))
  }

  /** Additional time to wait before another node counts as unresponsive. */
  readonly patienceMs = (): number => {
    this.#measure()
    let sum = 0
    let longest = 0
    for (const { ms } of this.#lost) {
      sum += ms
      longest = Math.max(longest, ms)
    }
    return Math.min(patienceMsMax, patienceFactor * (sum - longest))
  }
}
