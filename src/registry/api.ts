/**
 * Answers HTTP requests as Confluent's schema registry does: finds the route, negotiates the content type, and turns
 * errors into `{error_code, message}`.
 */
import { isUtf8 } from "node:buffer"
import { withoutMark } from "../base/text-encoding.js"
import { ClientError } from "../client/errors.js"
import type { Env } from "../env/env.js"
import type { Mount, MountedRequest } from "../http/mount.js"
import type { Problem } from "../http/problem.js"
import { mediaTypeOf, plainProblem } from "../http/route.js"
import type { SimpleAnswer } from "../http/simple-requests.js"
import { InvalidSchemaError } from "../schema/format.js"
import { Call, RawText, type RegistryRoute, type RegistryServices } from "./call.js"
import { errors, incompatibleCode, RegistryError } from "./errors.js"
import { schemaRoutes } from "./schema-routes.js"
import { settingsRoutes } from "./settings-routes.js"
import { subjectRoutes } from "./subject-routes.js"
import { contextNamed, defaultContext } from "./subjects.js"

const ownType = "application/vnd.schemaregistry.v1+json"
const answerTypes = [ownType, "application/vnd.schemaregistry+json", "application/json"]
const requestTypes = [...answerTypes, "application/octet-stream"]
const requestId = /^[\w.:-]{1,200}$/

const routes = [...schemaRoutes, ...subjectRoutes, ...settingsRoutes].map((route) => {
  const [method, path] = route.name.split(" ") as [string, string]
  return { route, method, parts: path.split("/").filter(Boolean) }
})
const firstParts = new Set(routes.map(({ parts }) => parts[0] ?? "").filter((part) => part !== "v1"))

const httpError = (status: number, reason: string): RegistryError =>
  new RegistryError(status, `HTTP ${status} ${reason}`)

/** Subjects may contain an encoded slash, so the path is split before it is decoded. */
function partsOf(path: string): string[] {
  try {
    return path.split("/").filter(Boolean).map(decodeURIComponent)
  } catch {
    throw new RegistryError(400, "The path has an invalid escape")
  }
}

function find(method: string, given: readonly string[]): { route: RegistryRoute; params: Record<string, string> } {
  const fitting = routes.filter(
    ({ parts }) => parts.length === given.length && parts.every((part, at) => part === given[at] || part[0] === "{"),
  )
  const found = fitting.find((each) => each.method === (method === "HEAD" ? "GET" : method))
  if (found === undefined) throw fitting.length > 0 ? httpError(405, "Method Not Allowed") : httpError(404, "Not Found")
  const params: Record<string, string> = {}
  for (const [at, part] of found.parts.entries()) if (part[0] === "{") params[part.slice(1, -1)] = given[at]!
  return { route: found.route, params }
}

/** Undefined: the client accepts none of the types. */
function answerTypeOf(accept = ""): string | undefined {
  if (accept === "" || accept.includes(ownType)) return ownType
  const accepted = accept.split(",").map(mediaTypeOf)
  const takesAll = accepted.some((each) => each === "*/*" || each === "application/*" || each === "*")
  return answerTypes.find((each) => accepted.includes(each)) ?? (takesAll ? ownType : undefined)
}

async function jsonOf(request: MountedRequest): Promise<unknown> {
  if (request.method !== "POST" && request.method !== "PUT") return undefined
  const isEncoded = (request.header("content-encoding") ?? "identity") !== "identity"
  if (isEncoded || !requestTypes.includes(mediaTypeOf(request.header("content-type") || undefined)))
    throw httpError(415, "Unsupported Media Type")
  const bytes = withoutMark(await request.body())
  if (bytes.length === 0) return undefined
  if (!isUtf8(bytes)) throw new RegistryError(400, "The body is not UTF-8")
  try {
    return JSON.parse(bytes.toString())
  } catch (error) {
    throw new RegistryError(400, `The body is not JSON: ${(error as Error).message}`)
  }
}

function registryErrorOf(thrown: unknown): unknown {
  if (thrown instanceof InvalidSchemaError) return errors.invalidSchema(thrown.message)
  return thrown instanceof ClientError ? errors.storeFailed(thrown.message) : thrown
}

const errorBody = (code: number, message: string): string => JSON.stringify({ error_code: code, message })

export class RegistryApi implements Mount {
  readonly name = "schema registry"

  /** `services` is called for each request. `isAlone`: there is no other API on the port. */
  constructor(
    private readonly env: Env,
    private readonly services: () => RegistryServices,
    private readonly isAlone = false,
  ) {}

  owns(path: string, header: MountedRequest["header"]): boolean {
    const first = path.split("/", 2)[1]!
    if (firstParts.has(first) || path.startsWith("/v1/metadata/")) return true
    if (this.isAlone) return !/^(\/v1)?\/(healthz|readyz|metrics)$/.test(path)
    return header("accept")?.includes("vnd.schemaregistry") === true
  }

  async answer(request: MountedRequest): Promise<SimpleAnswer> {
    const type = answerTypeOf(request.header("accept"))
    const givenId = request.header("x-request-id") ?? ""
    const id = requestId.test(givenId) ? givenId : this.env.random.uuid()
    const headers = { "content-type": type ?? ownType, "x-request-id": id, "x-content-type-options": "nosniff" }
    const acceptsNewFields = request.header("confluent-accept-unknown-properties") === "true"
    try {
      const parts = partsOf(request.path)
      const hasContext =
        parts[0] === "contexts" && parts.length > 1 && (parts.length > 2 || request.method !== "DELETE")
      const { route, params } = find(request.method, hasContext ? parts.slice(2) : parts)
      if (type === undefined) throw httpError(406, "Not Acceptable")
      const context = hasContext ? contextNamed(parts[1]!) : defaultContext
      if (context.includes(":")) throw new RegistryError(400, `Context name '${context}' cannot contain a colon`)
      const call = new Call(
        params,
        new URLSearchParams(request.query),
        context,
        acceptsNewFields,
        await jsonOf(request),
      )
      const result = await route.handle(call, this.services())
      if (result === undefined) return { status: 204, headers, body: "" }
      return { status: 200, headers, body: result instanceof RawText ? result.text : JSON.stringify(result) }
    } catch (thrown) {
      const error = registryErrorOf(thrown)
      if (!(error instanceof RegistryError)) throw error
      const code = error.code === incompatibleCode && !acceptsNewFields ? error.status : error.code
      return { status: error.status, headers, body: errorBody(code, error.message) }
    }
  }

  refusal(problem: Problem): SimpleAnswer {
    const { detail, remedy } = problem.body
    const message = remedy === undefined ? detail : `${detail}; ${remedy}`
    const error = problem.status === 413 ? errors.tooLarge() : new RegistryError(problem.status, message)
    const headers = { ...plainProblem(problem).headers, "content-type": ownType }
    return { status: error.status, headers, body: errorBody(error.code, error.message) }
  }
}
