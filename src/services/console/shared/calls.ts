/**
 * Lists the calls that the pages of the console send to its server, as `POST console/api/NAME` with JSON.
 *
 * Server and pages are built together, so the calls are not a public API. The files of this folder run in both, and use
 * neither Node nor the DOM. Offsets and times (milliseconds since 1970) are numbers. An unknown value is null.
 */
import type { ClusterCalls } from "./cluster.js"
import type { GroupCalls } from "./groups.js"
import type { LoadCalls } from "./load.js"
import type { MirrorCalls } from "./mirrors.js"
import type { MoveCalls } from "./moves.js"
import type { QueueCalls } from "./queues.js"
import type { RecordCalls } from "./records.js"
import type { SchemaCalls } from "./schemas.js"
import type { SecurityCalls } from "./security.js"
import type { SessionCalls } from "./session.js"
import type { TierCalls } from "./tiers.js"
import type { SqlCalls } from "./sql.js"
import type { TopicCalls } from "./topics.js"
import type { TransactionCalls } from "./transactions.js"

export interface Call<Input, Output> {
  readonly input: Input
  readonly output: Output
}

export type Nothing = Record<string, never>

/** The calls that act with the rights of a user. */
export type UserCalls = ClusterCalls &
  GroupCalls &
  LoadCalls &
  MirrorCalls &
  MoveCalls &
  QueueCalls &
  RecordCalls &
  SchemaCalls &
  SecurityCalls &
  TierCalls &
  SqlCalls &
  TopicCalls &
  TransactionCalls

export type Calls = UserCalls & SessionCalls

/** The body of a response to a call that has failed. */
export interface Failure {
  readonly detail: string
  /** The part of the input that is invalid. */
  readonly field?: string | undefined
  readonly remedy?: string | undefined
}

/** Request header of a call that a timer has started. Such a call does not keep a session alive. */
export const pollHeader = "x-ottla-poll"
/** Response header: the time that the server has needed, in ms. */
export const workHeader = "x-ottla-work-ms"
