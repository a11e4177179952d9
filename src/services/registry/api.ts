/**
 * Answers HTTP requests as Confluent's schema registry does: finds the route, negotiates the content type, and turns
 * errors into `{error_code, message}`.
 */
import { decodeText, NotUtf8Error } from "../../core/base/text-encoding.js"
import { ClientError } from "../../client/errors.js"
import type { Lookup } from "../../client/cluster/lookup.js"
import type { Env } from "../../core/env/env.js"
import type { MountedRequest } from "../../core/http/mount.js"
import { mediaTypeOf } from "../../core/http/route.js"
import type { SimpleAnswer } from "../../core/http/simple-requests.js"
import { InvalidSchemaError } from "../../core/schema/format.js"
import { Call, RawText, type RegistryRoute, type RegistryServices } from "./call.js"
import { errors, incompatibleCode, RegistryError, registryMediaType as ownType } from "./errors.js"
import { Rights } from "./rights.js"
import { schemaRoutes } from "./schema-routes.js"
import { settingsRoutes } from "./settings-routes.js"
import { RegistryStore } from "./store.js"
import { subjectRoutes } from "./subject-routes.js"
import { contextNamed, defaultContext } from "./subjects.js"
import type { CallerAudit } from "../../core/security/audit.js"

const answerTypes = [ownType, "application/vnd.schemaregistry+json", "application/json"]
const requestTypes = [...answerTypes, "application/octet-stream"]
const requestId = /^[\w.:-]{1,200}$/

const routes = [...schemaRoutes, ...subjectRoutes, ...settingsRoutes].map((route) => {
  const [method, path] = route.name.split(" ") as [string, string]
  return { route, method, parts: path.split("/").filter(Boolean) }
})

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
  const fits = ({ parts }: (typeof routes)[number]): boolean =>
    parts.length === given.length && parts.every((part, at) => part === given[at] || part[0] === "{")
  const found = routes.find((each) => each.method === (method === "HEAD" ? "GET" : method) && fits(each))
  if (found === undefined) throw routes.some(fits) ? httpError(405, "Method Not Allowed") : httpError(404, "Not Found")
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
  const isEncoded = (request.header("content-encoding") ?? "identity") !== "identity"
  if (isEncoded || !requestTypes.includes(mediaTypeOf(request.header("content-type") || undefined)))
    throw httpError(415, "Unsupported Media Type")
  const bytes = await request.body()
  try {
    const text = decodeText(bytes)
    return text === "" ? undefined : JSON.parse(text)
  } catch (error) {
    if (error instanceof NotUtf8Error) throw new RegistryError(400, "The body is not UTF-8")
    throw new RegistryError(400, `The body is not JSON: ${(error as Error).message}`)
  }
}

function registryErrorOf(thrown: unknown): unknown {
  if (thrown instanceof InvalidSchemaError) return errors.invalidSchema(thrown.message)
  return thrown instanceof ClientError ? errors.storeFailed(thrown.message) : thrown
}

export { RegistryStore }

export class RegistryApi {
  readonly #services: RegistryServices
  /** Generated request ids have this start and a counter. */
  readonly #idPrefix: string
  #requests = 0

  /** `caller` has the login of the caller. Undefined: the cluster has no security. */
  constructor(env: Env, store: RegistryStore, caller: Lookup | undefined, version: string, audit?: CallerAudit) {
    this.#services = { store, rights: new Rights(caller, audit), audit, version }
    this.#idPrefix = `${env.random.uuid()}-`
  }

  async answer(request: MountedRequest): Promise<SimpleAnswer> {
    const type = answerTypeOf(request.header("accept"))
    const givenId = request.header("x-request-id") ?? ""
    const id = requestId.test(givenId) ? givenId : this.#idPrefix + ++this.#requests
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
      const json = request.method === "POST" || request.method === "PUT" ? await jsonOf(request) : undefined
      const call = new Call(params, new URLSearchParams(request.query), context, acceptsNewFields, json)
      const result = await route.handle(call, this.#services)
      if (result === undefined) return { status: 204, headers, body: "" }
      return { status: 200, headers, body: result instanceof RawText ? result.text : JSON.stringify(result) }
    } catch (thrown) {
      const error = registryErrorOf(thrown)
      if (!(error instanceof RegistryError)) throw error
      const code = error.code === incompatibleCode && !acceptsNewFields ? error.status : error.code
      return { status: error.status, headers, body: error.body(code) }
    }
  }
}
