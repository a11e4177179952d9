/** Decides with the policy of the application about a record that has failed, and builds its dead letter. */
import { thrownText } from "../../client/thrown-text.js"
import { isNotAboutRecord } from "../../client/typed/topic.js"
import { type AtStop, type ErrorPolicy, type Failure, failureText, StreamsError, stoppedBy } from "../errors.js"
import type { OutputRecord } from "./contract.js"

/** Longer messages and stack traces are cut, so that the dead letter is not much larger than its record. */
const headerCharactersMax = 4000

/** Errors: StreamsError if the application must stop. */
export function decide(policy: ErrorPolicy, failure: Failure, atStop?: AtStop): "skip" | "deadLetter" {
  const { error } = failure
  if (error instanceof StreamsError) throw error
  // The record may be valid, so it must not be skipped.
  if (isNotAboutRecord(error)) throw new StreamsError(error.code, failureText(failure), error, failure)
  if (policy === "stop" && atStop) return atStop(failure)
  let decision: unknown = policy
  try {
    if (typeof policy === "function") decision = policy(failure)
  } catch (thrown) {
    const text = `onError has thrown ${thrownText(thrown)}. It was called because ${failureText(failure)}`
    throw new StreamsError("RECORD_FAILED", text, thrown, failure)
  }
  if (decision === "skip" || decision === "deadLetter") return decision
  throw stoppedBy(failure)
}

/** A late record never stops the application, also if the policy throws. */
export function wantsLetter(policy: ErrorPolicy, late: Failure): boolean {
  try {
    return (typeof policy === "function" ? policy(late) : policy) === "deadLetter"
  } catch {
    return false
  }
}

/** The source record with the headers of Kafka Streams. Errors: StreamsError if there is no topic. */
export function deadLetter(topic: string | undefined, failure: Failure, wallMs: number): OutputRecord {
  const { record, error, operator } = failure
  if (topic === undefined) {
    const text = `onError has chosen "deadLetter", but the option deadLetterTopic is not set: ${failureText(failure)}`
    throw new StreamsError("RECORD_FAILED", text, error, failure)
  }
  const { name, message, stack } = Object(error) as Partial<Error>
  const fields = {
    exception: name ?? typeof error,
    message: message ?? thrownText(error),
    stacktrace: stack ?? "",
    topic: record?.topic,
    partition: record?.partition,
    offset: record?.offset,
    operator,
  }
  const added = Object.entries(fields).map(([key, value]) => ({
    key: `__streams.errors.${key}`,
    value: value === undefined ? null : String(value).slice(0, headerCharactersMax),
  }))
  return {
    topic,
    partition: undefined,
    key: record?.key ?? null,
    value: record?.value ?? null,
    // The broker would refuse the time that was the error.
    timestamp: record === undefined || record.timestamp < 0 || failure.kind === "timestamp" ? wallMs : record.timestamp,
    headers: [...(record?.headers ?? []), ...added],
  }
}
