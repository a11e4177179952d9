/** Answers the requests of the console: the files of the web app, and its calls. */
import { ownValue } from "../../core/base/own-value.js"
import { ClientError } from "../../client/errors.js"
import { SchemaRegistryError } from "../../client/schema-errors.js"
import type { Env } from "../../core/env/env.js"
import { parseJson } from "../../core/http/json.js"
import type { MountedAnswer, MountedRequest } from "../../core/http/mount.js"
import { Problem } from "../../core/http/problem.js"
import { check } from "../../core/http/route.js"
import { callAnswer } from "./answers.js"
import { assetAnswer } from "./assets.js"
import { isPassing } from "./calls/requests.js"
import type { Handler, Shared } from "./handler.js"
import { handlers } from "./handlers.js"
import type { ConsoleOptions } from "./options.js"
import { KeptScans } from "./records/kept-scans.js"
import { workHeader } from "./shared/calls.js"
import { checkSameOrigin, loginSchema, Users } from "./users.js"

const callPrefix = "/console/api/"

const refusal = (status: number, detail: string, remedy?: string): Problem =>
  new Problem({ status, slug: "refused", title: "The request is refused", detail, ...(remedy && { remedy }) })

export class ConsoleServer {
  readonly #users: Users
  readonly #shared: Shared

  constructor(
    private readonly env: Env,
    private readonly options: ConsoleOptions,
    histories: Shared["histories"],
  ) {
    this.#users = new Users(env, options)
    this.#shared = { histories, scans: new KeptScans(env) }
  }

  /** Errors: Problem, or any other error. */
  async answer(request: MountedRequest): Promise<MountedAnswer> {
    const { method, path } = request
    if (method === "POST" && path.startsWith(callPrefix)) return this.#call(path.slice(callPrefix.length), request)
    if (method !== "GET" && method !== "HEAD") throw refusal(405, `${path} does not support ${method}`)
    if (/^\/console\/?$/.test(path))
      return { status: 302, headers: { location: path.endsWith("/") ? "../" : "./" }, body: "" }
    const asset = assetAnswer(request)
    if (asset === undefined) throw refusal(404, `${path} is not a file of the console`)
    return asset
  }

  async #call(name: string, request: MountedRequest): Promise<MountedAnswer> {
    checkSameOrigin(request)
    const users = this.#users
    if (name === "session.describe") return callAnswer(await users.describe(request))
    if (name === "session.logout") return callAnswer(null, { "set-cookie": users.logOut(request) })
    if (name === "session.login") {
      const login = check(loginSchema, parseJson(await request.body()), "body")
      return callAnswer(null, { "set-cookie": await users.logIn(request, login) })
    }
    const handler = ownValue(handlers, name)
    if (handler === undefined) throw refusal(404, `the call ${name} is unknown`, "load the page again")
    return this.#run(name, handler, request)
  }

  async #run(call: string, handler: Handler<unknown, unknown>, request: MountedRequest): Promise<MountedAnswer> {
    const { clients, release } = await this.#users.admit(request)
    try {
      if (handler.kind === "change" && this.options.isReadOnly) throw refusal(403, "the console is read-only")
      const input = check(handler.input, parseJson(await request.body()), "body")
      const beganMs = this.env.clock.monotonicMs()
      const output = await handler.run(clients, input, this.#shared)
      return callAnswer(output, { [workHeader]: (this.env.clock.monotonicMs() - beganMs).toFixed(1) })
    } catch (error) {
      if (handler.kind === "change" && error instanceof Problem && error.status === 403)
        await clients.audit?.("request refused", [{ api: "Console", call, reason: error.body.detail }])
      // A page repeats a call with this status.
      if (handler.kind === "read" && error instanceof ClientError && isPassing(error)) throw refusal(503, error.message)
      if (!(error instanceof SchemaRegistryError)) throw error
      // Status 401 would end the session, but it is the login of the console that the registry has refused.
      const { status = 0 } = error
      throw refusal(status >= 400 && status !== 401 ? status : 502, error.message)
    } finally {
      release()
    }
  }
}
