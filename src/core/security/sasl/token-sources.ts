/** Gets OAuth tokens for logins: from an identity provider (client credentials, RFC 6749 section 4.4), or a file. */
import { decodeText } from "../../base/text-encoding.js"
import { type Env, NetworkError, type WebTls } from "../../env/env.js"
import { SecuritySettingError } from "../settings.js"

const tokenBytesMax = 1 << 20
const requestTimeoutMs = 10_000
/** Part of its lifetime after which a token is replaced. A connection logs in again later, and so gets the new one. */
const refreshShare = 0.75
/** Used if neither the response nor the token has a lifetime. */
const assumedLifetimeMs = 60_000
/** After a failure, the provider is not asked again for this time. */
const retryPauseMs = 1000
/** With these, a provider refuses the credentials or the scope. */
const refusalStatuses: readonly number[] = [400, 401, 403]

export interface ClientCredentials {
  /** The URL at which the identity provider issues tokens. */
  readonly tokenEndpoint: string
  readonly clientId: string
  readonly clientSecret: string
  readonly scope?: string | undefined
  /** Further fields of the request, such as `audience`. */
  readonly parameters?: Readonly<Record<string, string>> | undefined
  /** Of a request to the provider. Default: 10,000. */
  readonly timeoutMs?: number | undefined
  /** Returns the certificates for a request to the provider. Default: the public authorities are trusted. */
  readonly tls?: (() => Promise<WebTls>) | undefined
}

/** The message of a failed request to an identity provider, with advice if its authority is not known. */
export const providerProblem = (error: Error): string =>
  error instanceof NetworkError && /UNABLE_TO_(GET_ISSUER|VERIFY)|SELF_SIGNED/.test(error.code)
    ? `${error.message}; name its authority with ssl.truststore.location in sasl.jaas.config, or with NODE_EXTRA_CA_CERTS`
    : error.message

export async function readTokenFile({ disk }: Pick<Env, "disk">, path: string): Promise<string> {
  const bytes = await disk.readFile(path, tokenBytesMax)
  try {
    return decodeText(bytes).trim()
  } catch (error) {
    throw new Error(`${path} cannot be read: ${(error as Error).message}`)
  }
}

/** Keeps one token for all connections. While the provider fails, the old token is used until it expires. */
export class TokenEndpoint {
  readonly #env: Pick<Env, "clock" | "web">
  readonly #credentials: ClientCredentials
  /** The URL without parts that may be secret. */
  readonly #name: string
  #current: Promise<string> | undefined
  #askedMs = 0
  #refreshMs = 0
  #last: { readonly value: string; readonly expiresMs: number } | undefined

  /** Errors: SecuritySettingError. */
  constructor(env: Pick<Env, "clock" | "web">, credentials: ClientCredentials) {
    const url = URL.canParse(credentials.tokenEndpoint) ? new URL(credentials.tokenEndpoint) : undefined
    if (url === undefined || !/^https?:$/.test(url.protocol) || url.username !== "" || url.password !== "")
      throw new SecuritySettingError("the token endpoint must be an https or http URL without a user and a password")
    this.#env = env
    this.#credentials = credentials
    this.#name = `the token endpoint ${url.origin}${url.pathname}`
  }

  /** Rejects with NetworkError if the provider is not available, and with SecuritySettingError if it refuses. */
  token(): Promise<string> {
    if (this.#current === undefined || this.#env.clock.monotonicMs() >= this.#refreshMs) this.#current = this.#refresh()
    return this.#current
  }

  /** A broker has refused the token. The provider may have changed its keys. */
  refused(): void {
    if (Number.isFinite(this.#refreshMs)) this.#refreshMs = this.#askedMs + retryPauseMs
  }

  async #refresh(): Promise<string> {
    const { clock } = this.#env
    this.#askedMs = clock.monotonicMs()
    this.#refreshMs = Number.POSITIVE_INFINITY
    try {
      const { value, lifetimeMs } = await this.#request()
      this.#refreshMs = this.#askedMs + lifetimeMs * refreshShare
      this.#last = { value, expiresMs: this.#askedMs + lifetimeMs }
    } catch (error) {
      this.#refreshMs = clock.monotonicMs() + retryPauseMs
      if (this.#last === undefined || this.#last.expiresMs <= this.#refreshMs) throw error
    }
    return this.#last.value
  }

  async #request(): Promise<{ value: string; lifetimeMs: number }> {
    const { tokenEndpoint, clientId, clientSecret, scope, parameters, timeoutMs = requestTimeoutMs } = this.#credentials
    const { web, clock } = this.#env
    if (web === undefined) throw new Error(`a simulated client cannot reach ${this.#name}`)
    const headers = {
      accept: "application/json",
      authorization: `Basic ${Buffer.from(`${clientId}:${clientSecret}`).toString("base64")}`,
      "content-type": "application/x-www-form-urlencoded",
    }
    const form = new URLSearchParams({ grant_type: "client_credentials", ...(scope && { scope }), ...parameters })
    const tls = await this.#credentials.tls?.()
    const { status, body } = await web
      .request(tokenEndpoint, { headers, body: form.toString(), tls, timeoutMs, bytesMax: tokenBytesMax })
      .catch((error: NetworkError) => {
        throw new NetworkError(error.code, `${this.#name} is not reachable: ${providerProblem(error)}`)
      })
    if (status >= 500 || status === 408 || status === 429)
      throw new NetworkError("EAGAIN", `${this.#name} responded with status ${status}`)
    const { access_token: value, expires_in: seconds, error } = fieldsOf(body)
    if (status >= 300 || typeof value !== "string") {
      // Only the code is shown, because a description may repeat the secret.
      const code = typeof error === "string" && /^\w{1,40}$/.test(error) ? ` (${error})` : ""
      const message = `${this.#name} responded with status ${status}${code} and no token`
      throw refusalStatuses.includes(status) ? new SecuritySettingError(message) : new Error(message)
    }
    const { exp } = fieldsOf(Buffer.from(value.split(".")[1] ?? "", "base64url"))
    const lifetimesMs = [Number(seconds) * 1000, Number(exp) * 1000 - clock.wallMs()].filter((ms) => ms > 0)
    return { value, lifetimeMs: lifetimesMs.length === 0 ? assumedLifetimeMs : Math.min(...lifetimesMs) }
  }
}

function fieldsOf(json: Buffer): Record<string, unknown> {
  try {
    return Object(JSON.parse(json.toString()))
  } catch {
    return {}
  }
}
