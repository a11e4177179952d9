/** One call of a handler with one record, and the context that the handler gets. */
import { zeroUuid } from "../../core/base/ids.js"
import type { ConsumerRecord } from "../record.js"
import type { ClientError } from "../errors.js"
import type { Operation } from "../tracing/operation.js"
import { handlerCall } from "../options/unknown-options.js"

export interface HandlerContext {
  /**
   * Aborts when `timeout` is over, when the partition moves to another member, and when the run ends or its
   * `stopTimeout` is over. Each record has its own signal.
   */
  readonly signal: AbortSignal
  /** 1 for the first call with this record. The count starts again when the partition moves or a new run begins. */
  readonly attempt: number
}

export type RecordHandler<R = ConsumerRecord> = (record: R, context: HandlerContext) => unknown

/** A reader calls the handler's function with this key when its run begins. */
export const beginsRun: unique symbol = Symbol.for("ottla.beginsRun")
/** A consumer gives a handler with this key up to so many records in one `Call`. */
export const batchMax: unique symbol = Symbol.for("ottla.batchMax")

/**
 * Why a failure uses up no attempt. "outage": all records would fail now. "conflict": only this one has to wait.
 * "deadlock": the same, because of another call. Undefined: it is the record's own failure.
 */
export type Excuse = "outage" | "conflict" | "deadlock" | undefined

/** Pause before a handler is called again after an excused failure. */
export const excusedPauseMs = 1000
export const excusedLine = "a record waits, and is tried again without using up an attempt"

/** What all calls of a run share. */
export interface RunOfCalls {
  readonly group: string
  memberId(): string
  /** False also if the reader may not ask the brokers. Errors: retriable ones of the admin client. */
  readsCommitted(): boolean | Promise<boolean>
  /** Lets the run fail, because no record can be handled. */
  fail(error: Error): void
}

export interface Aborter {
  readonly signal: AbortSignal
  abort(reason: ClientError): void
}

/** All contexts share these functions, because V8 is slow with a new getter for each object. */
const signalProperty: PropertyDescriptor = {
  enumerable: true,
  configurable: true,
  get(this: object): AbortSignal {
    return callOf(this)!.aborter.signal
  },
  set(this: object, value: unknown): void {
    Object.defineProperty(this, "signal", { value, enumerable: true, configurable: true, writable: true })
  },
}

export abstract class Call {
  /** @internal */
  operation: Operation | undefined
  /** Why the record waits for the schema registry. */
  problem: string | undefined
  /** The handler has called `later`. */
  isPutOff = false
  /** `once` has not called its handler, because an earlier call has succeeded. So this call has no result. */
  isRepeat = false
  /** The run asks it after a failure or a time-out. It must not reject. */
  excuseFor: ((error: unknown) => Promise<Excuse>) | undefined
  /** Called also if the signal has aborted earlier, for another reason. */
  onTimeout: (() => void) | undefined
  /** The further records of a batch, which are finished with this call. Undefined: the handler takes no batches. */
  following: ConsumerRecord[] | undefined
  decodedFollowing: unknown[] | undefined
  #aborter: Aborter | undefined
  #topicId: string | undefined

  constructor(
    readonly run: RunOfCalls,
    /** Before it was decoded. */
    readonly record: ConsumerRecord,
    readonly attempt: number,
  ) {}

  /** False: the handler must not start any more. */
  abstract get isWanted(): boolean

  /** False: the record must not wait any longer for the schema registry. */
  get mayWait(): boolean {
    return this.isWanted
  }

  /** Asks the brokers whether this reader still has the record. Errors: ClientError. */
  abstract isConfirmed(): Promise<boolean>

  /** Where a consumer can continue when this call has succeeded. */
  get nextOffset(): number {
    return Number(this.record.offset) + 1
  }

  protected abstract newAborter(): Aborter

  /** It is created on first use, because a signal costs more than the rest of a call. */
  get aborter(): Aborter {
    return (this.#aborter ??= this.newAborter())
  }

  /** Undefined: the client has no metadata of the topic at the moment. */
  get topicId(): string | undefined {
    return (this.#topicId ??= unlessZero(this.readTopicId))
  }

  /** The id of the topic from which the record was read. By now another topic may have its name. */
  protected abstract get readTopicId(): string | undefined

  /** Returns a plain object with own properties, so that a wrapper can copy, extend or change it. */
  newContext(): HandlerContext {
    const context = { attempt: this.attempt, [handlerCall]: this }
    return Object.defineProperty(context, "signal", signalProperty) as typeof context & HandlerContext
  }

  /** A logged context must not show the client. */
  [Symbol.for("nodejs.util.inspect.custom")](): string {
    return "[Call]"
  }
}

export const callOf = (context: object | undefined): Call | undefined =>
  (context as { [handlerCall]?: Call } | undefined)?.[handlerCall]

export const unlessZero = (topicId: string | undefined): string | undefined =>
  topicId === zeroUuid ? undefined : topicId
