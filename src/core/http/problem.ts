/**
 * Defines `Problem`, an error of the HTTP API with a body as in RFC 9457 and Kafka's error.
 *
 * A problem never contains a stack trace or internal data. `route.ts` builds the responses.
 */
import * as v from "valibot"
import { type ErrorName, Errors, errorByCode } from "../protocol/errors.js"

const storedValues = ["no", "maybe", "yes"] as const
/** Whether the records of a failed request are in the topic. */
export type Stored = (typeof storedValues)[number]

export interface ProblemInput {
  readonly status: number
  /** Last part of the problem's type. It is stable, for programs. */
  readonly slug: string
  readonly title: string
  /** What happened, in one sentence. */
  readonly detail: string
  /** The part of the request: `messages.3.value`, `offset`, `header Content-Type`. */
  readonly field?: string
  /** What to do. */
  readonly remedy?: string
  /** Kafka's error. Default: INVALID_REQUEST. */
  readonly kafka?: ErrorName
  /** Whether the same request can succeed later. Default: as Kafka defines for its error. */
  readonly retriable?: boolean
  readonly retryAfterS?: number
  readonly stored?: Stored
  /** The methods that the path supports. */
  readonly allow?: string
  /** For status 401. Default: all. */
  readonly challenges?: readonly string[]
}

/** The body of an `application/problem+json` response. */
export interface ProblemBody {
  readonly type: string
  readonly title: string
  readonly status: number
  readonly detail: string
  readonly field?: string
  readonly remedy?: string
  readonly stored?: Stored
  readonly kafka_error: { readonly code: number; readonly name: string; readonly retriable: boolean }
}

const integer = v.pipe(v.number(), v.integer())

/** `ProblemBody` in the OpenAPI document. */
export const problemSchema = v.pipe(
  v.strictObject({
    type: v.string(),
    title: v.string(),
    status: integer,
    detail: v.string(),
    field: v.optional(v.string()),
    remedy: v.optional(v.string()),
    stored: v.pipe(
      v.optional(v.picklist(storedValues)),
      v.description(
        "For requests that store records: whether they are in the topic. Only after `no` is sending them again safe without an Idempotency-Key.",
      ),
    ),
    kafka_error: v.pipe(
      v.strictObject({ code: integer, name: v.string(), retriable: v.boolean() }),
      v.title("KafkaError"),
    ),
  }),
  v.title("Problem"),
)

/** Values of the header WWW-Authenticate. */
export const challenges = { Basic: 'Basic realm="ottla", charset="UTF-8"', Bearer: 'Bearer realm="ottla"' } as const

const retryAfterSDefault = 1
/** Largest length of `detail` and `field`. They repeat text of the request, which may be megabytes. */
export const repeatedLengthMax = 300

const shortened = (text: string): string =>
  text.length <= repeatedLengthMax ? text : `${text.slice(0, repeatedLengthMax)}...`

export class Problem extends Error {
  override name = "Problem"
  readonly status: number
  readonly body: ProblemBody
  /** Seconds. Undefined: repeating the request does not help. */
  readonly retryAfterS: number | undefined
  readonly allow: string | undefined
  readonly challenge: string | undefined

  constructor(private readonly input: ProblemInput) {
    super(shortened(input.detail))
    const kafka = errorByCode(Errors[input.kafka ?? "INVALID_REQUEST"])!
    const retriable = input.retriable ?? kafka.retriable
    this.status = input.status
    this.allow = input.allow
    if (input.status === 401) this.challenge = input.challenges?.join(", ") || Object.values(challenges).join(", ")
    this.retryAfterS = input.retryAfterS ?? (retriable && input.status >= 429 ? retryAfterSDefault : undefined)
    this.body = {
      type: `urn:ottla:problem:${input.slug}`,
      title: input.title,
      status: input.status,
      detail: shortened(input.detail),
      ...(input.field !== undefined && { field: shortened(input.field) }),
      ...(input.remedy !== undefined && { remedy: input.remedy }),
      ...(input.stored !== undefined && { stored: input.stored }),
      kafka_error: { code: kafka.code, name: kafka.name, retriable },
    }
  }

  /** A copy with other values. */
  with(changes: Partial<ProblemInput>): Problem {
    return new Problem({ ...this.input, ...changes })
  }
}

/** A request with an invalid field. */
export const badField = (field: string, detail: string, remedy: string): Problem =>
  new Problem({ status: 400, slug: "invalid-request", title: "The request is invalid", field, detail, remedy })

export const unknownTopic = (topic: string): Problem =>
  new Problem({
    status: 404,
    slug: "unknown-topic",
    title: "The topic does not exist",
    field: "topic",
    detail: `the topic ${topic} does not exist`,
    remedy: `create it: POST /topics with {"topic": "${topic}"}; GET /topics lists all topics`,
    kafka: "UNKNOWN_TOPIC_OR_PARTITION",
    retriable: false,
  })

export const unknownPartition = (topic: string, partition: number, count: number): Problem =>
  new Problem({
    status: 404,
    slug: "unknown-partition",
    title: "The partition does not exist",
    field: "partition",
    detail: `${topic} has no partition ${partition}`,
    remedy: count === 1 ? "its only partition is 0" : `its partitions are 0 to ${count - 1}`,
    kafka: "UNKNOWN_TOPIC_OR_PARTITION",
    retriable: false,
  })

export const tooMany = (what: string, max: number, remedy: string): Problem =>
  new Problem({
    status: 429,
    slug: "too-many",
    title: "Too many requests",
    detail: `${max} ${what} are in progress`,
    remedy,
    kafka: "THROTTLING_QUOTA_EXCEEDED",
    retriable: true,
  })

export const stopping = (): Problem =>
  new Problem({
    status: 503,
    slug: "stopping",
    title: "The gateway is stopping",
    detail: "new requests are refused",
    kafka: "BROKER_NOT_AVAILABLE",
    retriable: true,
  })

/** Converts the errors that the handlers of an API can throw. */
export interface KnownErrors {
  /** Undefined: the error is a defect. */
  problemOf(error: unknown): Problem | undefined
  /** Whether the records of a request that has failed with this error are stored. */
  storedOf(error: unknown): Stored
  storingProblem(error: unknown, stored: Stored): Problem
}

/** The response for a defect of the gateway. */
export const defect = (): Problem =>
  new Problem({
    status: 500,
    slug: "defect",
    title: "The gateway failed",
    detail: "an internal error occurred; the server's log has the details",
    kafka: "UNKNOWN_SERVER_ERROR",
  })
