/**
 * Identifies the sender of each request, and keeps one `Caller` for each owner of credentials and address.
 *
 * Invariant: a connection to a broker has the login of its caller, so the brokers make all decisions about rights.
 */
import { isLoopbackHost } from "../../../core/config/http-listeners.js"
import type { Env, Timer } from "../../../core/env/env.js"
import type { Admission, Gate, Sender } from "../../../core/http/gate.js"
import { isNameOfThisMachine } from "../../../core/http/origin.js"
import { challenges, Problem, stopping, tooMany } from "../../../core/http/problem.js"
import type { SaslLogin } from "../../../core/security/connection-security.js"
import { SecuritySettingError } from "../../../core/security/settings.js"
import type { GatewayAccess } from "./access.js"
import type { Caller, CallerOptions } from "./caller.js"
import { type Login, Logins } from "./logins.js"
import { AuditReports } from "./audit-reports.js"

/** Above this number, a new caller replaces the one that is idle for the longest time. */
export const callersMax = 1000
/** The connections of an idle caller are closed after one to two such periods. */
export const callerIdleMs = 60_000

interface Entry {
  readonly caller: Caller
  /** Of several tokens, the one that expires last. */
  login: Login | undefined
}

export interface HeldCaller {
  readonly caller: Caller
  readonly user: string | undefined
  release(): void
}

export class Callers implements Gate {
  readonly logins: Logins
  readonly audit: AuditReports
  readonly #entries = new Map<string, Entry>()
  #sweep: Timer | undefined
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly access: GatewayAccess,
    private readonly open: (options: CallerOptions) => Caller,
  ) {
    this.audit = new AuditReports(env, access.own)
    this.logins = new Logins(env, access, this.audit)
    this.#sweepLater()
  }

  get all(): Caller[] {
    return [...this.#entries.values()].map(({ caller }) => caller)
  }

  async admit(sender: Sender): Promise<Admission> {
    const { caller, release } = await this.hold(sender, this.access.isInsecure || sender.isForwarded === true)
    const { routes, services } = caller
    return { routes, mount: services.registry, occupancy: services.occupancy, release }
  }

  /** `isInsecure`: a sender without credentials may be on another machine. Errors: as `Gate.admit`. */
  async hold({ address: given, authorization, host = "localhost" }: Sender, isInsecure: boolean): Promise<HeldCaller> {
    const { methods, anonymous } = this.access
    const address = given.replace(/^::ffff:(?=.*\.)/, "")
    // The client has disconnected. Without its address, an ACL that denies the address would not apply.
    if (address === "") throw this.#unauthenticated("the address of the client is not known")
    let login: Login | undefined
    if (authorization !== undefined && methods.length > 0) {
      login = await this.logins.verify(authorization, address)
      if (login === undefined) throw this.#unauthenticated("the credentials are not accepted")
    } else if (anonymous === undefined || !(isInsecure || (isLoopbackHost(address) && isNameOfThisMachine(host))))
      throw this.#unauthenticated(
        (methods.length > 0 ? "the request has no credentials" : "the brokers accept no passwords or tokens") +
          (anonymous === undefined ? "" : "; anonymous requests from other machines or host names need --insecure"),
      )
    if (this.#isClosed) throw stopping()
    const key = `${address} ${login?.sasl.mechanism} ${login?.credentials.owner}`
    const known = this.#entries.get(key)
    const entry = known ?? this.#add(key, address, login)
    if (login !== undefined && login.credentials.expiresMs > (known?.login?.credentials.expiresMs ?? 0))
      this.#renew(login)
    if (login !== undefined && login.credentials.expiresMs >= entry.login!.credentials.expiresMs) entry.login = login
    return { caller: entry.caller, user: login?.credentials.user, release: entry.caller.hold() }
  }

  /** Gives a newer token to all addresses of its owner, because they share the connections of group consumers. */
  #renew(login: Login): void {
    const { owner, expiresMs } = login.credentials
    for (const entry of this.#entries.values())
      if (entry.login?.credentials.owner === owner && entry.login.credentials.expiresMs < expiresMs) entry.login = login
  }

  #add(key: string, address: string, login: Login | undefined): Entry {
    if (this.#entries.size >= callersMax) {
      const [oldest] = this.#idle().sort(([, a], [, b]) => a.caller.usedMs - b.caller.usedMs)
      if (oldest === undefined) throw tooMany("callers", callersMax, "try again later")
      this.#remove(...oldest)
    }
    const { bootstrap, securityFor } = login?.path ?? this.access.anonymous!
    const newest: SaslLogin | undefined = login && {
      mechanism: login.sasl.mechanism,
      begin: (broker) => {
        const { credentials, sasl } = entry.login!
        // Brokers accept an expired token for some more seconds, but end its session at once. This error is final.
        if (credentials.expiresMs <= this.env.clock.wallMs()) throw new SecuritySettingError("the token has expired")
        return sasl.begin(broker)
      },
    }
    const caller = this.open({
      bootstrap,
      security: securityFor(address, newest),
      credentials: login?.credentials,
      auditOf: (lookup) => this.audit.ofCaller(lookup, address, login?.credentials.user),
    })
    const entry: Entry = { caller, login }
    this.#entries.set(key, entry)
    return entry
  }

  #idle(): [string, Entry][] {
    return [...this.#entries].filter(([, { caller }]) => caller.isIdle)
  }

  #remove(key: string, { caller }: Entry): void {
    this.#entries.delete(key)
    caller
      .close()
      .catch((error: unknown) =>
        this.env.log.log("debug", "the clients of an HTTP caller did not close cleanly", { reason: String(error) }),
      )
  }

  #sweepLater(): void {
    const sinceMs = this.env.clock.monotonicMs()
    this.#sweep = this.env.timers.after(callerIdleMs, () => {
      this.logins.dropUnused(sinceMs)
      for (const [key, entry] of this.#idle()) if (entry.caller.usedMs < sinceMs) this.#remove(key, entry)
      this.#sweepLater()
    })
  }

  #unauthenticated(detail: string): Problem {
    const schemes = [
      ...new Set(this.access.methods.map(({ mechanism }) => (mechanism === "OAUTHBEARER" ? "Bearer" : "Basic"))),
    ]
    const ways = { Basic: "a user and its password (curl --user NAME)", Bearer: "Authorization: Bearer TOKEN" }
    return new Problem({
      status: 401,
      slug: "not-authenticated",
      title: "The caller is not authenticated",
      field: "header Authorization",
      detail,
      remedy:
        schemes.length > 0
          ? `send ${schemes.map((scheme) => ways[scheme]).join(" or ")}`
          : "add a listener with SASL to the brokers",
      kafka: "SASL_AUTHENTICATION_FAILED",
      challenges: schemes.map((scheme) => challenges[scheme]),
    })
  }

  /** Admits no further request. The gateway closes the callers. */
  stop(): void {
    this.#isClosed = true
    this.#sweep?.cancel()
    this.logins.close()
  }
}
