/**
 * A state machine whose state is the result of a replicated log. Decisions return records, and only replaying them
 * changes the state.
 *
 * There are two images: the head after all appended records, and the committed one. Decisions use the head, so that two
 * pending ones cannot contradict each other. Readers see the committed image. Every node replays the records of all
 * leaders, so a new leader has the state already and need not read the log first. If the end of the log is truncated,
 * the image from before the removed records becomes the head again. It still exists, because images are immutable.
 */
import { interruptedChange } from "../../core/base/assert.js"
import type { Offset } from "../../core/base/ids.js"

/**
 * The result of a decision: records that are appended as one batch, and the response, which is returned when they are
 * committed.
 */
export interface Decision<R, Response> {
  readonly records: readonly R[]
  readonly response: Response
  /** The response has no records and does not depend on pending ones, so it is returned at once. */
  readonly isSettled?: boolean
}

/** The log of a state machine. `committedTo` reports commits in the order of the appends. */
export interface ReplicatedLog<R> {
  /**
   * Appends the records as one atomic batch and returns their offsets (`nextOffset` is exclusive). Undefined: this node
   * may not append now, because it does not lead or its log has failed.
   */
  append(records: readonly R[], nowMs: number): { baseOffset: Offset; nextOffset: Offset; epoch: number } | undefined
}

export interface StateMachineOptions<Image, R> {
  readonly initial: Image
  /** The image after all records of a batch. */
  readonly replay: (image: Image, records: readonly R[], baseOffset: Offset, epoch: number) => Image
  /** Called with every new committed image, in order. It runs during the commit and must not block. */
  readonly onCommitted: (image: Image) => void
  /** Limit of decisions that are appended but not committed. Further ones are refused. */
  readonly pendingMax: number
  /** Default: all records that are committed together are reported together. */
  readonly steps?: CommitSteps
}

/** Limits the records that `onCommitted` must handle in one turn of the event loop. */
export interface CommitSteps {
  /** A step ends with the batch that reaches this number of records. */
  readonly records: number
  /** Runs the next step after other work had its turn. */
  readonly later: (run: () => void) => void
}

/** Why a decision has no response. None of its changes was made. */
export type Refusal = "not-leader" | "too-many-pending" | "lost-leadership"

/** A batch that is appended but not committed, and the image after it. */
interface Pending<Image> {
  readonly nextOffset: Offset
  readonly image: Image
  /** Undefined: no caller on this node waits for it. */
  settle: ((refusal: Refusal | undefined) => void) | undefined
}

export class StateMachine<Image, R> {
  #head: Image
  #committed: Image
  #nextOffset: Offset = 0
  readonly #pending: Pending<Image>[] = []
  /** All records below it are committed. With `steps`, some of them may not be reported yet. */
  #highWatermark: Offset = 0
  #isStepDue = false
  /** The commits below it have been reported. */
  #reportedOffset: Offset = 0

  constructor(
    private readonly log: ReplicatedLog<R>,
    private readonly options: StateMachineOptions<Image, R>,
  ) {
    this.#head = options.initial
    this.#committed = options.initial
  }

  get committed(): Image {
    return this.#committed
  }

  get head(): Image {
    return this.#head
  }

  /**
   * Starts from a snapshot: `image` is the state after all records below `nextOffset`, and replaces the previous state.
   */
  load(image: Image, nextOffset: Offset): void {
    const forgotten = this.#pending.splice(0)
    this.#head = image
    this.#committed = image
    this.#nextOffset = nextOffset
    this.#reportedOffset = nextOffset
    for (const { settle } of forgotten) settle?.("lost-leadership")
  }

  /** The log has a batch of another leader. Readers see it when `committedTo` has passed it. */
  replicated(records: readonly R[], baseOffset: Offset, nextOffset: Offset, epoch: number): void {
    this.#takeIn(records, baseOffset, nextOffset, epoch)
    this.#pending.push({ nextOffset, image: this.#head, settle: undefined })
    if (nextOffset <= this.#highWatermark) this.#stepLater()
  }

  #takeIn(records: readonly R[], baseOffset: Offset, nextOffset: Offset, epoch: number): void {
    this.#head = this.options.replay(this.#head, records, baseOffset, epoch)
    this.#nextOffset = nextOffset
  }

  /**
   * Makes a decision on the newest state, appends its records, and resolves with its response when they are committed.
   * Without records it resolves when the pending records that the response may depend on are committed.
   */
  submit<Response>(
    decide: (image: Image, nextOffset: Offset) => Decision<R, Response>,
    nowMs: number,
  ): Promise<Response | Refusal> {
    return new Promise((resolve) => this.perform(decide, nowMs, resolve))
  }

  /**
   * Like `submit`, but calls `settle` once: before it returns if there is nothing to wait for, else during the commit,
   * which `settle` must not block.
   */
  perform<Response>(
    decide: (image: Image, nextOffset: Offset) => Decision<R, Response>,
    nowMs: number,
    settle: (result: Response | Refusal) => void,
  ): void {
    if (this.#pending.length >= this.options.pendingMax) {
      settle("too-many-pending")
      return
    }
    const { records, response, isSettled } = decide(this.#head, this.#nextOffset)
    if (records.length > 0) {
      const appended = this.log.append(records, nowMs)
      if (appended === undefined) {
        settle("not-leader")
        return
      }
      try {
        this.#takeIn(records, appended.baseOffset, appended.nextOffset, appended.epoch)
      } catch (error) {
        throw interruptedChange("a replicated state", error)
      }
    } else if (this.#pending.length === 0 || isSettled === true) {
      settle(response)
      return
    }
    this.#pending.push({
      nextOffset: this.#nextOffset,
      image: this.#head,
      settle: (refusal) => settle(refusal ?? response),
    })
  }

  /** All records below `highWatermark` are committed. */
  committedTo(highWatermark: Offset): void {
    const { steps } = this.options
    if (steps === undefined) {
      this.#commit(highWatermark, Number.POSITIVE_INFINITY)
      return
    }
    this.#highWatermark = Math.max(this.#highWatermark, highWatermark)
    if (!this.#isStepDue) this.#step(steps)
  }

  #step(steps: CommitSteps): void {
    this.#commit(this.#highWatermark, steps.records)
    if (this.#pending.length > 0 && this.#pending[0]!.nextOffset <= this.#highWatermark) this.#stepLater()
  }

  #stepLater(): void {
    const { steps } = this.options
    if (steps === undefined || this.#isStepDue) return
    this.#isStepDue = true
    steps.later(() => {
      this.#isStepDue = false
      this.#step(steps)
    })
  }

  /** Reports batches below `highWatermark`, up to the one that reaches `recordsMax`. */
  #commit(highWatermark: Offset, recordsMax: number): void {
    let done = 0
    while (done < this.#pending.length && this.#pending[done]!.nextOffset <= highWatermark)
      if (this.#pending[done++]!.nextOffset - this.#reportedOffset >= recordsMax) break
    if (done === 0) return
    const settled = this.#pending.splice(0, done)
    this.#reportedOffset = settled.at(-1)!.nextOffset
    this.#committed = settled.at(-1)!.image
    this.options.onCommitted(this.#committed)
    for (const { settle } of settled) settle?.(undefined)
  }

  /**
   * This node no longer leads. Its pending records may still be committed, but their callers cannot be informed.
   * Records that are committed already will be reported.
   */
  resigned(): void {
    const open = this.#pending.filter(({ nextOffset }) => nextOffset > this.#highWatermark)
    const waiting = open.map(({ settle }) => settle)
    for (const pending of open) pending.settle = undefined
    for (const settle of waiting) settle?.("lost-leadership")
  }

  /** The log now ends at `nextOffset`: later records are removed. */
  truncatedTo(nextOffset: Offset): void {
    let kept = this.#pending.length
    while (kept > 0 && this.#pending[kept - 1]!.nextOffset > nextOffset) kept--
    const lost = this.#pending.splice(kept)
    this.#head = this.#pending.at(-1)?.image ?? this.#committed
    this.#nextOffset = nextOffset
    for (const { settle } of lost) settle?.("lost-leadership")
  }

  /**
   * Pending decisions will not be completed: the committed image becomes the head. `nextOffset`: the end of the log
   * now.
   */
  lostLeadership(nextOffset: Offset): void {
    const lost = this.#pending.splice(0)
    this.#head = this.#committed
    this.#nextOffset = nextOffset
    for (const { settle } of lost) settle?.("lost-leadership")
  }
}
