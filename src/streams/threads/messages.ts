/** Declares the messages between an application and its worker threads, and copies errors for them. */
import { ClientError, ConfigError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import { type Failure, StreamsError, TopologyError } from "../errors.js"
import type { ThreadMetrics } from "../observe/metrics.js"
import { describe } from "../plan/describe.js"
import type { Plan } from "../plan/plan.js"
import type { Page, PageRequest } from "../queries/pages.js"
import type { Endpoint, RestoreEvent } from "../runtime/options.js"
import type { ProcessId } from "../runtime/process-id.js"
import type { StreamThread } from "../runtime/thread.js"

export interface Preparation {
  readonly kind: "prepare"
  readonly index: number
  readonly module: string
  readonly shape: string
  readonly options: Readonly<Record<string, unknown>>
  /** The options that contain functions. The worker takes them from the module. */
  readonly functions: readonly string[]
}

export type ToWorker =
  | Preparation
  | { readonly kind: "start"; readonly process: ProcessId; readonly endpoint: Endpoint | undefined }
  | { readonly kind: "read"; readonly id: number; readonly request: PageRequest }
  | { readonly kind: "close" }

export type FromWorker =
  | { readonly kind: "prepared" | "closed" }
  | { readonly kind: "status"; readonly state: StreamThread["state"]; readonly metrics: ThreadMetrics }
  | { readonly kind: "restoring"; readonly event: RestoreEvent }
  | {
      readonly kind: "log"
      readonly level: "info" | "warn" | "error"
      readonly message: string
      readonly fields: object
    }
  | { readonly kind: "page"; readonly id: number; readonly page?: Page; readonly error?: SentError }
  | { readonly kind: "failed"; readonly error: SentError }

/** Equal for plans with the same operators, stores and topics. Functions are not compared. */
export const shapeOf = (plan: Plan): string =>
  describe(plan).text +
  plan.subtopologies.flatMap(({ stores }) => stores.map(({ name, spec }) => `${name}: ${spec.kind}\n`)).join("")

export interface SentError {
  readonly name: string
  readonly message: string
  readonly stack: string | undefined
  /** Set for the errors of this package. */
  readonly client?: { readonly code: string; readonly retriable: boolean }
  readonly cause?: SentError
  readonly failure?: Omit<Failure, "error">
}

const causesMax = 4

/** Node's own copy of an error would lose its class and its code. */
export function sentError(error: unknown, depth = 0): SentError {
  if (!(error instanceof Error)) return { name: "Error", message: thrownText(error), stack: undefined }
  const { name, message, stack, cause } = error
  const { kind, operator, record } = (error instanceof StreamsError && error.failure) || {}
  // A view would be sent with the whole response that it is a part of.
  const copy = (bytes: Buffer | null) => bytes && (new Uint8Array(bytes) as Buffer)
  return {
    ...{ name, message, stack },
    ...(error instanceof ClientError && { client: { code: error.code, retriable: error.retriable } }),
    ...(cause !== undefined && depth < causesMax && { cause: sentError(cause, depth + 1) }),
    ...(kind !== undefined && { failure: { kind, operator: operator!, record: withBytes(record, copy) } }),
  }
}

function withBytes(record: Failure["record"], change: (bytes: Buffer | null) => Buffer | null): Failure["record"] {
  if (record === undefined) return undefined
  const { topic, partition, offset, timestamp } = record
  const headers = record.headers.map(({ key, value }) => ({ key, value: change(value) }))
  return { topic, partition, offset, timestamp, headers, key: change(record.key), value: change(record.value) }
}

export function receivedError(sent: SentError): Error {
  const { name, message, stack, client } = sent
  const cause = sent.cause && receivedError(sent.cause)
  const record = withBytes(sent.failure?.record, (bytes) => bytes && Buffer.from(bytes))
  const failure = sent.failure && { ...sent.failure, record, error: cause }
  const error =
    client === undefined
      ? new Error(message, cause && { cause })
      : name === "StreamsError"
        ? new StreamsError(client.code, message, cause, failure)
        : name === "TopologyError"
          ? new TopologyError(message)
          : name === "ConfigError"
            ? new ConfigError(message)
            : new ClientError(client.code, message, client.retriable, cause)
  return Object.assign(error, { name }, stack !== undefined && { stack })
}

export const unloadable = (module: string, error: unknown): ConfigError =>
  new ConfigError(
    `threadModule: a worker thread cannot use ${module}: ${thrownText(error)}. It must be a compiled file ` +
      "(.js, .mjs or .cjs) that exports the topology and does not start the application",
  )
