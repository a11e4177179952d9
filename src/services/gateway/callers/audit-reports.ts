/**
 * Sends the decisions that the HTTP API, the registry and the console make themselves to the audit log of a broker.
 *
 * It uses the server's own login, so that a caller cannot write lines. What no broker takes goes to the server's log.
 */
import { ClientError } from "../../../client/errors.js"
import { Lookup } from "../../../client/cluster/lookup.js"
import { parseBootstrap } from "../../../client/options/options.js"
import type { Env } from "../../../core/env/env.js"
import { Errors } from "../../../core/protocol/errors.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { recordAudit } from "../../../core/protocol/messages/record-audit.js"
import { Operation } from "../../../core/security/acl.js"
import {
  type AuditEvent,
  type CallerAudit,
  type ReportedLine,
  textCharactersMax,
} from "../../../core/security/audit.js"
import { anonymous, type Identity, userPrincipal } from "../../../core/security/identity.js"
import type { GatewayAccess } from "./access.js"
import type { RequestInputOf } from "../../../core/protocol/message.js"

const requestTimeoutMs = 2_000
/** Refusals that wait for a broker. Further ones go to the server's log. */
const pendingMax = 1_000
/** Refusals in the server's log, within `windowMs`. */
const loggedMax = 100
const windowMs = 5_000

function unanswered(error: unknown): undefined {
  if (!(error instanceof ClientError)) throw error
}

const describe = (lookup: Lookup) =>
  lookup.cluster
    .askAny(
      describeCluster,
      { includeClusterAuthorizedOperations: true, includeFencedBrokers: false, asksForLoad: true },
      requestTimeoutMs,
      "admin",
    )
    .catch(unanswered)

const detailsOf = (line: ReportedLine): { name: string; value: string }[] =>
  Object.entries(line).flatMap(([name, value]) =>
    value === undefined ? [] : { name, value: String(value).slice(0, textCharactersMax + 1) },
  )

export class AuditReports {
  readonly #own: Lookup | undefined
  #pending = 0
  #window = { endMs: Number.NEGATIVE_INFINITY, refusals: 0 }

  constructor(
    private readonly env: Env,
    own: GatewayAccess["own"],
  ) {
    this.#own = own && new Lookup(env, parseBootstrap(own.bootstrap), requestTimeoutMs, own.security)
  }

  /** `lookup` has the caller's login. Only the brokers know its principal, as for a token. */
  ofCaller(lookup: Lookup, address: string, user: string | undefined): CallerAudit {
    const assumed = user === undefined ? anonymous : userPrincipal(user)
    let known: string | undefined
    return async (event, lines) => {
      known ||= (await describe(lookup))?.principal
      await this.#report(event, { principal: known || assumed, address }, lines)
    }
  }

  loginRefused(address: string, reason: string): Promise<void> {
    const identity = { principal: anonymous, address: address.replace(/^::ffff:(?=.*\.)/, "") }
    return this.#report("login refused", identity, [{ api: "HTTP", reason }])
  }

  async #report(event: AuditEvent, identity: Identity, given: readonly ReportedLine[]): Promise<void> {
    const lines = given.map((line) => ({ details: detailsOf(line) }))
    const isChange = event === "changed"
    const isTaken = (isChange || this.#pending < pendingMax) && (await this.#send({ event, ...identity, lines }))
    if (isTaken) return
    for (const { details } of lines) {
      const fields = { ...identity, ...Object.fromEntries(details.map(({ name, value }) => [name, value])) }
      if (isChange) this.env.log.log("info", event, fields)
      else this.#logRefusal(event, fields)
    }
  }

  async #send(request: RequestInputOf<typeof recordAudit>): Promise<boolean> {
    if (this.#own === undefined) return false
    this.#pending++
    try {
      const broker = await describe(this.#own)
      if (!broker?.principal || (broker.clusterAuthorizedOperations & (1 << Operation.clusterAction)) === 0)
        return false
      const answer = await this.#own.cluster.askAny(recordAudit, request, requestTimeoutMs, "admin").catch(unanswered)
      return answer?.errorCode === Errors.NONE
    } finally {
      this.#pending--
    }
  }

  #logRefusal(event: AuditEvent, fields: Readonly<Record<string, unknown>>): void {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs >= this.#window.endMs) this.#window = { endMs: nowMs + windowMs, refusals: 0 }
    const before = this.#window.refusals++
    if (before < loggedMax) this.env.log.log("warn", event, fields)
    if (before === loggedMax) this.env.log.log("warn", "refusals omitted")
  }

  close(): void {
    this.#own?.close()
  }
}
