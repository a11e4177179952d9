/**
 * Decides who has sent a call, and logs users in and out.
 *
 * Invariant: a call without a session is accepted only from a page on this machine, and only if the console has no
 * password. `--insecure` does not change this.
 */
import { Buffer } from "node:buffer"
import * as v from "valibot"
import { isLoopbackHost } from "../../core/config/http-listeners.js"
import type { Env } from "../../core/env/env.js"
import { senderAt } from "../../core/http/gate.js"
import type { MountedRequest } from "../../core/http/mount.js"
import { isNameOfThisMachine } from "../../core/http/origin.js"
import { Problem } from "../../core/http/problem.js"
import type { AdmittedUser, ConsoleOptions } from "./options.js"
import { Sessions } from "./sessions.js"
import { pollHeader } from "./shared/calls.js"
import type { LoginInput, LoginMethod, Session } from "./shared/session.js"

/** Also the limit of Node for the headers of a request. */
const secret = v.pipe(v.string(), v.maxLength(16_384))

export const loginSchema: v.GenericSchema<unknown, LoginInput> = v.variant("method", [
  v.strictObject({ method: v.literal("user"), user: secret, password: secret }),
  v.strictObject({ method: v.literal("token"), token: secret }),
  v.strictObject({ method: v.literal("password"), password: secret }),
])

const unauthenticated = (detail: string): Problem =>
  new Problem({ status: 401, slug: "not-authenticated", title: "A login is needed", detail })

const isUnauthenticated = (error: unknown): boolean => error instanceof Problem && error.status === 401

const hostOfOrigin = ({ header }: MountedRequest): string => (header("origin") ?? "").replace(/^https?:\/\//, "")

/**
 * Refuses calls that are not from the console's own page. The origins that may use the HTTP API are refused too.
 *
 * Browsers send Sec-Fetch-Site only by HTTPS and to this machine. Elsewhere the content type decides: a page of another
 * origin needs a preflight for it, which the console refuses. Errors: Problem 403.
 */
export function checkSameOrigin({ header }: MountedRequest): void {
  const isOwn = (header("sec-fetch-site") ?? "same-origin") === "same-origin"
  if (isOwn && header("origin") !== undefined && header("content-type") === "application/json") return
  throw new Problem({
    status: 403,
    slug: "refused-origin",
    title: "The request is refused",
    detail: "only the console's own page may send this request",
    remedy: "programs use the HTTP API",
  })
}

/** A proxy on this machine may replace the host, but not the origin. */
const isFromThisMachine = (request: MountedRequest): boolean =>
  isLoopbackHost(request.address.replace(/^::ffff:(?=.*\.)/, "")) &&
  isNameOfThisMachine(request.header("host") ?? "") &&
  isNameOfThisMachine(hostOfOrigin(request)) &&
  ["forwarded", "x-forwarded-for"].every((name) => request.header(name) === undefined)

export class Users {
  readonly #sessions: Sessions
  readonly #methods: readonly LoginMethod[]

  constructor(
    env: Env,
    private readonly options: ConsoleOptions,
  ) {
    this.#sessions = new Sessions(env)
    this.#methods = options.password === undefined ? options.methods : [...options.methods, "password"]
  }

  /** Errors: Problem 401, and those of `Gate`. */
  async admit(request: MountedRequest): Promise<AdmittedUser> {
    const session = this.#sessions.find(request, request.header(pollHeader) === undefined)
    if (session === undefined && (this.options.password !== undefined || !isFromThisMachine(request)))
      throw unauthenticated("a login is needed")
    const user = await this.#admit(request, session?.authorization).catch((error: unknown) => {
      // The same credentials can become valid again. A request without an address is refused for its closed connection.
      if (isUnauthenticated(error) && request.address !== "") this.#sessions.end(request)
      throw error
    })
    if (session === undefined) return user
    return { ...user, name: user.name ?? "" }
  }

  #admit({ address, header }: MountedRequest, authorization: string | undefined): Promise<AdmittedUser> {
    return this.options.admit({ address, authorization, host: header("host") })
  }

  async describe(request: MountedRequest): Promise<Session> {
    const { version, bootstrap, isReadOnly, isAlone } = this.options
    try {
      const { name = null, release } = await this.admit(request)
      release()
      const access = { version, bootstrap: bootstrap[0]!, user: name, isReadOnly, hasHttpApi: isAlone !== true }
      return { methods: this.#methods, access }
    } catch (error) {
      if (!isUnauthenticated(error)) throw error
      return { methods: this.#methods, access: null }
    }
  }

  /** Returns the header Set-Cookie. Errors: Problem 401, 429. */
  async logIn(request: MountedRequest, login: LoginInput): Promise<string> {
    const refused = unauthenticated(`the ${login.method === "user" ? "user or the password" : login.method} is wrong`)
    if (!this.#methods.includes(login.method)) throw refused
    const sender = senderAt(request.address, request.header)
    if (login.method === "password" && !(await this.options.password!.matches(login.password, sender))) throw refused
    const authorization = authorizationOf(login)
    try {
      ;(await this.#admit(request, authorization)).release()
    } catch (error) {
      if (!isUnauthenticated(error)) throw error
      throw login.method === "password" ? unauthenticated("the brokers need the login of a user") : refused
    }
    return this.#sessions.begin(request, authorization)
  }

  /** Returns the header Set-Cookie. */
  logOut(request: MountedRequest): string {
    return this.#sessions.end(request)
  }
}

function authorizationOf(login: LoginInput): string | undefined {
  if (login.method === "password") return undefined
  if (login.method === "token") return `Bearer ${login.token.trim()}`
  if (login.user.includes(":")) return `Plain ${Buffer.from(`\0${login.user}\0${login.password}`).toString("base64")}`
  return `Basic ${Buffer.from(`${login.user}:${login.password}`).toString("base64")}`
}
