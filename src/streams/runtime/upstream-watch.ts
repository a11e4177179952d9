/**
 * Tells the tasks of a thread how far the tasks before their repartition topics are, in whichever process they run.
 *
 * It reads the commits of the group first, and the ends of the partitions afterwards. So all that a task has written
 * before its commit is before those ends. It sends requests only while a task waits.
 */
import type { Admin } from "../../client/admin/admin.js"
import { ClientError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Timer } from "../../core/env/env.js"
import { decodeProgress, type Progress } from "../engine/commit-metadata.js"
import { strideRecords } from "../engine/task-progress.js"
import { type TimeFlow, timeFlowOf } from "../plan/time-flow.js"
import { Standstill } from "./standstill.js"
import type { LocalTask, SlotParts } from "./task-slot.js"

/** The pause between two rounds doubles while they bring no news. Each partition adds to it. */
const pauseMsMin = 50
const pauseMsMax = 500
const pauseMsPerPartition = 0.2
const requests = { timeout: 5_000 }
const warningPauseMs = 60_000
/** The time of a partition that holds nothing back. */
const idle = Number.POSITIVE_INFINITY

interface PartitionState extends Progress {
  readonly offset: bigint
  /** Undefined: its leader has not answered. */
  readonly end: bigint | undefined
  readonly lag: number
  /** The end when this commit was first seen. */
  readonly goal: bigint | undefined
  /** This commit has reached the goal of the one before, so the task has no backlog, whatever its time is. */
  readonly keepsUp: boolean
}

type States = ReadonlyMap<string, readonly PartitionState[]>

/** By repartition topic: the time of the slowest task that writes to it. */
function upstreamTimes({ feeders }: TimeFlow, states: States): Map<string, number> {
  const times = new Map<string, number>()
  const timeOf = (topic: string): number => {
    if (times.has(topic)) return times.get(topic)!
    let slowest = idle
    for (const feeder of feeders.get(topic) ?? [])
      for (const { lag, isHeldBack, time, delayMs } of states.get(feeder)!)
        slowest = Math.min(slowest, (lag > 0 || isHeldBack ? time : timeOf(feeder)) - delayMs)
    times.set(topic, slowest)
    return slowest
  }
  for (const topic of feeders.keys()) timeOf(topic)
  return times
}

export interface WatchEvents {
  tasks(): readonly LocalTask[]
  /** A task may continue. */
  advanced(): void
  failed(error: unknown): void
}

export class UpstreamWatch {
  #states: States = new Map()
  #standstill: Standstill | undefined
  #pauseMs = pauseMsMin
  /** Set until its round has ended. */
  #timer: Timer | undefined
  #warnsAtMs = 0
  #isClosed = false

  constructor(
    private readonly parts: Pick<SlotParts, "env" | "plan" | "topics" | "arrivals" | "settings">,
    private readonly admin: Admin,
    private readonly events: WatchEvents,
  ) {}

  get flow(): TimeFlow {
    const { plan, topics, settings } = this.parts
    return timeFlowOf(plan, (topic) => topics.partitionCount(topic), settings.idleTimeoutMs !== undefined)
  }

  /** A task waits. */
  stir(): void {
    if (this.#timer !== undefined || this.#isClosed) return
    const partitions = [...this.#states.values()].reduce((sum, { length }) => sum + length, 0)
    this.#timer = this.parts.env.timers.after(this.#pauseMs + Math.floor(partitions * pauseMsPerPartition), () => {
      this.#round().catch(this.events.failed)
    })
  }

  get #isNeeded(): boolean {
    return this.events.tasks().some(({ task }) => task?.progress?.isWaiting)
  }

  async #round(): Promise<void> {
    try {
      if (this.#isNeeded) await this.#inform()
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      this.#warn(error)
    }
    this.#timer = undefined
    if (this.#isNeeded) this.stir()
  }

  #warn(error: unknown): void {
    const { clock, log } = this.parts.env
    if (this.#isClosed || clock.monotonicMs() < this.#warnsAtMs) return
    this.#warnsAtMs = clock.monotonicMs() + warningPauseMs
    log.log("warn", "windows stay open until the progress of other tasks can be read", { error: thrownText(error) })
  }

  async #inform(): Promise<void> {
    const { flow } = this
    // If all others turn out to be idle, a task may use the time that it has now. A later one may be of a new backlog.
    const tasks = this.events
      .tasks()
      .flatMap(({ task, partition }) =>
        task?.progress ? { progress: task.progress, partition, own: task.streamTime } : [],
      )
    this.#pauseMs = Math.min(2 * this.#pauseMs, pauseMsMax)
    this.#states = await this.#read(flow)
    const upstream = upstreamTimes(flow, this.#states)
    const nowMs = this.parts.env.clock.monotonicMs()
    const earlier = this.#standstill
    const { states = this.#states, isOpen = false } = earlier?.compare(nowMs, this.#states) ?? {}
    const advancing = upstreamTimes(flow, states)
    if (!isOpen) {
      const sources = new Map([...this.#states].filter(([topic]) => flow.peers.has(topic)))
      this.#standstill = new Standstill(nowMs, sources, new WeakMap(tasks.map(({ progress, own }) => [progress, own])))
    }
    const backlogs = this.#backlogTimes()
    let hasNews = false
    for (const { progress, partition, own } of tasks) {
      const orOwn = (time: number): number => (time === idle ? own : time)
      for (const [topic, input] of progress.limited) {
        const end = this.#states.get(topic)?.[partition]?.end
        if (end === undefined) continue
        const atLeast = Math.min(advancing.get(topic)!, earlier?.times.get(progress) ?? -1)
        const isNew = input.mark(end, Math.max(orOwn(upstream.get(topic)!), atLeast))
        hasNews ||= isNew
      }
      for (const [topic, input] of progress.paced) {
        const slowest = orOwn(
          Math.min(...Array.from(flow.peers.get(topic) ?? [], (peer) => backlogs.get(peer) ?? idle)),
        )
        hasNews ||= slowest > input.slowest
        input.slowest = slowest
      }
    }
    if (!hasNews) return
    this.#pauseMs = pauseMsMin
    this.events.advanced()
  }

  /** By topic: the time of its slowest partition that has a backlog. */
  #backlogTimes(): Map<string, number> {
    const times = new Map<string, number>()
    const add = (topic: string, lagMax: number): void => {
      for (const { lag, keepsUp, time } of this.#states.get(topic) ?? [])
        if (lag > lagMax && !keepsUp) times.set(topic, Math.min(time, times.get(topic) ?? idle))
    }
    const { tasks, feeders } = this.parts.arrivals.order
    for (const subtopology of this.parts.plan.subtopologies) {
      const { sourceTopics, repartitionSourceTopics } = subtopology
      // Such a join can wait for a source, which therefore must not pause for the backlog of the join.
      if (tasks.get(subtopology)?.waits.some(({ isForAll, other }) => !isForAll && feeders.has(other))) continue
      for (const topic of sourceTopics) add(topic, 0)
      // A task with a source can pause. If it paused for its own backlog, it would never continue.
      if (sourceTopics.length === 0) for (const { name } of repartitionSourceTopics) add(name, strideRecords)
    }
    return times
  }

  async #read({ feeders, peers }: TimeFlow): Promise<States> {
    const offsets = await this.admin.listGroupOffsets(this.parts.plan.applicationId, requests)
    const commits = new Map(offsets.map((each) => [`${each.topic} ${each.partition}`, each]))
    const ends = await this.#ends([...feeders.keys(), ...peers.keys()])
    const states = new Map<string, PartitionState[]>([...feeders.keys(), ...peers.keys()].map((topic) => [topic, []]))
    for (const result of ends) {
      const { topic, partition } = result
      if (result.error !== undefined) this.#warn(result.error)
      const end = result.error === undefined ? result.offset : undefined
      const { offset = 0n, metadata = "" } = commits.get(`${topic} ${partition}`) ?? {}
      const before = this.#states.get(topic)?.[partition]
      const isSame = before?.offset === offset && before.lag > 0
      states.get(topic)![partition] = {
        ...decodeProgress(metadata),
        offset,
        end,
        lag: end === undefined ? Number.POSITIVE_INFINITY : Number(end - offset),
        goal: isSame ? before.goal : end,
        keepsUp: isSame ? before.keepsUp : before?.goal !== undefined && before.lag > 0 && offset >= before.goal,
      }
    }
    return states
  }

  /** The high watermarks, because acknowledged records can follow an open transaction. */
  #ends(topics: readonly string[]): ReturnType<Admin["listOffsets"]> {
    const partitions = topics.flatMap((topic) =>
      Array.from({ length: this.parts.topics.partitionCount(topic) ?? 0 }, (_, partition) => ({
        topic,
        partition,
        at: "latest" as const,
      })),
    )
    return this.admin.listOffsets(partitions, requests)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }
}
