/** Applies the option `onError` to a result that the producer or a broker has refused. */
import type { ClientError } from "../../client/errors.js"
import type { OperatorCounts } from "../engine/counts.js"
import { deadLetter, decide } from "../engine/failures.js"
import { type Failure, failureText, StreamsError } from "../errors.js"
import type { Settings } from "./options.js"
import type { Origin, Output } from "./output.js"

const remedyOf = ({ code }: ClientError, topic: string): string =>
  code === "MISSING_TOPIC"
    ? `Create the topic ${topic}`
    : code.endsWith("TOO_LARGE")
      ? `Raise max.message.bytes of the topic ${topic} and producer.maxRequestBytes, or make the record smaller`
      : `Change the record or the settings of the topic ${topic}`

export interface Refusal {
  readonly error: ClientError
  readonly topic: string
  /** Undefined: the record belongs to a changelog or is a dead letter. */
  readonly origin: Origin | undefined
  readonly isAborted: boolean
}

/** Throws if the application must stop, with StreamsError. */
export function handleRefusal(
  { error, topic, origin, isAborted }: Refusal,
  { onError, deadLetterTopic }: Settings,
  output: Output,
  counts: (operator: string) => OperatorCounts,
  wallMs: number,
): void {
  const remedy = remedyOf(error, topic)
  if (origin === undefined) {
    const what = topic === deadLetterTopic ? "a dead letter" : "an update of a store"
    throw new StreamsError("RECORD_FAILED", `${what} cannot be written to ${topic}: ${error.message}. ${remedy}`, error)
  }
  const failure: Failure = { kind: "produce", ...origin, error }
  const stopped = (advice: string) =>
    new StreamsError("RECORD_FAILED", `${failureText(failure).replace(/\.$/, "")}. ${advice}`, error, failure)
  if (isAborted) throw stopped(`${remedy}. With exactly_once, onError cannot skip a record that a broker has refused`)
  if (onError === "stop") throw stopped(`${remedy}, or set onError to "skip" or "deadLetter"`)
  const isSkipped = decide(onError, failure) === "skip"
  counts(origin.operator).drop(isSkipped ? "skipped after an error" : "dead letter", failure)
  if (isSkipped) return
  const letter = deadLetter(deadLetterTopic, failure, wallMs)
  output.send(error.code === "INVALID_TIMESTAMP" ? { ...letter, timestamp: wallMs } : letter)
}
