/** Gives a wrapper of a handler, such as `once` of `ottla/postgres`, what the run knows about one call. */
import { zeroUuid } from "../core/base/ids.js"
import type { Cluster } from "./cluster/cluster.js"
import type { ConsumerRecord } from "./consumer/record.js"

/** The key of the `HandlerCall` in the context of a handler. */
export const handlerCall: unique symbol = Symbol.for("ottla.handlerCall")
/** A consumer without an `isolationLevel` reads only committed records for a handler with this key. */
export const needsCommitted: unique symbol = Symbol.for("ottla.needsCommitted")

/** Pause before a handler is called again after an excused failure. */
export const excusedPauseMs = 1000
export const excusedLine = "a record waits, and is tried again without using up an attempt"

export interface HandlerCall {
  readonly group: string
  /** Before it was decoded. */
  readonly record: ConsumerRecord
  /** Undefined: the client has no metadata of the topic at the moment. */
  readonly topicId: string | undefined
  /** False also if the reader may not ask the brokers. Errors: retriable ones of the admin client. */
  readsCommitted(): boolean | Promise<boolean>
  /** Lets the run fail, because no record can be handled. */
  endRun(error: Error): void
  /** The handler has called `later`. */
  isPutOff?: boolean
  /** The run asks it after a failure or a time-out. True: the record is not the cause. It must not reject. */
  isExcused?: (error: unknown) => Promise<boolean>
}

export function topicIdOf(cluster: Cluster, topic: string): string | undefined {
  const topicId = cluster.topic(topic)?.topicId
  return topicId === zeroUuid ? undefined : topicId
}

export const callOf = (context: object | undefined): HandlerCall | undefined =>
  (context as { [handlerCall]?: HandlerCall } | undefined)?.[handlerCall]
