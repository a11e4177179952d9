/**
 * Runs the operators of one sub-topology for one partition. It does no I/O: `contract.ts` describes its methods.
 *
 * While asynchronous functions run before an operator with state, only records of the same source follow them. So each
 * join and aggregation gets the records of its sources in the same order as with synchronous functions.
 */
import { type GraphNode, internalName } from "../plan/graph.js"
import type { TaskOrder } from "../plan/input-order.js"
import type { Plan, Subtopology } from "../plan/plan.js"
import type { TimeFlow } from "../plan/time-flow.js"
import { TimeStore } from "../stores/time-store.js"
import { CacheLimit } from "./cache-limit.js"
import { decodeCommitMetadata, decodeProgress, encodeCommitMetadata, progressTimes } from "./commit-metadata.js"
import type { RunningTask, TaskHost, TaskOffset, TaskOptions } from "./contract.js"
import { InputWaits } from "./input-waits.js"
import type { OrderedCalls } from "./ordered-calls.js"
import { RecordDecoder } from "./record-decoder.js"
import { SourceQueue } from "./source-queue.js"
import { type Message, Step } from "./step.js"
import { type Schedule, TaskContext } from "./task-context.js"
import { TaskProgress } from "./task-progress.js"
import { TaskTracing } from "./task-tracing.js"

/** While a task is idle, its stream time advances at least this often. */
const idleStepMsMax = 1000
/** A clock that jumps does not stop for each run of work that is this frequent. */
const frequentMsMax = 10_000
/** `process` takes no further record after this time. */
const processMsMax = 10

/** Whether the order of this operator's results and other records matters. */
const meetsOthers = (step: Step, seen = new Set<Step>()): boolean =>
  !seen.has(step) &&
  (step.node.parents.length > 1 ||
    (step.node.stores?.().length ?? 0) > 0 ||
    step.edges.some((edge) => meetsOthers(edge.step, seen.add(step))))

export class Task implements RunningTask {
  readonly topics: readonly string[]
  readonly progress: TaskProgress | undefined
  readonly waits: InputWaits | undefined
  readonly #context: TaskContext
  readonly #queues: SourceQueue[] = []
  readonly #orderedCalls: readonly OrderedCalls[]
  readonly #cacheLimit = new CacheLimit()
  #lastSource: Step | undefined
  /** Wall time and stream time when the task last had records. */
  #busy: { readonly wallMs: number; readonly streamTime: number }
  #idleStepAt = 0
  #resume: (() => void) | undefined

  constructor(
    plan: Plan,
    subtopology: Subtopology,
    partition: number,
    private readonly host: TaskHost,
    private readonly options: TaskOptions,
    committed: readonly TaskOffset[],
    /** Undefined: the host runs all tasks in the order of the records. */
    flow?: TimeFlow,
    order?: TaskOrder,
  ) {
    const saved = new Map(committed.map((each) => [each.topic, { ...each, ...decodeCommitMetadata(each.metadata) }]))
    const times = new Map<string, number>()
    for (const each of saved.values())
      for (const [name, time] of each.times) times.set(name, Math.max(time, times.get(name) ?? -1))
    const streamTime = Math.max(-1, ...[...saved.values()].map(({ partitionTime }) => partitionTime))
    const context = new TaskContext(plan.applicationId, subtopology, partition, host, options, { streamTime, times })
    context.atStop = plan.atStop
    context.hasDeadLetters = options.deadLetterTopic !== undefined || plan.deadLetterTopics.length > 0
    // V8 keeps a function that is written directly into a property, and so its task, until a full garbage collection.
    const settled = (): void => (this.#resume === undefined ? host.wake() : this.#resume())
    context.settled = settled
    this.#context = context
    this.#busy = { wallMs: host.wallMs(), streamTime }

    const steps = new Map<GraphNode, Step>()
    for (const node of subtopology.nodes) {
      const step = new Step(context, node)
      steps.set(node, step)
      const processors = node.create(step)
      for (const [index, parent] of node.parents.entries())
        steps
          .get(parent)!
          .edges.push({ step, process: typeof processors === "function" ? processors : processors[index]! })
      for (const use of node.source?.topics ?? []) {
        const topic = internalName(plan.applicationId, use)
        const queue = new SourceQueue(topic, step, new RecordDecoder(topic, use, node.source!.timestamp))
        queue.offset = saved.get(topic)?.offset
        queue.time = saved.get(topic)?.partitionTime ?? -1
        this.#queues.push(queue)
      }
    }
    this.topics = this.#queues.map(({ topic }) => topic)
    this.#orderedCalls = context.calls.filter(({ step }) => meetsOthers(step))
    const committedLimit = (topic: string): number => decodeProgress(saved.get(topic)?.metadata ?? "").time
    if (flow !== undefined && this.topics.some((topic) => flow.feeders.has(topic) || flow.peers.has(topic)))
      this.progress = new TaskProgress(context, flow, this.#queues, committedLimit)
    this.waits = context.waits = order && new InputWaits(context, order, this.#queues)
  }

  get streamTime(): number {
    return this.#context.streamTime
  }

  get activity(): RunningTask["activity"] {
    const { step, record } = this.#context
    return step && { operator: step.node.name, record }
  }

  get inWork(): RunningTask["inWork"] {
    return this.#context.calls.flatMap(({ oldest }) => oldest ?? [])
  }

  /** A schedule of the wall clock is due. */
  get hasDueSchedule(): boolean {
    return this.#context.schedules.wall.some(({ next }) => next.value <= this.host.wallMs())
  }

  #queue(topic: string): SourceQueue {
    return this.#queues.find((queue) => queue.topic === topic)!
  }

  add(topic: string, records: Parameters<RunningTask["add"]>[1]): void {
    this.#queue(topic).add(records)
  }

  buffered(topic: string): number {
    return this.#queue(topic).size
  }

  process(max: number, waitsFor: (topic: string) => boolean, hasHiddenInput = false): number {
    const context = this.#context
    const wallMs = this.host.wallMs()
    const endMs = this.#nowMs() + processMsMax
    context.isWritable = true
    if (this.host.tracing?.look()) context.tracing ??= new TaskTracing(this.host.tracing, context.applicationId)
    let count = 0
    this.#advanceCalls()
    if (!this.#hasCalls()) this.waits?.settle()
    this.progress?.release(this.#drain)
    const mayStart = this.#runDue(context.schedules.wall, wallMs)
    while (mayStart && count < max && this.#punctuateStreamTime()) {
      const queue = this.#nextQueue(wallMs + this.options.futureMsMax, waitsFor)
      if (queue === undefined || !this.#accepts(queue.step)) break
      const next = queue.head(0)!
      if (next.timestamp > queue.pausesAfter) break
      context.record = queue.take()
      if (next.timestamp > context.streamTime) context.streamTime = next.timestamp
      this.waits?.took(queue, next.timestamp)
      this.#lastSource = queue.step
      queue.step.counts.lastTimestamp = next.timestamp
      if (context.tracing === undefined) queue.step.forward(next)
      else context.tracing.process(context.record, queue.step, next)
      this.#flushIfFull()
      count++
      if (this.#nowMs() >= endMs) break
    }
    this.#punctuateStreamTime()
    if (count > 0) this.waits?.worked(wallMs)
    if (count > 0 || (this.options.idleTimeoutMs !== undefined && (hasHiddenInput || this.#hasInput(waitsFor))))
      this.#busy = { wallMs, streamTime: context.streamTime }
    this.#endWork()
    return count
  }

  #nowMs(): number {
    return this.host.monotonicMs?.() ?? 0
  }

  #flushIfFull(): void {
    const { cachedBytes } = this.#context
    if (cachedBytes === 0) return
    const isTooSlow = this.host.monotonicMs !== undefined && cachedBytes > this.#cacheLimit.bytes
    if (isTooSlow || cachedBytes > this.options.cacheBytes()) this.#flushCaches()
  }

  #hasInput(waitsFor: (topic: string) => boolean): boolean {
    return this.#queues.some((queue) => queue.size > 0 || waitsFor(queue.topic))
  }

  #endWork(): void {
    this.#context.record = undefined
    this.#context.step = undefined
  }

  /** `ahead`: only these queues may continue, because a stream waits for them. */
  #nextQueue(
    timeMax: number,
    waitsFor: (topic: string) => boolean,
    ahead?: readonly SourceQueue[],
  ): SourceQueue | undefined {
    const queues = ahead ?? this.#queues
    let oldest: SourceQueue | undefined
    let oldestHead: Message | undefined
    let hasEmpty = false
    for (const queue of queues) {
      const head = queue.head(timeMax)
      if (head === undefined) hasEmpty = true
      else if (oldestHead === undefined || head.timestamp < oldestHead.timestamp) {
        oldest = queue
        oldestHead = head
      }
    }
    const blocker = oldest && ahead === undefined ? this.waits?.blockerOf(oldest) : undefined
    if (blocker !== undefined) {
      const together = this.waits!.togetherWith(blocker)
      return together === undefined ? blocker.head(timeMax) && blocker : this.#nextQueue(timeMax, waitsFor, together)
    }
    if (oldest !== undefined && hasEmpty)
      for (const queue of queues) if (queue.isDecoding || (queue.size === 0 && waitsFor(queue.topic))) return undefined
    return oldest
  }

  #accepts(source: Step): boolean {
    for (const calls of this.#context.calls) if (calls.isFull) return false
    return source === this.#lastSource || this.#orderedCalls.every((calls) => calls.isEmpty)
  }

  #hasCalls(): boolean {
    return this.#context.calls.some((calls) => !calls.isEmpty)
  }

  #advanceCalls(): void {
    for (const calls of this.#context.calls) calls.advance()
    this.#measureFlush()
  }

  #measureFlush(): void {
    if (!this.#context.calls.some((calls) => calls.hasWaiting)) this.#cacheLimit.finished(this.#nowMs())
  }

  /** Returns false if a schedule is due, but must wait for asynchronous functions. */
  #runDue(schedules: readonly Schedule[], time: number): boolean {
    for (const { step, next, intervalMs, run } of schedules) {
      if (time < next.value) continue
      if (this.#hasCalls()) return false
      const due = Math.max(0, next.value)
      next.value = due + (Math.floor((time - due) / intervalMs) + 1) * intervalMs
      step.resume(undefined, () => run(time))
    }
    return true
  }

  #punctuateStreamTime(): boolean {
    const { schedules, streamTime } = this.#context
    return schedules.stream.length === 0 || streamTime < 0 || this.#runDue(schedules.stream, streamTime)
  }

  punctuate(): number {
    const context = this.#context
    const wallMs = this.host.wallMs()
    context.isWritable = true
    const isDone = this.#runDue(context.schedules.wall, wallMs)
    const idleAt = this.#advanceIfIdle(wallMs)
    this.#flushIfFull()
    this.#endWork()
    if (this.progress?.isWaiting) this.host.awaitsOthers?.()
    // The end of the running functions wakes the host.
    if (!isDone) return Number.POSITIVE_INFINITY
    const dueTimes = [idleAt, ...context.schedules.wall.map(({ next }) => next.value)]
    for (const dueAt of dueTimes) if (dueAt - wallMs > frequentMsMax) this.host.expectWork?.(dueAt - wallMs)
    return Math.min(...dueTimes)
  }

  /** Returns the wall time of the next call that is needed. */
  #advanceIfIdle(wallMs: number): number {
    const context = this.#context
    const { idleTimeoutMs } = this.options
    if (idleTimeoutMs === undefined || context.streamTime < 0 || this.#hasCalls()) return Number.POSITIVE_INFINITY
    const dueAt = Math.max(this.#busy.wallMs + idleTimeoutMs, this.#idleStepAt)
    if (wallMs < dueAt) return dueAt
    const time = Math.max(context.streamTime, this.#busy.streamTime + Math.floor(wallMs - this.#busy.wallMs))
    context.streamTime = time
    // Cached updates belong to windows that this time may close.
    this.#flushCaches()
    for (const { step, advance } of context.idleListeners) step.resume(undefined, () => advance(time))
    this.#punctuateStreamTime()
    this.#idleStepAt = wallMs + Math.max(1, Math.min(idleTimeoutMs, idleStepMsMax))
    return this.#idleStepAt
  }

  /** Returns whether all results of the processed records have passed all operators. */
  readonly #drain = (): boolean => {
    if (!this.#hasCalls()) this.#flushCaches()
    return !this.#hasCalls()
  }

  #flushCaches(): void {
    const context = this.#context
    this.#cacheLimit.started(context.cachedBytes, this.#nowMs())
    for (const flush of context.caches) flush()
    context.cachedBytes = 0
    for (const store of context.stores.values()) store.flushed()
    this.#measureFlush()
  }

  flush(limited = (run: () => void): void => run()): void | Promise<void> {
    const context = this.#context
    context.isWritable = true
    this.#advanceCalls()
    this.progress?.release(this.#drain)
    if (!this.#hasCalls() && this.#punctuateStreamTime() && !this.#hasCalls()) this.#flushCaches()
    this.#endWork()
    if (this.#hasCalls())
      return new Promise<void>((resolve) => {
        this.#resume = resolve
      }).then(() => {
        this.#resume = undefined
        let rest: void | Promise<void> | undefined
        if (context.isWritable) limited(() => (rest = this.flush(limited)))
        return rest
      })
    this.waits?.settle()
    for (const store of context.stores.values()) store.expire()
    context.isWritable = false
  }

  offsets(position: (topic: string) => bigint | undefined): TaskOffset[] {
    const { savedTimes } = this.#context
    return this.#queues.flatMap(({ topic, time, offsetAfterLast, firstBufferedOffset }) => {
      if (offsetAfterLast === undefined) return []
      const offset = firstBufferedOffset ?? position(topic) ?? offsetAfterLast
      const progress = this.progress?.of(topic)
      const times = progress === undefined ? savedTimes : new Map([...progressTimes(progress), ...savedTimes])
      return [{ topic, offset, metadata: encodeCommitMetadata({ partitionTime: time, times }) }]
    })
  }

  changesNeededFrom(name: string): number | undefined {
    for (const [spec, store] of this.#context.stores)
      if (spec.name === name && store instanceof TimeStore) return store.changesNeededFrom()
    return undefined
  }

  close(): void {
    this.#context.isWritable = false
    for (const calls of this.#context.calls) calls.close()
    this.#resume?.()
  }
}
