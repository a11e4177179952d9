/**
 * The errors of the client.
 *
 * `code` is stable and meant for programs. `retriable` tells whether the same call may succeed later. The client has
 * already retried what can be retried.
 */
import type { Denial } from "../core/net/peer.js"
import { errorByCode } from "../core/protocol/errors.js"
import type { ConsumerRecord, RecordMetadata } from "./record.js"

/** Whether the topic may contain a record whose call has failed. "no": it does not and never will. */
export type Stored = "no" | "maybe"

/** The result of one record of `sendAll`. */
export type SendResult =
  ({ readonly stored: "yes" } & RecordMetadata) | { readonly stored: Stored; readonly error: unknown }

export class ClientError extends Error {
  override name = "ClientError"
  /**
   * For errors of `send`, `sendAll` and `commit` of a transaction: whether any record of the call may be stored.
   * Undefined: the error is not about records.
   */
  stored: Stored | undefined
  /** For errors of `sendAll`: the result of each record, at its index. */
  declare results?: readonly SendResult[]
  /**
   * The option that the error is about. The message begins or ends with this name.
   * @internal
   */
  declare option?: string
  /**
   * The last sentence of the message, if it tells a program what to do. Commands and servers have other advice.
   * @internal
   */
  declare advice?: string
  constructor(
    /** Kafka's name of the error if a broker returned one. */
    readonly code: string,
    message: string,
    readonly retriable: boolean,
    cause?: unknown,
  ) {
    super(message, cause === undefined ? undefined : { cause })
  }
}

/** Marks the error of a record that is certainly not stored. */
export const notStored = <E extends ClientError>(error: E): E => Object.assign(error, { stored: "no" as const })

/** Returns an error of the same class with the same properties. */
export const copyOf = <E extends ClientError>(error: E): E =>
  Object.defineProperties(
    Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error)),
    // Newer versions of V8 keep the stack in an accessor, which would return the stack of the copy.
    { ...Object.getOwnPropertyDescriptors(error), stack: { value: error.stack, configurable: true, writable: true } },
  )

/** A broker does not tell which permission or setting is missing. */
const securityAdvice: Readonly<Record<string, string>> = {
  TOPIC_AUTHORIZATION_FAILED:
    "The user needs an ACL on the topic: Write to produce, Read to consume, or Describe, Create, Alter, Delete, DescribeConfigs or AlterConfigs for that operation.",
  GROUP_AUTHORIZATION_FAILED:
    "The user needs an ACL on the group: Read to consume or commit, or Describe or Delete for that operation.",
  CLUSTER_AUTHORIZATION_FAILED:
    "The user needs an ACL on the cluster: Describe to read, Alter to change, or DescribeConfigs or AlterConfigs for settings and quotas.",
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: "The user needs an ACL on the transactional id: Write to use it, or Describe.",
  DELEGATION_TOKEN_AUTHORIZATION_FAILED: "The user needs an ACL that allows CreateTokens for the owner.",
  DELEGATION_TOKEN_AUTH_DISABLED: "Set the same delegation.token.secret.key on all nodes.",
}

/** Adds the missing permission or setting to the message of an error with this code. */
export function withSecurityAdvice(code: string, message: string): string {
  const advice = securityAdvice[code]
  return advice === undefined || message.includes("needs an ACL") || message.includes(advice)
    ? message
    : `${message.replace(/\.$/, "")}. ${advice}`
}

/** A broker refused the request. */
export class BrokerError extends ClientError {
  override name = "BrokerError"
  /**
   * The message without the item that the client puts before it.
   * @internal
   */
  declare readonly brokerText?: string
  constructor(
    readonly errorCode: number,
    what: string,
    /** Error message of the broker, if there is one. */
    detail?: string | null,
  ) {
    const info = errorByCode(errorCode)
    const text =
      info !== undefined && (!detail || detail === info.message) ? withSecurityAdvice(info.name, info.message) : detail
    super(
      info?.name ?? `ERROR_${errorCode}`,
      detail && namesItem(detail, what) ? detail : `${what}: ${text || `error ${errorCode}`}`,
      info?.retriable ?? false,
    )
    if (text) Object.defineProperty(this, "brokerText", { value: text })
  }
}

/** Whether a message such as "Topic 'orders' already exists." contains the item, here "topic orders". */
function namesItem(message: string, what: string): boolean {
  const words = message.replace(/['"]|[.,:;](?=\s|$)/g, "").toLowerCase()
  return ` ${words} `.includes(` ${what.toLowerCase()} `)
}

/** No broker could be reached, or the server at the address is no Kafka broker. */
export class ConnectionError extends ClientError {
  override name = "ConnectionError"
  constructor(message: string, cause?: unknown) {
    super("CONNECTION_FAILED", message, true, cause)
  }
}

/** TLS or the login has failed. The message names the cause. The client does not retry the call. */
export class AuthenticationError extends ClientError {
  override name = "AuthenticationError"
  constructor(
    override readonly code: Denial,
    message: string,
  ) {
    super(code, message, false)
  }
}

/** The time limit was exceeded. The request may have been carried out. */
export class TimeoutError extends ClientError {
  override name = "TimeoutError"
  constructor(message: string, cause?: unknown) {
    super("TIMED_OUT", message, true, cause)
  }
}

/**
 * What a program does after an error of a transaction. "retry": call the same method again. "abort": abort the
 * transaction; the producer can then begin the next one. "new transaction": this one has ended. "new producer": this
 * producer can do nothing more.
 */
export type NextStep = "retry" | "abort" | "new transaction" | "new producer"

const stepAdvice: Readonly<Record<NextStep, string>> = {
  retry: "Call the method again",
  abort: "The transaction must be aborted. Then begin a new one",
  "new transaction": "Begin a new one",
  "new producer": "Close this producer and create a new one",
}

/** A transactional producer cannot do what was asked. */
export class TransactionError extends ClientError {
  override name = "TransactionError"
  constructor(
    code: string,
    /** What has failed, and why. `message` also says what to do. */
    readonly reason: string,
    readonly nextStep: NextStep,
    /** Whether another transaction with the same records may succeed. */
    retriable: boolean,
    cause?: unknown,
  ) {
    super(code, `${reason.replace(/\.$/, "")}. ${stepAdvice[nextStep]}.`, retriable, cause)
  }
}

/**
 * The next record of a partition cannot be read: it is damaged, cannot be decompressed, or has a delay that has not
 * ended. The position does not change, so further calls fail with the same error until the consumer seeks past the
 * record. To read other partitions first, `pause` this one.
 */
export class UnreadableError extends ClientError {
  override name = "UnreadableError"
  readonly topic: string
  readonly partition: number
  constructor(
    code: string,
    { topic, partition }: { readonly topic: string; readonly partition: number },
    /** The current position of the consumer. */
    readonly offset: bigint,
    /** Offset at which reading can continue after the unreadable records, as far as it is known. */
    readonly nextOffset: bigint,
    why: string,
    cause?: unknown,
  ) {
    const advice = `To skip this, seek to offset ${nextOffset}`
    super(code, `${topic}-${partition} cannot be read at offset ${offset}: ${why}. ${advice}`, false, cause)
    advising(advice, this)
    this.topic = topic
    this.partition = partition
  }
}

/** An option or argument has an invalid value. The message names it and the allowed values. */
export class ConfigError extends ClientError {
  override name = "ConfigError"
  constructor(message: string) {
    super("INVALID_CONFIG", message, false)
  }
}

/** Sets `option` of an error. The property is not enumerable, so logs do not repeat the name. */
export const aboutOption = <E extends ClientError>(option: string, error: E): E =>
  Object.defineProperty(error, "option", { value: option })

/** Sets `advice` of an error whose message ends with it. The property is not enumerable. */
export const advising = <E extends ClientError>(advice: string, error: E): E =>
  Object.defineProperty(error, "advice", { value: advice })

export const withoutAdvice = (error: ClientError): string =>
  error.advice === undefined ? error.message : error.message.replace(`. ${error.advice}`, "")

/** Returns the message with the name that `names` has for the error's option, such as a flag or a field of JSON. */
export function withOptionRenamed(error: ClientError, names: ReadonlyMap<string, string>): string {
  const { message, option = "" } = error
  const name = names.get(option)
  if (name === undefined) return message
  if (message.startsWith(option)) return name + message.slice(option.length)
  return message.endsWith(option) ? message.slice(0, -option.length) + name : message
}

/** Returns the error for a wrong value of an option. */
export const optionError = (option: string, problem: string): ConfigError =>
  aboutOption(option, new ConfigError(`${option}: ${problem}`))

/** The client, producer or consumer is closed. */
export class ClosedError extends ClientError {
  override name = "ClosedError"
  constructor(what: string, consequence?: string) {
    super("CLOSED", `${what} is closed${consequence === undefined ? "" : `, and ${consequence}`}`, false)
  }
}

/** Advice for errors of groups whose message does not say what to do. */
const groupAdvice: Readonly<Record<string, string>> = {
  ILLEGAL_GENERATION:
    "the group has continued without this member; records that were not committed are read again, possibly by another member",
  UNKNOWN_MEMBER_ID:
    "the group has removed this consumer, because it sent no heartbeat within sessionTimeout or did not poll within maxPollInterval; records that were not committed are read again, possibly by another member",
  STALE_MEMBER_EPOCH:
    "the group has continued without this member; records that were not committed are read again, possibly by another member",
  FENCED_MEMBER_EPOCH:
    "the group has continued without this member; records that were not committed are read again, possibly by another member",
  REBALANCE_IN_PROGRESS: "the group is assigning partitions again; commit again after the rebalance",
  FENCED_INSTANCE_ID: "another consumer has joined with the same groupInstanceId; each consumer needs its own",
  UNRELEASED_INSTANCE_ID: "another consumer with this groupInstanceId is still a member; each consumer needs its own",
  INCONSISTENT_GROUP_PROTOCOL:
    "the id may be that of a share or streams group. Otherwise the members have no common assignor; see the option assignors",
  INVALID_SESSION_TIMEOUT:
    "the broker allows another range of sessionTimeout (group.min.session.timeout.ms, group.max.session.timeout.ms)",
  GROUP_AUTHORIZATION_FAILED: "the user needs an ACL that allows to read this group",
  GROUP_ID_NOT_FOUND: "the group does not use this protocol; see the option groupProtocol",
  UNSUPPORTED_VERSION: 'the brokers do not support this group protocol; use groupProtocol: "classic"',
}

/**
 * A group has refused the consumer or a commit. Retrying does not help, because the partitions belong to other members.
 */
export class GroupError extends ClientError {
  override name = "GroupError"
  constructor(
    readonly errorCode: number,
    what: string,
    /** Error message of the broker, if there is one. */
    detail?: string | null,
  ) {
    const info = errorByCode(errorCode)
    const name = info?.name ?? `ERROR_${errorCode}`
    const problem = `${what}: ${detail || info?.message || `error ${errorCode}`}`
    const advice = groupAdvice[name]
    super(
      name,
      advice === undefined ? problem : `${problem.replace(/\.$/, "")}; ${advice}`,
      info?.retriable === true || name === "REBALANCE_IN_PROGRESS",
    )
    if (name === "INCONSISTENT_GROUP_PROTOCOL") aboutOption("assignors", this)
  }
}

/**
 * A key or value that cannot be encoded or decoded. To skip a record that cannot be decoded, seek to the offset after
 * it.
 */
export class CodecError extends ClientError {
  override name = "CodecError"
  constructor(
    message: string,
    cause: unknown,
    /** The record that was read. Undefined if the record was to be sent. */
    readonly record?: ConsumerRecord,
  ) {
    super("INVALID_RECORD", message, false, cause)
  }
}
