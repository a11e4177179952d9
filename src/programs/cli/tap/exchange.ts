/**
 * One request and its response, as `ottla tap` reports them.
 *
 * Programs can rely on the keys (`tap` in `json-schema.ts`). Unknown values are null.
 */
import type { RecordData } from "./record-data.js"

/**
 * `answered`: the response arrived; `unanswered`: the client wanted no response (acks=0); `lost`: the connection ended
 * before the response; `unasked`: a response without a request.
 */
export type ExchangeOutcome = "answered" | "unanswered" | "lost" | "unasked"

/** Facts about one partition, or about a whole topic (`partition` is null). */
export interface PartitionFacts {
  readonly topic: string
  readonly partition: number | null
  /** The offset that was read, written, committed or looked up. */
  offset: number | null
  records: number | null
  /** Size of the record batches as sent over the network, so after compression. */
  bytes: number | null
  /** Kafka's name of the error. */
  error: string | null
}

export interface Exchange {
  /** Time at which the request arrived, in milliseconds since 1970. */
  time: number
  /** Address of the client. */
  client: string
  clientId: string | null
  /** Name and version of the client software, from its ApiVersions request. */
  clientSoftware: string | null
  broker: string
  api: string
  version: number | null
  correlationId: number | null
  outcome: ExchangeOutcome
  /** Time from the end of the request to the end of the response. */
  latencyMs: number | null
  /** How long a consumer lets the broker wait for records. */
  maxWaitMs: number | null
  requestBytes: number | null
  answerBytes: number | null
  groupIds: readonly string[]
  transactionalIds: readonly string[]
  partitions: readonly PartitionFacts[]
  /** All errors in the response, each once. */
  errors: readonly string[]
  /** Why a message could not be decoded. It was passed on nevertheless. */
  unread: string | null
  /** Only with --messages: the decoded request and response, with the field names of Kafka's protocol. */
  request: unknown
  answer: unknown
  /** Only with --records. */
  records: readonly RecordData[] | null
}
