/** Defines an API that shares the port and the limits of the routes, and has its own conventions. */
import type { Buffer } from "node:buffer"
import type { Problem } from "./problem.js"
import type { SimpleAnswer } from "./simple-requests.js"

export interface MountedRequest {
  readonly method: string
  /** Not decoded. */
  readonly path: string
  /** Without the question mark. */
  readonly query: string
  /** As in `Sender`. */
  readonly address: string
  /** `name` is in lower case. */
  header(name: string): string | undefined
  /** Errors: Problem. */
  body(): Promise<Buffer>
}

export interface MountedAnswer extends Omit<SimpleAnswer, "body"> {
  readonly body: string | Uint8Array
}

export interface Mount<Answer extends MountedAnswer = SimpleAnswer> {
  /** For metrics. */
  readonly name: string
  owns(path: string, header: MountedRequest["header"]): boolean
  /** Errors: Problem, or any other error. */
  answer(request: MountedRequest): Promise<Answer>
  /** The response for a request that was refused or has failed. */
  refusal(problem: Problem): SimpleAnswer
}

/** The path and the query of an address with or without an origin. */
export function targetOf(url: string): Pick<MountedRequest, "path" | "query"> {
  const start = url.startsWith("/") ? 0 : url.indexOf("/", url.indexOf("://") + 3)
  if (start < 0) return { path: "/", query: "" }
  const mark = url.indexOf("?", start)
  return mark < 0 ? { path: url.slice(start), query: "" } : { path: url.slice(start, mark), query: url.slice(mark + 1) }
}
