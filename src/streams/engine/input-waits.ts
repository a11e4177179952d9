/**
 * Holds a record of a join back until the other side has the records that existed before it, and tells stores which old
 * versions a record can still need.
 *
 * A mark notes what the task has fetched. `runtime/arrival-watch.ts` then finds the offset of the awaited topic before
 * which all earlier records have arrived. When the task has passed that offset, the noted records may continue.
 */
import type { TaskOrder, Wait } from "../plan/input-order.js"
import type { Settled } from "../stores/logged-store.js"
import type { SourceQueue } from "./source-queue.js"
import type { TaskContext } from "./task-context.js"

/** Marks overlap, so that a record does not wait for an earlier mark before it gets its own. */
const marksMax = 4
/** While records are processed, each topic gets a mark at least this often, so that old versions are removed. */
const settleMs = 1000

export interface Mark {
  readonly wallMs: number
  readonly streamTime: number
  /** By topic: the end that the task knew. */
  readonly ends: ReadonlyMap<string, number>
  /** Undefined: it is not found yet. */
  offset: bigint | undefined
}

/** One partition that a task reads. */
export class AwaitedInput {
  /** The next offset of the consumer, and the last end that it has seen. */
  position = -1
  end = -1
  /** It needs a mark. */
  isWanted = true
  #marks: Mark[] = []
  #passed: Mark | undefined

  constructor(readonly queue: SourceQueue) {}

  /** The last mark whose earlier records are all processed. */
  get passed(): Mark | undefined {
    if (this.#marks.length === 0) return this.#passed
    const next = this.queue.firstBufferedOffset ?? this.position
    const index = this.#marks.findLastIndex(({ offset }) => offset !== undefined && offset <= next)
    if (index >= 0) this.#passed = this.#marks.splice(0, index + 1).at(-1)
    return this.#passed
  }

  get newest(): Mark | undefined {
    return this.#marks.at(-1) ?? this.#passed
  }

  get hasRoom(): boolean {
    return this.#marks.length < marksMax
  }

  get isUnmarked(): boolean {
    return this.passed === this.newest
  }

  add(mark: Mark): void {
    this.isWanted = false
    this.#marks.push(mark)
  }
}

export class InputWaits {
  /** By topic. */
  readonly inputs = new Map<string, AwaitedInput>()
  settled: Settled
  readonly #waits = new Map<SourceQueue, Wait[]>()
  readonly #together = new Map<SourceQueue, readonly SourceQueue[]>()
  /** The stream time without the rows that were read ahead. The history of a versioned table counts from it. */
  #orderedTime: number
  /** The last queue that was asked about must wait. */
  #isBlocked = false
  /** Those whose records wait for a whole table. */
  readonly #streams: readonly AwaitedInput[]

  constructor(
    private readonly context: TaskContext,
    { waits, awaited, together }: TaskOrder,
    private readonly queues: readonly SourceQueue[],
  ) {
    for (const queue of queues) {
      if (awaited.includes(queue.topic)) this.inputs.set(queue.topic, new AwaitedInput(queue))
      const own = waits.filter(({ topic }) => topic === queue.topic)
      this.#waits.set(queue, own)
    }
    for (const topics of together) {
      const group = queues.filter(({ topic }) => topics.includes(topic))
      for (const queue of group) this.#together.set(queue, group)
    }
    this.#orderedTime = Math.max(-1, ...queues.map((queue) => (this.#together.has(queue) ? -1 : queue.time)))
    this.#streams = waits.flatMap(({ topic, isForAll }) => (isForAll ? this.inputs.get(topic)! : []))
    this.settled = this.#passedTimes()
  }

  /** Returns the queue that must continue before this one, if possible one with records. */
  blockerOf(queue: SourceQueue): SourceQueue | undefined {
    let blocker: SourceQueue | undefined
    for (const { topic, other, isForAll, through } of this.#waits.get(queue)!) {
      const input = this.inputs.get(other)!
      if (!isForAll && input.queue.size > 0) continue
      if (queue.firstBufferedOffset! < (input.passed?.ends.get(topic) ?? 0)) continue
      input.isWanted ||= (input.newest?.ends.get(topic) ?? 0) < this.inputs.get(topic)!.end
      if (blocker === undefined || blocker.size === 0) blocker = input.queue
      if (blocker.size === 0)
        blocker = this.queues.find((each) => each.size > 0 && through.includes(each.topic)) ?? blocker
    }
    this.#isBlocked = blocker !== undefined
    return blocker
  }

  /** The queues that are read ahead together with this one, including itself. Undefined: it is in no such list. */
  togetherWith(queue: SourceQueue): readonly SourceQueue[] | undefined {
    return this.#together.get(queue)
  }

  /** Call it for each record that leaves its queue. */
  took(queue: SourceQueue, time: number): void {
    if (time > this.#orderedTime && !(this.#isBlocked && this.#together.has(queue))) this.#orderedTime = time
  }

  /** Call it after records were processed. */
  worked(wallMs: number): void {
    for (const input of this.inputs.values())
      input.isWanted ||= input.isUnmarked && Math.abs(wallMs - (input.newest?.wallMs ?? 0)) >= settleMs
  }

  /** The caller sets its offset. */
  mark(input: AwaitedInput): Mark {
    const { host } = this.context
    const streamTime = this.#together.size === 0 ? this.context.streamTime : this.#orderedTime
    const ends = new Map(Array.from(this.inputs, ([topic, { end }]) => [topic, end]))
    const mark = { wallMs: host.wallMs(), streamTime, ends, offset: undefined }
    input.add(mark)
    return mark
  }

  /** Call it only while no record is in work: one that has left its queue can still need old versions. */
  settle(): void {
    this.settled = this.#passedTimes()
  }

  #passedTimes(): Settled {
    const lowest = (inputs: Iterable<AwaitedInput>, time: "wallMs" | "streamTime"): number =>
      Math.min(...Array.from(inputs, ({ passed }) => passed?.[time] ?? -1))
    return {
      joinedMs: lowest(this.#streams, "wallMs"),
      processedMs: lowest(this.inputs.values(), "wallMs"),
      streamTime: lowest(this.inputs.values(), "streamTime"),
    }
  }
}
