/** The error classes of kafkajs, and the conversion of errors of Ottla's client, which become the `cause`. */
import { Errors } from "../../core/protocol/errors.js"
import {
  AuthenticationError,
  BrokerError,
  ClientError,
  ConfigError,
  ConnectionError,
  GroupError,
  TimeoutError,
  TransactionError,
  withOptionRenamed,
} from "../errors.js"
import { thrownText } from "../thrown-text.js"
import { fixedMessages, formerTypes, loginMessage } from "./error-texts.js"

export class KafkaJSError extends Error {
  override name = "KafkaJSError"
  readonly retriable: boolean
  readonly helpUrl?: string

  constructor(error: Error | string, { retriable = true, cause }: { retriable?: boolean; cause?: unknown } = {}) {
    super(typeof error === "string" ? error : error.message, cause === undefined ? undefined : { cause })
    this.retriable = retriable
  }
}

export class KafkaJSNonRetriableError extends KafkaJSError {
  override name = "KafkaJSNonRetriableError"
  constructor(error: Error | string, cause?: unknown) {
    super(error, { retriable: false, cause })
  }
}

interface Retries {
  readonly retryCount?: number
  readonly retryTime?: number
}

/** All attempts have failed. `cause` is the last error. */
export class KafkaJSNumberOfRetriesExceeded extends KafkaJSNonRetriableError {
  override name = "KafkaJSNumberOfRetriesExceeded"
  /** Ottla's client does not count its attempts, so both are 0 in its errors. */
  readonly retryCount: number
  readonly retryTime: number
  /** The second argument is the cause, or the counts that a program gives to the class of kafkajs. */
  constructor(error: Error | string, given?: unknown) {
    const counts = given?.constructor === Object && "retryCount" in (given as object) ? (given as Retries) : undefined
    super(error, counts === undefined ? given : error)
    this.retryCount = counts?.retryCount ?? 0
    this.retryTime = counts?.retryTime ?? 0
  }
}

/** An error that a broker returned. `type` is Kafka's name of the error, `code` its number. */
export class KafkaJSProtocolError extends KafkaJSError {
  override name = "KafkaJSProtocolError"
  readonly code: number
  readonly type: string
  /** Takes an error of the client, or the fields that a program gives to the class of kafkajs. */
  constructor(error: ClientError & { readonly errorCode: number })
  constructor(error: ProtocolErrorFields | string, options?: { retriable?: boolean })
  constructor(
    error: (ClientError & { readonly errorCode: number }) | ProtocolErrorFields | string,
    options?: { retriable?: boolean },
  ) {
    const fields: ProtocolErrorFields =
      typeof error === "string" ? { message: error } : "errorCode" in error ? fieldsOf(error) : error
    super(fields.message, { retriable: options?.retriable ?? fields.retriable ?? true, cause: error })
    this.code = fields.code ?? Errors.UNKNOWN_SERVER_ERROR
    this.type = fields.type ?? "UNKNOWN"
  }
}

interface ProtocolErrorFields {
  readonly message: string
  readonly type?: string
  readonly code?: number
  readonly retriable?: boolean
}

function fieldsOf(error: ClientError & { readonly errorCode: number }): ProtocolErrorFields {
  const { code, message, retriable, errorCode } = error
  return { message: fixedMessages[code] ?? message, type: formerTypes[code] ?? code, code: errorCode, retriable }
}

export class KafkaJSCreateTopicError extends KafkaJSProtocolError {
  override name = "KafkaJSCreateTopicError"
  declare readonly topic: string
}

export class KafkaJSAlterPartitionReassignmentsError extends KafkaJSProtocolError {
  override name = "KafkaJSAlterPartitionReassignmentsError"
  declare readonly topic: string
  declare readonly partition: number
}

export class KafkaJSOffsetOutOfRange extends KafkaJSProtocolError {
  override name = "KafkaJSOffsetOutOfRange"
  declare readonly topic: string
  declare readonly partition: number
}

export class KafkaJSBrokerNotFound extends KafkaJSError {
  override name = "KafkaJSBrokerNotFound"
}

export class KafkaJSDeleteTopicRecordsError extends KafkaJSError {
  override name = "KafkaJSDeleteTopicRecordsError"
  readonly partitions: readonly { readonly partition: number; readonly offset: string; readonly error: Error }[] = []
}

export class KafkaJSConnectionError extends KafkaJSError {
  override name = "KafkaJSConnectionError"
  readonly broker: string
  /** Set only by programs. In Ottla's errors, `cause` has the code. */
  readonly code?: string
  constructor(
    error: Error | string,
    { broker = "", code, cause }: { broker?: string; code?: string; cause?: unknown } = {},
  ) {
    super(error, { cause })
    this.broker = broker
    if (code !== undefined) this.code = code
  }
}

export class KafkaJSSASLAuthenticationError extends KafkaJSNonRetriableError {
  override name = "KafkaJSSASLAuthenticationError"
  override readonly retriable: boolean
  /** The second argument is the cause, or options as for KafkaJSError. */
  constructor(error: Error | string, options?: { retriable?: boolean; cause?: unknown })
  constructor(error: Error | string, cause?: unknown)
  constructor(error: Error | string, given?: unknown) {
    const isOptions =
      given?.constructor === Object && Object.keys(given).every((key) => key === "cause" || key === "retriable")
    const { cause, retriable = false }: { retriable?: boolean; cause?: unknown } = isOptions ? given : { cause: given }
    super(error, cause)
    this.retriable = retriable
  }
}

export class KafkaJSTimeout extends KafkaJSError {
  override name = "KafkaJSTimeout"
}

export class KafkaJSNotImplemented extends KafkaJSNonRetriableError {
  override name = "KafkaJSNotImplemented"
}

export class KafkaJSAggregateError extends Error {
  override name = "KafkaJSAggregateError"
  constructor(
    message: Error | string,
    readonly errors: (Error | string)[],
  ) {
    super(typeof message === "string" ? message : message.message)
  }
}

export class KafkaJSDeleteGroupsError extends KafkaJSError {
  override name = "KafkaJSDeleteGroupsError"
  constructor(
    message: string,
    readonly groups: readonly { readonly groupId: string; readonly errorCode: number; readonly error: KafkaJSError }[],
  ) {
    super(message, { retriable: false })
  }
}

/** The message of an error, or the content of another thrown value in one line. */
export const contentOf = (thrown: unknown): string => (thrown instanceof Error ? thrown.message : thrownText(thrown))

/** Converts an error of the client, or a thrown value that is no error. Other errors are returned unchanged. */
export function asKafkaJSError(error: unknown): Error {
  if (error instanceof TransactionError) return ofTransaction(error)
  if (error instanceof BrokerError) return new KafkaJSProtocolError(error)
  if (error instanceof ConfigError) return new KafkaJSNonRetriableError(error, error)
  if (error instanceof GroupError) return ofGroup(error)
  if (error instanceof AuthenticationError && error.code === "SASL_AUTHENTICATION_FAILED")
    return new KafkaJSSASLAuthenticationError(loginMessage(error.message), error)
  if (error instanceof AuthenticationError && error.code !== "TLS_FAILED")
    return new KafkaJSProtocolError(Object.assign(error, { errorCode: Errors[error.code] }))
  // For kafkajs, a failure of TLS is a failure of the connection.
  if (error instanceof ConnectionError || error instanceof AuthenticationError)
    return new KafkaJSNumberOfRetriesExceeded(error, new KafkaJSConnectionError(error, { cause: error }))
  if (error instanceof TimeoutError)
    return new KafkaJSNumberOfRetriesExceeded(error, new KafkaJSTimeout(error, { cause: error }))
  // The client refuses a record that is too large for its own limit. In kafkajs, only the broker does this.
  if (error instanceof ClientError && error.code === "RECORD_TOO_LARGE")
    return new KafkaJSProtocolError(new BrokerError(Errors.MESSAGE_TOO_LARGE, "the messages", error.message))
  if (error instanceof ClientError)
    return protocolErrorOf(error) ?? new KafkaJSError(error, { retriable: error.retriable, cause: error })
  if (error instanceof Error) return error
  const { message } = (error ?? {}) as { readonly message?: unknown }
  return new KafkaJSError(typeof message === "string" ? message : contentOf(error), { cause: error })
}

/** Undefined: the code of the error is none of Kafka's. */
function protocolErrorOf(error: ClientError): KafkaJSProtocolError | undefined {
  const errorCode = (Errors as Readonly<Record<string, number>>)[error.code]
  return errorCode === undefined ? undefined : new KafkaJSProtocolError(Object.assign(error, { errorCode }))
}

function ofGroup(error: GroupError): Error {
  const converted = new KafkaJSProtocolError(error)
  if (error.option !== undefined)
    converted.message = withOptionRenamed(error, new Map([["assignors", "partitionAssigners"]]))
  return converted
}

function ofTransaction(error: TransactionError): Error {
  // The error of a single record, of the consumer group, or of the program's partitioner.
  if (error.cause instanceof ClientError || (error.code === "INTERNAL" && error.cause !== undefined))
    return asKafkaJSError(error.cause)
  const ofBroker = protocolErrorOf(error)
  if (ofBroker !== undefined) return ofBroker
  const cause = new KafkaJSTimeout(error, { cause: error })
  return error.code === "TIMED_OUT"
    ? new KafkaJSNumberOfRetriesExceeded(error, cause)
    : new KafkaJSNonRetriableError(error, error)
}

/** Waits for a call of the client and converts its error. */
export async function translated<T>(work: Promise<T> | (() => T | Promise<T>)): Promise<T> {
  try {
    return await (typeof work === "function" ? work() : work)
  } catch (error) {
    throw asKafkaJSError(error)
  }
}

/** Throws the first error among the results of several items. */
export function throwFirst(results: readonly { readonly error?: unknown }[]): void {
  for (const { error } of results) if (error !== undefined) throw asKafkaJSError(error)
}
