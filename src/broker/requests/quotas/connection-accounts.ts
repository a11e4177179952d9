/** Keeps the quota accounts of a connection's client, so that its requests do not look them up. */
import type { QuotaEntity, QuotaName } from "../../../core/protocol/quotas.js"
import { type Identity, splitPrincipal } from "../../../core/security/identity.js"
import type { RequestConnection } from "../services.js"
import type { Account, ClientQuotas } from "./client-quotas.js"

export class ConnectionAccounts {
  readonly client: QuotaEntity
  /** Null: the client has no such quota. */
  readonly #accounts = new Map<QuotaName, Account | null>()
  #version = -1

  private constructor(
    private readonly quotas: ClientQuotas,
    private readonly identity: Identity,
    clientId: string,
  ) {
    this.client = { user: splitPrincipal(identity.principal).name, clientId, ip: identity.address }
  }

  /** A connection can change its identity with a login, and its client id with each request. */
  static of(quotas: ClientQuotas, { state, identity }: RequestConnection, clientId: string): ConnectionAccounts {
    const known = state.accounts as ConnectionAccounts | undefined
    if (known?.identity === identity && known.client.clientId === clientId) return known
    const accounts = new ConnectionAccounts(quotas, identity, clientId)
    state.accounts = accounts
    return accounts
  }

  /** See `ClientQuotas.account`. */
  get(name: QuotaName): Account | undefined {
    const { version } = this.quotas
    if (version !== this.#version) this.#accounts.clear()
    this.#version = version
    let account = this.#accounts.get(name)
    if (account === undefined) this.#accounts.set(name, (account = this.quotas.account(name, this.client) ?? null))
    return account ?? undefined
  }
}
