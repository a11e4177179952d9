/**
 * Creates routes from declarations of their parameters, body, responses and handler, and checks each request against
 * its declaration.
 *
 * A request with an invalid value, content type or encoding is refused with a `Problem` before the handler is called.
 * The OpenAPI document uses the same declarations, so it cannot contradict the checks. `api.ts` serves the routes. Also
 * has functions that build responses.
 */
import { ownValue } from "../base/own-value.js"
import { Buffer } from "node:buffer"
import type { Context } from "hono"
import * as v from "valibot"
import { parseJson } from "./json.js"
import type { AnySchema } from "./json-schema.js"
import type { MountedAnswer } from "./mount.js"
import type { SimpleAnswer, SimpleHandler, SimpleRequest } from "./simple-requests.js"
import { badField, Problem } from "./problem.js"

export type ObjectSchema = v.StrictObjectSchema<v.ObjectEntries, undefined>

export interface Answer {
  readonly description: string
  readonly schema?: AnySchema
  /** Default: application/json. */
  readonly contentTypes?: readonly string[]
}

export interface Call<P, Q, B> {
  readonly context: Context
  readonly params: P
  readonly query: Q
  readonly body: B
  /** Aborts when the client disconnects. Call it only if the handler waits, because it creates an object. */
  readonly signal: () => AbortSignal
}

interface Declaration<P, Q, B> {
  /** The name of the method in generated clients, such as `publishBatch`. */
  readonly name: string
  readonly method: "GET" | "POST" | "DELETE"
  /** `/topics/{topic}`; also served with the prefix `/v1`. */
  readonly path: string
  readonly tag: string
  readonly summary: string
  readonly description?: string
  readonly params?: v.GenericSchema<unknown, P>
  readonly query?: v.GenericSchema<unknown, Q>
  readonly body?: v.GenericSchema<unknown, B>
  /** Parses a body. Default: as JSON. Errors: Problem. */
  readonly read?: (bytes: Buffer) => unknown
  /** A quick check. True: `body` accepts the value unchanged. False: use the schema. */
  readonly isSurely?: (value: unknown) => value is B
  /** Handles plain requests, see `SimpleRoutes`. */
  readonly plain?: (topic: string, body: B, request: SimpleRequest) => Promise<SimpleAnswer>
  /** A missing body counts as an empty object. */
  readonly isBodyOptional?: boolean
  /**
   * The response takes something away, such as records of a consumer. HEAD, which discards the response, is refused.
   */
  readonly isAnswerTaken?: boolean
  /** The route stores records, so its problems have the field `stored`. */
  readonly isStoring?: boolean
  /** The route needs no credentials. */
  readonly isOpen?: boolean
  /** Headers that the route uses, with their schemas. */
  readonly headers?: Readonly<Record<string, AnySchema>>
  /** Other content types, which the handler reads itself. */
  readonly otherBodies?: Readonly<
    Record<string, { readonly description: string; handle(call: Call<P, Q, undefined>): Promise<Response> }>
  >
  readonly answers: Readonly<Record<number, Answer>>
  /** Statuses of problems with their causes. */
  readonly problems?: Readonly<Record<number, string>>
  handle(call: Call<P, Q, B>, bytes: Buffer): Promise<Response> | Response
}

export interface Route {
  readonly name: string
  readonly method: "GET" | "POST" | "DELETE"
  readonly path: string
  readonly tag: string
  readonly summary: string
  readonly description?: string
  readonly params?: AnySchema
  readonly query?: AnySchema
  readonly body?: AnySchema
  readonly isBodyOptional?: boolean
  readonly isOpen?: boolean
  readonly isStoring?: boolean
  readonly isAnswerTaken?: boolean
  readonly headers?: Readonly<Record<string, AnySchema>>
  readonly otherBodies?: Readonly<Record<string, { readonly description: string }>>
  readonly answers: Readonly<Record<number, Answer>>
  readonly problems?: Readonly<Record<number, string>>
  readonly plain?: SimpleHandler
  /** Carries out the whole request. Errors: Problem, or any other error. */
  run(context: Context, readBody: () => Promise<Buffer>): Promise<Response>
}

const noFields = {}

export function route<P = Record<string, never>, Q = Record<string, never>, B = undefined>(
  declaration: Declaration<P, Q, B>,
): Route {
  const { params, query, body, otherBodies, isBodyOptional = false } = declaration
  const { handle, isSurely, plain, read = parseJson, ...rest } = declaration
  const bodyIn = (bytes: Buffer): B => {
    const value = read(bytes)
    return isSurely?.(value) === true ? value : check(body!, value, "body")
  }
  return {
    ...(rest as unknown as Omit<Route, "run" | "plain">),
    ...(plain !== undefined && {
      plain: (topic: string, bytes: Buffer, request: SimpleRequest) => plain(topic, bodyIn(bytes), request),
    }),
    async run(context, readBody) {
      const call = {
        context,
        params: params === undefined ? (noFields as P) : check(params, context.req.param()),
        query: query === undefined ? (noFields as Q) : check(query, queryOf(context)),
        signal: () => context.req.raw.signal,
      }
      if (body === undefined) return handle({ ...call, body: undefined as B }, Buffer.alloc(0))
      const encoding = context.req.header("content-encoding")
      if (encoding !== undefined && encoding !== "identity") throw unsupportedEncoding(encoding)
      const contentType = mediaTypeOf(context.req.header("content-type"))
      const other = ownValue(otherBodies ?? {}, contentType)
      if (other !== undefined) return other.handle({ ...call, body: undefined })
      const isRead = isJson(contentType)
      // Checked before the size: a body may be too large only because it was sent to the wrong path.
      if (!isRead && !isBodyOptional) throw unsupportedType(contentType, Object.keys(otherBodies ?? {}))
      const bytes = await readBody()
      const isMissing = bytes.length === 0 && isBodyOptional
      if (!isMissing && !isRead) throw unsupportedType(contentType, Object.keys(otherBodies ?? {}))
      const checked = isMissing ? check(body, {}, "body") : bodyIn(bytes)
      return handle({ ...call, body: checked }, bytes)
    },
  }
}

/** `name` is used in errors about a value without fields. */
export function check<T>(schema: v.GenericSchema<unknown, T>, value: unknown, name = "path"): T {
  const result = v.safeParse(schema, value, { abortEarly: true, abortPipeEarly: true })
  if (result.success) return result.output
  const [issue] = result.issues
  const field = v.getDotPath(issue) ?? name
  throw badField(field, detailOf(issue, field), remedyOf(issue))
}

function detailOf(issue: v.BaseIssue<unknown>, field: string): string {
  if (issue.kind === "schema" && issue.type === "strict_object" && issue.expected === "never")
    return `the field ${field} is unknown`
  if (issue.received === "undefined") return `${field} is missing`
  const hasExpected = issue.expected !== null && issue.expected !== "unknown"
  return `${field}: ${issue.received} is invalid${hasExpected ? `; expected ${issue.expected}` : ""}`
}

function remedyOf(issue: v.BaseIssue<unknown>): string {
  if (issue.kind === "schema" && issue.expected === "never") return "remove it; GET /openapi.json lists the fields"
  const isOurs = !issue.message.startsWith("Invalid ")
  return isOurs ? issue.message : `write ${issue.expected ?? "a value as in GET /openapi.json"}`
}

const jsonType = "application/json"
const isJson = (type: string): boolean =>
  type === jsonType || (type.startsWith("application/") && type.endsWith("+json"))

export function mediaTypeOf(header: string | undefined): string {
  if (header === undefined || header === jsonType) return jsonType
  const end = header.indexOf(";")
  return (end < 0 ? header : header.slice(0, end)).trim().toLowerCase()
}

const linesType = "application/x-ndjson"
const linesRemedy = "send lines to POST /topics/{topic}/messages"

const unsupportedType = (type: string, others: readonly string[]): Problem =>
  new Problem({
    status: 415,
    slug: "unsupported-type",
    title: "The content type is not supported",
    field: "header Content-Type",
    detail: `${type} is not supported here`,
    remedy: `send Content-Type: ${[jsonType, ...others].join(" or ")}${type === linesType ? `; ${linesRemedy}` : ""}`,
  })

const unsupportedEncoding = (encoding: string): Problem =>
  new Problem({
    status: 415,
    slug: "unsupported-encoding",
    title: "The content encoding is not supported",
    field: "header Content-Encoding",
    detail: `${encoding} is not supported here`,
    remedy: "send the body without Content-Encoding",
  })

function queryOf(context: Context): Record<string, string> {
  const all = context.req.queries()
  const found: Record<string, string> = {}
  for (const [name, values = []] of Object.entries(all)) {
    if (values.length > 1) throw badField(name, `${name} is given twice`, "write it once")
    found[name] = values[0]!
  }
  return found
}

/** Whether the client prefers this type to JSON. */
export const accepts = (context: Context, type: string): boolean =>
  context.req
    .header("accept")
    ?.split(",")
    .some((each) => mediaTypeOf(each) === type) === true

/** A whole number in a path or a query. */
export const integerText = (name: string, min: number, max: number) =>
  v.pipe(
    v.string(),
    v.regex(/^-?\d{1,16}$/, `${name}: write a whole number from ${min} to ${max}`),
    v.toNumber(),
    v.integer(),
    v.minValue(min, `${name}: write a whole number from ${min} to ${max}`),
    v.maxValue(max, `${name}: write a whole number from ${min} to ${max}`),
  )

const jsonHeaders = { "content-type": "application/json" }

export const textAnswer = (json: string, status = 200): Response => new Response(json, { status, headers: jsonHeaders })

export const jsonAnswer = (value: unknown, status = 200): Response => textAnswer(JSON.stringify(value), status)

export const plainProblem = (problem: Problem): SimpleAnswer => ({
  status: problem.status,
  headers: {
    "content-type": "application/problem+json",
    "cache-control": "no-store",
    ...(problem.retryAfterS !== undefined && { "retry-after": String(problem.retryAfterS) }),
    ...(problem.challenge !== undefined && { "www-authenticate": problem.challenge }),
    ...(problem.allow !== undefined && { allow: problem.allow }),
  },
  body: JSON.stringify(problem.body),
})

export const responseOf = ({ status, headers, body }: MountedAnswer): Response =>
  new Response(status === 204 ? null : body, { status, headers })

export const problemAnswer = (problem: Problem): Response => responseOf(plainProblem(problem))
