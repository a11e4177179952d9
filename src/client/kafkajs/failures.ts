/** Decides which failures of a consumer are retried, and after which ones it restarts. */
import { AssignorError } from "../consumer/group/group-assignor.js"
import { GroupError } from "../errors.js"
import { asKafkaJSError, KafkaJSError, KafkaJSNonRetriableError, KafkaJSNumberOfRetriesExceeded } from "./errors.js"

export interface Failure {
  /** The error of the event `consumer.crash`. */
  readonly crash: Error
  /** Failed attempts so far. Infinite: the consumer crashes without a retry. */
  readonly tries: number
  /** A restart does not help. */
  readonly isFinal: boolean
  /** The member cannot continue. A restart joins the group as a new member. */
  readonly endsMembership: boolean
}

const noRetry = Number.POSITIVE_INFINITY

/** Mistakes in the program, which kafkajs does not retry: the process that runs the program should notice them. */
const unrecoverableErrors: readonly unknown[] = ["RangeError", "ReferenceError", "SyntaxError", "TypeError"]

/** Refusals that end when other members leave, as during a deployment. kafkajs does not restart after them. */
const passingRefusals: readonly string[] = ["INCONSISTENT_GROUP_PROTOCOL", "GROUP_MAX_SIZE_REACHED"]

function isUnrecoverable(thrown: unknown): boolean {
  if (thrown instanceof KafkaJSError) return !thrown.retriable && !(thrown instanceof KafkaJSNumberOfRetriesExceeded)
  const { name, retriable } = (thrown ?? {}) as { readonly name?: unknown; readonly retriable?: unknown }
  return unrecoverableErrors.includes(name) || retriable === false
}

/** A failure of the client, which has already retried the request, or of a partition assigner. */
export function clientFailure(thrown: unknown): Failure {
  if (thrown instanceof AssignorError) {
    const isFinal = isUnrecoverable(thrown.cause)
    const crash = new KafkaJSError(thrown, { retriable: !isFinal, cause: thrown.cause })
    return { crash, tries: noRetry, isFinal, endsMembership: true }
  }
  const crash = asKafkaJSError(thrown)
  const isRefusal = thrown instanceof GroupError
  const isFinal = isUnrecoverable(crash) && !(isRefusal && passingRefusals.includes(thrown.code))
  return { crash, tries: noRetry, isFinal, endsMembership: isRefusal }
}

/** A failure of `eachMessage` or `eachBatch`. `tries`: how often the function has failed in a row. */
export function functionFailure(thrown: unknown, tries: number): Failure {
  const error = asKafkaJSError(thrown)
  const cause = thrown instanceof Error ? error : thrown
  if (!isUnrecoverable(cause))
    return { crash: new KafkaJSNumberOfRetriesExceeded(error, cause), tries, isFinal: false, endsMembership: false }
  const crash = cause instanceof KafkaJSError ? cause : new KafkaJSNonRetriableError(error, cause)
  return { crash, tries: noRetry, isFinal: true, endsMembership: false }
}
