/** Converts errors of the client and of brokers to problems of an HTTP API. */
import { defect, type KnownErrors, Problem, type Stored } from "../core/http/problem.js"
import { type ErrorName, Errors } from "../core/protocol/errors.js"
import { BrokerError, ClientError, UnreadableError } from "./errors.js"

interface Mapping {
  readonly status: number
  readonly slug: string
  readonly title: string
  readonly kafka?: ErrorName
  readonly remedy?: string
}

const later = "try again; nothing was done"
const storedRemedies = {
  maybe: "the request may have been carried out: check, or send it with an Idempotency-Key",
  yes: "the record is stored; do not send it again",
}
const mappings: Readonly<Record<string, Mapping>> = {
  INVALID_CONFIG: { status: 400, slug: "invalid-request", title: "The request is invalid", kafka: "INVALID_REQUEST" },
  RECORD_TOO_LARGE: {
    status: 413,
    slug: "record-too-large",
    title: "The record is too large",
    kafka: "MESSAGE_TOO_LARGE",
    remedy: "send a smaller record",
  },
  MESSAGE_TOO_LARGE: {
    status: 413,
    slug: "record-too-large",
    title: "The record is too large",
    remedy: "send a smaller record, or increase the topic's max.message.bytes",
  },
  RECORD_LIST_TOO_LARGE: { status: 413, slug: "record-too-large", title: "The records are too large" },
  BUFFER_FULL: {
    status: 429,
    slug: "too-many",
    title: "Too many requests",
    kafka: "THROTTLING_QUOTA_EXCEEDED",
    remedy: later,
  },
  TIMED_OUT: {
    status: 504,
    slug: "timed-out",
    title: "The time limit is exceeded",
    kafka: "REQUEST_TIMED_OUT",
    remedy: storedRemedies.maybe,
  },
  REQUEST_TIMED_OUT: {
    status: 504,
    slug: "timed-out",
    title: "The time limit is exceeded",
    remedy: storedRemedies.maybe,
  },
  CONNECTION_FAILED: {
    status: 503,
    slug: "no-broker",
    title: "No broker can be reached",
    kafka: "NETWORK_EXCEPTION",
    remedy: "check whether the brokers run: GET /readyz",
  },
  CLOSED: {
    status: 503,
    slug: "stopping",
    title: "The gateway is stopping",
    kafka: "BROKER_NOT_AVAILABLE",
    remedy: later,
  },
  POSITION_LOST: {
    status: 410,
    slug: "position-lost",
    title: "Records after the position could be missing",
    kafka: "OFFSET_OUT_OF_RANGE",
    remedy: "open the stream without a position, and then load the state again",
  },
  UNKNOWN_TOPIC_OR_PARTITION: { status: 404, slug: "unknown-topic", title: "The topic or partition does not exist" },
  INVALID_TOPIC_EXCEPTION: {
    status: 400,
    slug: "invalid-topic",
    title: "The topic cannot be used for this",
    remedy: "choose another topic",
  },
  TOPIC_ALREADY_EXISTS: { status: 409, slug: "topic-exists", title: "The topic exists already" },
  GROUP_ID_NOT_FOUND: { status: 404, slug: "unknown-group", title: "The group does not exist" },
  NON_EMPTY_GROUP: {
    status: 409,
    slug: "group-has-members",
    title: "The group has members",
    remedy: "stop its consumers first",
  },
  UNKNOWN_MEMBER_ID: {
    status: 404,
    slug: "unknown-consumer",
    title: "The consumer no longer exists",
    remedy: "subscribe again",
  },
  REBALANCE_IN_PROGRESS: { status: 409, slug: "rebalance", title: "The group is rebalancing", remedy: "poll first" },
  ILLEGAL_GENERATION: { status: 409, slug: "rebalance", title: "The group has rebalanced", remedy: "poll first" },
  STALE_MEMBER_EPOCH: { status: 409, slug: "rebalance", title: "The group has rebalanced", remedy: "poll first" },
  FENCED_INSTANCE_ID: { status: 409, slug: "fenced", title: "Another consumer has replaced this one" },
  TOPIC_AUTHORIZATION_FAILED: { status: 403, slug: "not-allowed", title: "The operation is not allowed" },
  GROUP_AUTHORIZATION_FAILED: { status: 403, slug: "not-allowed", title: "The operation is not allowed" },
  CLUSTER_AUTHORIZATION_FAILED: { status: 403, slug: "not-allowed", title: "The operation is not allowed" },
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: {
    status: 403,
    slug: "not-allowed",
    title: "The operation is not allowed",
    remedy: "atomic batches need the right Write on transactional ids with the prefix ottla-http-USER:",
  },
  SASL_AUTHENTICATION_FAILED: { status: 401, slug: "not-authenticated", title: "The caller is not authenticated" },
  TLS_FAILED: { status: 503, slug: "no-broker", title: "No broker can be reached", kafka: "NETWORK_EXCEPTION" },
  THROTTLING_QUOTA_EXCEEDED: { status: 429, slug: "too-many", title: "A quota is exceeded", remedy: later },
  UNKNOWN_SERVER_ERROR: { status: 500, slug: "broker-failed", title: "The broker failed" },
}

const isErrorName = (name: string): name is ErrorName => name in Errors

/** The problem for an error of the client. Undefined: a defect of the gateway. */
export function problemOf(error: unknown): Problem | undefined {
  if (error instanceof Problem) return error
  if (!(error instanceof ClientError)) return undefined
  if (error instanceof UnreadableError)
    return new Problem({
      status: 500,
      slug: "unreadable",
      title: "Records cannot be read",
      detail: error.message,
      kafka: "CORRUPT_MESSAGE",
      retriable: false,
      remedy: `to skip them, continue at offset ${error.nextOffset}`,
    })
  const known = mappings[error.code]
  // INVALID_CONFIG from a broker is Kafka's error. From the client it means an invalid argument.
  const kafka =
    (error instanceof BrokerError ? undefined : known?.kafka) ??
    (isErrorName(error.code) ? error.code : "UNKNOWN_SERVER_ERROR")
  const status = known?.status ?? (error.retriable ? 503 : error instanceof BrokerError ? 400 : 500)
  const remedy = known?.remedy ?? (error.retriable ? later : undefined)
  return new Problem({
    status,
    slug: known?.slug ?? (error.retriable ? "not-now" : "refused"),
    title: known?.title ?? (error.retriable ? "Not possible at present" : "The broker refuses the request"),
    detail: error.message,
    kafka,
    retriable: error.retriable,
    ...(remedy !== undefined && { remedy }),
  })
}

/** Errors from before a record is sent have no `stored`. After a defect nothing is known. */
export function storedOf(error: unknown): Stored {
  if (error instanceof Problem) return error.body.stored ?? "no"
  return error instanceof ClientError ? (error.stored ?? "no") : "maybe"
}

/** The problem of a record or of a request that stores records. It always has `stored`. */
export function storingProblem(error: unknown, stored: Stored = storedOf(error)): Problem {
  const problem = problemOf(error) ?? defect()
  if (problem.body.stored === stored) return problem
  if (stored !== "no") return problem.with({ stored, remedy: storedRemedies[stored] })
  return problem.with({ stored, ...(problem.body.remedy === storedRemedies.maybe && { remedy: later }) })
}

export const clientErrors: KnownErrors = { problemOf, storedOf, storingProblem }
