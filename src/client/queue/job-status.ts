/** Declares the status of a job, and builds it from the answer of the brokers. All ways to ask for a job use it. */
import { CodecError } from "../errors.js"
import type { FoundJob } from "./job-finder.js"

/** `unknown`: the queue has no unfinished job and no outcome for the key, or the job may be in an outbox. */
export type JobState = "delayed" | "ready" | "running" | "done" | "failed" | "cancelled" | "unknown"

export interface KnownJobStatus<Result = unknown> {
  readonly state: JobState
  /** Those that have begun since the job was sent or redriven. Absent if the brokers do not know them. */
  readonly attempts?: number
  /** When a delayed job gets ready, in milliseconds since 1970. Absent while it waits for another job of its key. */
  readonly notBefore?: number
  /** What the handler has returned, and null for undefined. Absent unless the job is done and has a result. */
  readonly result?: Result
  /** Why the job has failed, has no result, waits in an outbox or for another worker, or is unknown. */
  readonly reason?: string
}

export interface JobStatus<Result = unknown> extends KnownJobStatus<Result> {
  /**
   * The ending of the key's last job, if an outbox has sent it and this client cannot look there. The state is
   * `unknown` then, because a later job may be in that outbox. If the key is used only once, this is your job.
   */
  readonly last?: KnownJobStatus<Result>
}

/** Its result is not decoded. */
export type StoredStatus = JobStatus<Buffer | null>

function knownStatusOf({ state, value, obstacle, attempts = -1, notBeforeMs = 0, isDeclined }: FoundJob): StoredStatus {
  const counted = { ...(attempts >= 0 && { attempts }), ...(notBeforeMs > 0 && { notBefore: notBeforeMs }) }
  if (state === "done") return { state, ...counted, result: value }
  if (state === "failed") return { state, ...counted, reason: value?.toString() ?? "" }
  if (state === "unreported") return { state: "done", ...counted, ...(value !== null && { reason: value.toString() }) }
  if (state === "unknown") return { state, ...(obstacle !== null && { reason: obstacle }) }
  return { state: state as JobState, ...counted, ...(isDeclined && { reason: "a worker could not decode it" }) }
}

/** For a final answer. `gap`: see `OutboxCheck`. */
export function statusOf(found: FoundJob, gap: string | undefined): StoredStatus {
  const known = knownStatusOf(found)
  if (!found.isFromOutbox || gap === undefined) return known
  const reason = `an outbox has sent the last job of the key, and may hold a later one: ${gap}`
  return { state: "unknown", reason, last: known }
}

export function unsentStatus(notBefore: number, wallMs: number): StoredStatus {
  const reason = "it is in the outbox until a relay sends it"
  return notBefore > wallMs
    ? { state: "delayed", attempts: 0, notBefore, reason }
    : { state: "ready", attempts: 0, reason }
}

/** A result that `decode` refuses with a CodecError becomes the reason. Errors: the others of `decode`. */
export async function decodedStatus<Result>(
  { result, last, ...others }: StoredStatus,
  decode: (bytes: Buffer | null) => Promise<Result>,
): Promise<JobStatus<Result>> {
  const asReason = (error: unknown) => (error instanceof CodecError ? { reason: error.message } : Promise.reject(error))
  return {
    ...others,
    ...(result !== undefined && (await decode(result).then((value) => ({ result: value }), asReason))),
    ...(last !== undefined && { last: await decodedStatus(last, decode) }),
  }
}
