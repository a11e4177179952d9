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

/** What an action will do. The dialog shows it, and sends `state` back with the confirmation. */
export interface Preview<State = unknown> {
  readonly state: State
  /** A sentence that says why the action is not possible, or would do nothing. */
  readonly obstacle?: string | undefined
}

/** `outdated`: nothing was changed, and this is the new preview. */
export type Confirmed<Shown, Result> = { readonly result: Result } | { readonly outdated: Shown }

/** The two calls of an action that moves or deletes something. `calls/previewed.ts` answers them. */
export type Previewed<Name extends string, Input, Shown extends Preview, Result = null> = Record<
  `${Name}.preview`,
  Call<Input, Shown>
> &
  Record<Name, Call<{ readonly input: Input; readonly state: Shown["state"] }, Confirmed<Shown, Result>>>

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

type Confirmations<Name> = Name extends `${infer Action}.preview` ? Action : never
export type ActionName = Confirmations<keyof Calls>
export type PreviewName<N extends ActionName> = Extract<keyof Calls, `${N}.preview`>
export type ActionInput<N extends ActionName> = Calls[N]["input"]["input"]
export type PreviewOf<N extends ActionName> = Extract<Calls[N]["output"], { outdated: Preview }>["outdated"]
export type ActionResult<N extends ActionName> = Extract<Calls[N]["output"], { result: unknown }>["result"]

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
