/**
 * Brings the jobs that a partition has set aside back into memory, as many at a time as its share of the budget holds.
 *
 * A generation frees room, reads the jobs that are due to choose among them, and then reads all jobs that are aside for
 * the chosen keys. The jobs in memory are delivered meanwhile. So the log is read once or twice for each generation,
 * not for each job.
 */
import type { Offset } from "../../core/base/ids.js"
import type { Timer } from "../../core/env/env.js"
import { priorityOf, tenantOf } from "../../core/protocol/job-headers.js"
import { AsideReads, type Range, rangesPerLookup } from "./aside-reads.js"
import { type BudgetShare, bytesPerJob } from "./job-budget.js"
import { anyLane, type Chosen, chosenJobsMin, GenerationChoice, type Standing } from "./generation-choice.js"
import { laneBytesOf, laneName, orderedJobBytes } from "./job-order.js"
import type { JobState, KeptJobs } from "./kept-jobs.js"
import type { LoadedPartition } from "./loaded-partition.js"
import type { StateBatch } from "./state-client.js"
import { batchOf, endedMs } from "./stored-runs.js"
import { keyBytesOf } from "./unique-jobs.js"
import { countOf, heldMs, isNew } from "./waiting-records.js"

/** Limits the time for which a choice is sorted. */
const generationBytesMax = 64 << 20
/**
 * The shares of the room that jobs give up for a generation. One begins at once when the largest share is free.
 * `forLowLane`: of the ready jobs, if a lane runs low.
 */
const freedShare = { delayed: 3 / 4, forLowLane: 1 / 2, ready: 1 / 8 } as const
/** A lane with more jobs aside is filled before it is empty, because a slow tenant would take its places for long. */
const lowLaneShare = 1 / 2
/** Other holders get no room from the last ready jobs, so that each partition makes progress. */
const sparedJobs = 16
const jobsPerStep = 2000
/**
 * While workers have jobs, a generation follows a rest: so many times as long as the last one has needed, and at least
 * `minMs`. `changed`: jobs were sent or have run again, so better ones may be aside.
 */
const rests = {
  asked: { times: 2, minMs: 0 },
  lowLane: { times: 4, minMs: 0 },
  changed: { times: 8, minMs: 100 },
  unchanged: { times: 64, minMs: 5000 },
} as const
/** A generation also takes the jobs that become due within this time. */
const ahead = { times: 16, minMs: 1000 } as const
/** The wall clock may be set while a job is delayed. */
const waitMsMax = 10_000

export class Generations {
  readonly #reads: AsideReads
  #isRunning = false
  #mustShrink = false
  #timer: Timer | undefined
  #timerMs = Infinity
  /** Of the last generation. */
  #last = { tookMs: 0, endMs: -Infinity }
  /** Of the last one that has chosen jobs. */
  #lastChoice = { tookMs: 0, endMs: -Infinity, wallMs: 0, changes: 0, targetBytes: Infinity }
  /** The part of the share for chosen jobs that are not checked yet. */
  #reservedBytes = 0

  constructor(
    private readonly loaded: LoadedPartition,
    private readonly kept: KeptJobs,
    private readonly share: BudgetShare,
    private readonly onBroken: (error: unknown) => void,
  ) {
    this.#reads = new AsideReads(loaded)
  }

  get failure(): string | undefined {
    return this.#reads.failure
  }

  /** Starts or plans the next generation. Call it after each change, once the scan has read all jobs of the window. */
  follow(): void {
    const { env, window } = this.loaded
    const { asked } = this.kept
    if (this.#isRunning || this.#reads.isStopped || (window.waiting.asideCount === 0 && !asked.hasWanted)) return
    const choiceInMs = this.#choiceInMs()
    const askedInMs = asked.hasWanted ? this.#restMs(this.#last, rests.asked) : Infinity
    const inMs = Math.min(choiceInMs, askedInMs, waitMsMax)
    if (inMs <= 0) return void this.#start(() => this.#generation(choiceInMs <= 0))
    if (env.clock.monotonicMs() + inMs >= this.#timerMs - 1) return
    this.#timerMs = env.clock.monotonicMs() + inMs
    this.#timer?.cancel()
    env.timers.expectWork?.(window.waiting.asideDueMs - env.clock.wallMs())
    this.#timer = env.timers.after(Math.ceil(inMs), () => {
      this.#timerMs = Infinity
      this.loaded.changed()
    })
  }

  /** See `BudgetHolder.shrink`. */
  shrink(): void {
    this.#mustShrink = true
    if (!this.#isRunning) this.#start(() => Promise.resolve())
  }

  stop(): void {
    this.#reads.isStopped = true
    this.#timer?.cancel()
  }

  get #changes(): number {
    return this.kept.arrivals + this.loaded.window.counts.redelivered
  }

  /** A lane that is alone can wait until most of the room is free. */
  get #hasLowLane(): boolean {
    const { order } = this.kept
    return order?.hasLowLane === true && order.hasSeveralLanes
  }

  #restMs({ tookMs, endMs }: { tookMs: number; endMs: number }, rest: { times: number; minMs: number }): number {
    return endMs + Math.max(rest.minMs, tookMs * rest.times) - this.loaded.env.clock.monotonicMs()
  }

  #choiceInMs(): number {
    const { env, window } = this.loaded
    const last = this.#lastChoice
    const dueInMs = window.waiting.asideDueMs - env.clock.wallMs()
    if (dueInMs > 0) return dueInMs
    const hasNew = this.kept.order === undefined && window.waiting.firstNewOffset < Infinity
    if (!window.order.hasReady && !hasNew) return 0
    const hasRoom = this.share.bytes <= Math.min(last.targetBytes, this.share.limit) * (1 - freedShare.delayed)
    if (hasRoom && this.kept.isCrowded) return 0
    if (this.#hasLowLane) return this.#restMs(last, rests.lowLane)
    return this.#restMs(last, this.#changes !== last.changes || !this.kept.isCrowded ? rests.changed : rests.unchanged)
  }

  #start(work: () => Promise<void>): void {
    this.#isRunning = true
    const run = async (): Promise<void> => {
      // The caller is in the middle of a change.
      await undefined
      if (!this.#reads.isStopped) await work()
      while (this.#mustShrink && !this.#reads.isStopped) {
        this.#mustShrink = false
        await this.#shrink()
      }
      this.#isRunning = false
      if (!this.#reads.isStopped) this.loaded.changed()
    }
    run().catch(this.onBroken)
  }

  async #shrink(): Promise<void> {
    const targetBytes = this.share.target()
    if (this.share.bytes <= targetBytes) return
    const bytes = targetBytes * (1 - freedShare.ready)
    const { delayed, due, others } = await this.#candidates(this.loaded.env.clock.wallMs())
    await this.#setAside(delayed, bytes)
    this.kept.isCrowded ||= this.share.bytes > bytes
    await this.#setAside((await this.#bestFirst(others.concat(due))).slice(sparedJobs), bytes)
    // The newest jobs can be the most urgent ones.
    this.kept.arrivals++
  }

  async #generation(chooses: boolean): Promise<void> {
    const { clock } = this.loaded.env
    const [startMs, wallMs, changes] = [clock.monotonicMs(), clock.wallMs(), this.#changes]
    const targetBytes = this.share.target()
    const chosen = chooses ? await this.#choose(wallMs, targetBytes) : undefined
    await this.#check(chosen?.names ?? new Set(), chosen?.keyless ?? new Set())
    await this.#inSteps(this.kept.bringBack())
    if (chooses) this.kept.order?.watch(chosen?.cutLanes ?? [], lowLaneShare)
    this.loaded.window.waiting.renewAsideDueMs()
    this.#last = { tookMs: clock.monotonicMs() - startMs, endMs: clock.monotonicMs() }
    if (chooses) this.#lastChoice = { ...this.#last, wallMs, changes, targetBytes }
  }

  async #choose(wallMs: number, targetBytes: number): Promise<Chosen | undefined> {
    const { kept, share } = this
    const untilMs = wallMs + Math.max(ahead.minMs, this.#lastChoice.tookMs * ahead.times)
    const neededBytes = this.#dueBytes(untilMs, Math.min(generationBytesMax, targetBytes))
    const leftBytes = (part: number): number => targetBytes - Math.min(neededBytes, targetBytes * part)
    if (share.bytes > leftBytes(freedShare.delayed)) {
      const { delayed, due, others } = await this.#candidates(untilMs)
      await this.#setAside(delayed, leftBytes(freedShare.delayed))
      // In the order of the log, no job that is aside is better than one that was chosen and has not run.
      const ready = kept.order === undefined ? due : others.concat(due)
      const bytes = leftBytes(this.#hasLowLane ? freedShare.forLowLane : freedShare.ready)
      if (share.bytes > bytes) await this.#setAside(await this.#bestFirst(ready), bytes)
    }
    if (share.bytes > targetBytes && this.loaded.window.sizes.available >= chosenJobsMin) return undefined
    const roomBytes = Math.max(0, Math.min(generationBytesMax, targetBytes - share.bytes))
    this.#reserve(Math.min(roomBytes, neededBytes))
    const choice = new GenerationChoice(roomBytes, wallMs, (lane) => kept.order?.readyIn(lane) ?? 0)
    await this.#offerTo(choice, wallMs, untilMs)
    const chosen = choice.result()
    kept.isCrowded = chosen.hasLeftOutReady
    this.#reserve(chosen.bytes)
    return chosen
  }

  /** An estimate for the jobs that are aside and due at that time, up to `maxBytes`. */
  #dueBytes(ms: number, maxBytes: number): number {
    let bytes = 0
    for (const batch of this.loaded.window.waiting.aside(ms, 0)) {
      bytes += countOf(batch) * bytesPerJob
      if (bytes >= maxBytes) return maxBytes
    }
    return bytes
  }

  /** A batch is not read if none of its jobs can be wanted. Without priorities, new and other due jobs take turns. */
  #offerTo(choice: GenerationChoice, wallMs: number, untilMs: number): Promise<void> {
    const { kept } = this
    const { runs, waiting } = this.loaded.window
    // A growing log must not keep the choice open.
    const { end } = runs
    /** The newest timestamp so far, so that jobs without a time keep the order of the log. */
    let sentMs = 0
    const readyMsOf = ({ notBeforeMs }: StateBatch): number => (notBeforeMs > endedMs.released ? notBeforeMs : sentMs)
    const inLog = (batch: StateBatch): Standing => ({ priority: 0, lane: `${isNew(batch)}`, readyMs: readyMsOf(batch) })
    const atBest = (batch: StateBatch): Standing =>
      kept.order ? { priority: kept.order.bestPriority, lane: anyLane, readyMs: readyMsOf(batch) } : inLog(batch)
    const isWanted = (batch: StateBatch): boolean => batch.firstOffset < end && choice.wants(atBest(batch))
    return this.#reads.read<StateBatch>({
      rangesFrom: (offset) =>
        offset >= end ? [] : waiting.aside(untilMs, offset).filter(isWanted).take(rangesPerLookup).toArray(),
      visit: (offset, record, batch) => {
        sentMs = Math.max(sentMs, Math.min(wallMs, record?.timestamp ?? 0))
        const headed = kept.order && (record ?? { headers: [] })
        const [priority, tenant] = headed ? [priorityOf(headed), tenantOf(headed)] : [0, ""]
        const standing = headed
          ? { priority, lane: laneName(priority, tenant), readyMs: readyMsOf(batch) }
          : inLog(batch)
        if (!choice.wants(standing)) return
        const { lane, readyMs } = standing
        const name = kept.nameOf(record)
        const bytes = (name === undefined ? 0 : keyBytesOf(name)) + (headed ? orderedJobBytes : 0)
        choice.offer({
          offset,
          name,
          priority,
          lane,
          readyMs,
          bytes,
          laneBytes: headed ? laneBytesOf(tenant) : 0,
          turn: 0,
        })
      },
    })
  }

  #check(names: Set<string>, keyless: ReadonlySet<Offset>): Promise<void> {
    const { kept, share } = this
    kept.beginCheck(names)
    const isComplete = names.size > 0
    const sorted = Float64Array.from(isComplete ? [] : keyless).sort()
    let next = 0
    const keylessFrom = (offset: Offset) => {
      while (sorted[next]! < offset) next++
      const batches = sorted
        .subarray(next)
        .values()
        .flatMap((at) => [this.loaded.window.waiting.at(at) ?? []].flat())
      return batches.take(rangesPerLookup).toArray()
    }
    return this.#reads.read<Range & JobState>({
      rangesFrom: isComplete ? (offset) => kept.uncheckedFrom(offset, rangesPerLookup) : keylessFrom,
      visit: (offset, record, state) => {
        const before = share.bytes
        kept.check(offset, record, state, keyless.has(offset))
        if (share.bytes > before) this.#reserve(Math.max(0, this.#reservedBytes - (share.bytes - before)))
      },
      stepped: () => {
        kept.follow()
        this.loaded.window.settle()
      },
      ended: () => {
        kept.endCheck(isComplete)
        this.#reserve(0)
      },
    })
  }

  #reserve(bytes: number): void {
    const change = bytes - this.#reservedBytes
    this.#reservedBytes = bytes
    this.share.add(change)
  }

  /** The waiting jobs in memory. `delayed`: beyond `untilMs`. `due`: they have waited or run since the last choice. */
  async #candidates(untilMs: number): Promise<Record<"delayed" | "due" | "others", Offset[]>> {
    const { kept } = this
    const { runs, waiting } = this.loaded.window
    const found = { delayed: [] as Offset[], due: [] as Offset[], others: [] as Offset[] }
    const available = runs.all
      .filter(({ state }) => state === "available")
      .map((run) => batchOf(run, 0, run.notBeforeMs))
    const isDue = ({ notBeforeMs, deliveryCount }: StateBatch): boolean =>
      notBeforeMs > endedMs.released ? notBeforeMs > this.#lastChoice.wallMs : deliveryCount > 0
    function* steps(): Generator<void> {
      for (const batches of [available, ...waiting.deliverable()])
        for (const batch of batches) {
          // A successor goes with the job that it waits for.
          if (batch.notBeforeMs === heldMs) continue
          const list = batch.notBeforeMs > untilMs ? found.delayed : isDue(batch) ? found.due : found.others
          for (let at = batch.firstOffset; at <= batch.lastOffset; at++) yield void (kept.has(at) && list.push(at))
        }
    }
    await this.#inSteps(steps())
    return found
  }

  /**
   * With priorities, the ends of the longest lanes of the worst priority come last. Without, the jobs that became ready
   * last do, as in a choice. Otherwise a job could be chosen and set aside again and again.
   */
  async #bestFirst(offsets: Offset[]): Promise<Offset[]> {
    const { order } = this.kept
    if (order !== undefined) return this.#inSteps(order.sortByTurns(offsets)).then(() => offsets)
    const { waiting } = this.loaded.window
    return offsets
      .map((offset) => ({ offset, readyMs: waiting.at(offset)?.notBeforeMs ?? 0 }))
      .sort((a, b) => a.readyMs - b.readyMs)
      .map(({ offset }) => offset)
  }

  /** Sets the last ones of these jobs aside, until the share has at most so many bytes. */
  #setAside(offsets: Offset[], bytes: number): Promise<void> {
    const { kept, share } = this
    function* steps(): Generator<void> {
      while (offsets.length > 0 && share.bytes > bytes) yield kept.setAside(offsets.pop()!)
    }
    return this.#inSteps(steps())
  }

  async #inSteps(steps: Iterator<void>): Promise<void> {
    for (let count = 1; !this.#reads.isStopped && !steps.next().done; count++)
      if (count % jobsPerStep === 0) await this.loaded.env.longWork.pause()
  }
}
