/**
 * Verifies credentials by logging in to a broker, and remembers the results for a short time.
 *
 * Unknown credentials wait in a queue of their address. So wrong ones neither replace nor delay those that are
 * accepted, and they do not delay other addresses.
 */
import { ConnectionError } from "../../../client/errors.js"
import type { Env } from "../../../core/env/env.js"
import { tooMany } from "../../../core/http/problem.js"
import { BufferPool } from "../../../core/base/buffer-pool.js"
import { SharedReceiveBuffer } from "../../../core/net/frame-reader.js"
import type { ConnectionOptions } from "../../../core/net/open-connection.js"
import type { SaslLogin } from "../../../core/security/connection-security.js"
import { saslLogin } from "../../../core/security/sasl/logins.js"
import type { BrokerPath, GatewayAccess } from "./access.js"
import { type Credentials, digestOf, parseCredentials } from "./credentials.js"
import { LoginCheck } from "./login-check.js"
import type { AuditReports } from "./audit-reports.js"

export interface Login {
  readonly credentials: Credentials
  readonly path: BrokerPath
  readonly sasl: SaslLogin
}

interface Accepted extends Login {
  readonly check: LoginCheck
  checkedMs: number
  checking: Promise<boolean> | undefined
}

/** How long a result is used. After half of this time, a request starts the next check and does not wait for it. */
export const resultMsMax = 800
/** Time between logins with the same credentials. Only a new login shows that a password has changed. */
const repeatedLoginMs = 10_000
/** Accepted credentials. The one that was checked longest ago is dropped. */
const acceptedMax = 2000
/** Unknown credentials that wait or are being verified: of one address, and of all. */
export const unknownPerAddressMax = 100
const unknownMax = 2000
/** Logins of one address at the same time. */
const parallelLoginsMax = 4
const warningIntervalMs = 5000

export class Logins {
  readonly #accepted = new Map<string, Accepted>()
  /** Also has the refusals of the last moments. */
  readonly #unknown = new Map<string, Promise<Login | undefined>>()
  readonly #queues = new Map<string, { running: number; readonly waiting: (() => void)[] }>()
  readonly #connecting: ConnectionOptions
  #warnedMs = Number.NEGATIVE_INFINITY
  #reachable: { readonly sinceMs: number; readonly result: Promise<unknown> } | undefined
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly access: GatewayAccess,
    private readonly audit: AuditReports,
  ) {
    this.#connecting = { env, clientId: "ottla-gateway", shared: new SharedReceiveBuffer(), pool: new BufferPool(0) }
  }

  /** Undefined: the credentials are refused. Errors: Problem 429, ConnectionError. */
  async verify(authorization: string, address: string): Promise<Login | undefined> {
    const key = `${address} ${digestOf(authorization)}`
    const known = this.#accepted.get(key)
    const credentials = known?.credentials ?? parseCredentials(authorization)
    if (credentials === undefined) return this.#refuse(address, "the header Authorization is malformed")
    if (credentials.expiresMs <= this.env.clock.wallMs()) return this.#refuse(address, "the token has expired")
    if (known === undefined) return this.#unknown.get(key) ?? this.#enqueue(key, credentials, address)
    const ageMs = this.env.clock.monotonicMs() - known.checkedMs
    if (ageMs > resultMsMax / 2 && known.checking === undefined) {
      known.checking = this.#checkAgain(key, known)
      known.checking.catch(() => {})
    }
    return ageMs <= resultMsMax || (await known.checking) ? known : undefined
  }

  /** For credentials that no broker gets. */
  async #refuse(address: string, reason: string): Promise<undefined> {
    await this.audit.loginRefused(address, reason)
  }

  async #checkAgain(key: string, known: Accepted): Promise<boolean> {
    try {
      const isAccepted = await this.#run(known.check)
      if (isAccepted) known.checkedMs = this.env.clock.monotonicMs()
      if (this.#accepted.get(key) === known) {
        this.#accepted.delete(key)
        if (isAccepted) this.#accepted.set(key, known)
      }
      return isAccepted
    } finally {
      known.checking = undefined
    }
  }

  #enqueue(key: string, credentials: Credentials, address: string): Promise<Login | undefined> {
    if (!this.access.methods.some(({ mechanism }) => credentials.loginsFor(mechanism).length > 0))
      return this.#refuse(address, "no listener accepts this kind of credentials")
    const queue = this.#queues.get(address) ?? { running: 0, waiting: [] }
    const count = queue.running + queue.waiting.length
    // Half of the places are for addresses that have no other login in progress.
    if (count >= unknownPerAddressMax || this.#unknown.size >= (count === 0 ? unknownMax : unknownMax / 2))
      throw tooMany("logins", count || unknownMax, "try again later")
    this.#queues.set(address, queue)
    const turn = new Promise<void>((start) => queue.waiting.push(start))
    const startNext = () => {
      for (; queue.running < parallelLoginsMax && queue.waiting.length > 0; queue.running++) queue.waiting.shift()!()
      if (queue.running === 0) this.#queues.delete(address)
    }
    startNext()
    const result = turn
      .then(() => this.#logIn(key, credentials, address))
      .finally(() => {
        queue.running--
        startNext()
      })
    const forget = () => this.#unknown.delete(key)
    this.#unknown.set(key, result)
    result.then((login) => void (login === undefined ? this.env.timers.after(resultMsMax, forget) : forget()), forget)
    return result
  }

  async #logIn(key: string, credentials: Credentials, address: string): Promise<Login | undefined> {
    for (const { mechanism, path } of this.access.methods)
      for (const options of credentials.loginsFor(mechanism)) {
        const sasl = saslLogin(this.env, options)
        const check = new LoginCheck(this.#connecting, path, address, sasl, repeatedLoginMs)
        if (!(await this.#run(check))) continue
        const login = { credentials, path, sasl, check, checkedMs: this.env.clock.monotonicMs(), checking: undefined }
        this.#accepted.set(key, login)
        this.dropUnused(Number.NEGATIVE_INFINITY)
        return login
      }
    return undefined
  }

  /** The reason of an error has addresses of brokers, so only the log gets it. */
  async #run(check: LoginCheck): Promise<boolean> {
    try {
      return await check.isAccepted()
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error
      const nowMs = this.env.clock.monotonicMs()
      if (nowMs - this.#warnedMs >= warningIntervalMs) {
        this.#warnedMs = nowMs
        this.env.log.log("warn", "the HTTP API cannot log in to a broker", { reason: error.message })
      }
      throw new ConnectionError("no broker can verify credentials now; the server's log has the reason")
    }
  }

  /** Resolves if a caller could log in now. Errors: ConnectionError. */
  async reach(): Promise<void> {
    const path = this.access.methods[0]?.path ?? this.access.anonymous
    if (path === undefined) return
    const sinceMs = this.env.clock.monotonicMs()
    if (this.#reachable === undefined || sinceMs - this.#reachable.sinceMs > resultMsMax) {
      const check = new LoginCheck(this.#connecting, path, "127.0.0.1", undefined, 0)
      this.#reachable = { sinceMs, result: this.#run(check).finally(() => check.close()) }
    }
    await this.#reachable.result
  }

  /** Drops the credentials that were not used since this monotonic time, and those above the limit. */
  dropUnused(sinceMs: number): void {
    for (const [key, { checkedMs, check }] of this.#accepted) {
      if (checkedMs >= sinceMs && this.#accepted.size <= acceptedMax && !this.#isClosed) return
      this.#accepted.delete(key)
      check.close()
    }
  }

  close(): void {
    this.#isClosed = true
    this.dropUnused(Number.POSITIVE_INFINITY)
  }
}
