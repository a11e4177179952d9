/**
 * The events that a client publishes for tracing.
 *
 * `Client` publishes them on channels of `node:diagnostics_channel`. An event is only created while a channel has
 * subscribers. Subscribers must not change it.
 */
import type { RequestWatcher } from "../../core/net/request-watcher.js"

/** `ottla:client:request`: a request has finished, successfully or not. */
export interface RequestEvent {
  /** Kafka's name of the API, such as "Fetch". */
  readonly api: string
  /** Address of the broker as host:port. */
  readonly address: string
  /**
   * Time from the call to the response, including the time to connect. For requests without a response (Produce with
   * acks=0), the time until they are sent.
   */
  readonly durationMs: number
  /** Why there was no response. Undefined if the broker responded, also if it responded with an error. */
  readonly error: Error | undefined
}

/** `ottla:producer:send`: a batch of records of one partition is stored, as `acks` requires, or has failed. */
export interface SendEvent {
  readonly topic: string
  readonly partition: number
  /** Offset of the first record. -1n: not known. */
  readonly offset: bigint
  /** Number of records. */
  readonly records: number
  /** Size of the batch as it was sent, after compression. */
  readonly bytes: number
  /** How often the batch was sent. */
  readonly attempts: number
  /** Time since the first record of the batch was added. */
  readonly durationMs: number
  readonly error: Error | undefined
}

/** `ottla:consumer:batch`: a consumer returns records of one partition to the program. */
export interface BatchEvent {
  readonly topic: string
  readonly partition: number
  /** Offset of the first record. */
  readonly offset: bigint
  /** Number of records. */
  readonly records: number
  /** Number of readable records after these. */
  readonly lag: number | undefined
  readonly groupId: string | undefined
}

/** A channel. Channels of `node:diagnostics_channel` have this type. */
export interface Observed<T> {
  readonly hasSubscribers: boolean
  publish(event: T): void
}

export interface Observer {
  readonly request: Observed<RequestEvent>
  readonly send: Observed<SendEvent>
  readonly batch: Observed<BatchEvent>
  readonly watcher?: RequestWatcher
  /** A consumer sends a fetch request. It calls the result when the response has arrived. */
  readonly fetching?: (nodeId: number) => () => void
}

const noSubscribers: Observed<unknown> = { hasSubscribers: false, publish: () => {} }
export const unobserved: Observer = { request: noSubscribers, send: noSubscribers, batch: noSubscribers }
