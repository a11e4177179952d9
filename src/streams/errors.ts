/** Declares the errors of stream applications, and the policy that decides about a record that has failed. */
import type { ConsumerRecord } from "../client/record.js"
import { ClientError } from "../client/errors.js"
import { thrownText } from "../client/thrown-text.js"

/** A topology that cannot run. It is thrown while the topology is built, or when the application starts. */
export class TopologyError extends ClientError {
  override name = "TopologyError"
  constructor(message: string) {
    super("INVALID_TOPOLOGY", message, false)
  }
}

export interface Failure {
  /**
   * "decode": key or value cannot be read. "timestamp": the time of the record is negative or too far in the future.
   * "process": a function has thrown or has not returned in time. "produce": a result cannot be encoded or stored.
   * "late": a window, a join or a versioned table drops the record. Only "deadLetter" has an effect then.
   */
  readonly kind: "decode" | "timestamp" | "process" | "produce" | "late"
  readonly operator: string
  /**
   * The record of the source topic. Undefined for the work of a timer. Without key and value behind a buffer or a
   * cache if there is no dead-letter topic, and if a buffer was restored from its changelog.
   */
  readonly record: ConsumerRecord | undefined
  readonly error: unknown
}

export type ErrorDecision = "stop" | "skip" | "deadLetter"
export type ErrorPolicy = ErrorDecision | ((failure: Failure) => ErrorDecision)
/** For the topology of a SQL text: it replaces the policy "stop". It throws the error that stops the application. */
export type AtStop = (failure: Failure) => "skip"

/** An error that stops the application. `onError` is not asked about it again. */
export class StreamsError extends ClientError {
  override name = "StreamsError"
  constructor(
    code: string,
    message: string,
    cause?: unknown,
    /** Set if a record has caused the error. */
    readonly failure?: Failure,
  ) {
    super(code, message, false, cause)
  }
}

const verbs = {
  decode: "cannot decode",
  timestamp: "refuses the time of",
  process: "has failed for",
  produce: "cannot write the result of",
  late: "drops",
} as const

export const lateText = "its time is too old. A longer `grace` of the window, or a longer `versioned`, accepts it"

export const recordText = (record: ConsumerRecord | undefined): string =>
  record === undefined
    ? "the work of a timer"
    : `the record at offset ${record.offset} of ${record.topic}-${record.partition}`

export const failureText = ({ kind, operator, record, error }: Failure): string =>
  `the operator ${operator} ${verbs[kind]} ${recordText(record)}: ${thrownText(error)}`

export const stoppedBy = (failure: Failure): StreamsError =>
  new StreamsError(
    "RECORD_FAILED",
    `${failureText(failure)}. To continue after such records, set onError to "skip" or "deadLetter"`,
    failure.error,
    failure,
  )
