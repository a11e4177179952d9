/**
 * Loads the public keys of an identity provider (JWKS, RFC 7517) from a file or a URL, and keeps them up to date.
 *
 * If they cannot be loaded, the earlier keys remain in use. A login waits for the provider only if its key is unknown.
 */
import { fileURLToPath } from "node:url"
import { createLocalJWKSet, errors, type JWTVerifyGetKey } from "jose"
import { decodeText } from "../../base/text-encoding.js"
import type { Env, Timer, WebTls } from "../../env/env.js"
import { SecuritySettingError } from "../settings.js"
import { providerProblem } from "./token-sources.js"

export const keysSetting = "sasl.oauthbearer.jwks.endpoint.url"
export const keysBytesMax = 1 << 20
export const keysTimeoutMs = 5000
/** Shortest time between two attempts, so that tokens with invented key ids cause no load. */
export const keysRetryMs = 1000
const redirectsMax = 20

export class SigningKeys {
  #keys: JWTVerifyGetKey = createLocalJWKSet({ keys: [] })
  #loading: Promise<void> | undefined
  #triedMs = Number.NEGATIVE_INFINITY
  #problem: string | undefined
  #timer: Timer | undefined
  #isClosed = false

  private constructor(
    private readonly env: Env,
    private readonly url: string,
    private readonly refreshMs: number,
    private readonly tls: (() => Promise<WebTls>) | undefined,
  ) {}

  /**
   * A provider that cannot be reached does not prevent the start of a node.
   *
   * Errors: SecuritySettingError for an invalid URL or file.
   */
  static async open(env: Env, url: string, refreshMs: number, tls?: () => Promise<WebTls>): Promise<SigningKeys> {
    if (!/^(https?|file):/.test(url) || !URL.canParse(url))
      throw new SecuritySettingError(`${keysSetting}: write a URL that begins with https:// or file://`)
    const isFile = url.startsWith("file:")
    const keys = new SigningKeys(env, url, isFile ? keysRetryMs : Math.max(refreshMs, keysRetryMs), tls)
    const loaded = keys.#load()
    if (isFile) await loaded
    if (keys.#problem === undefined) return keys
    keys.close()
    throw new SecuritySettingError(`${keysSetting}=${url}: ${keys.#problem}`)
  }

  readonly find: JWTVerifyGetKey = async (header, token) => {
    try {
      return await this.#keys(header, token)
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error
      await (this.env.clock.monotonicMs() - this.#triedMs >= keysRetryMs ? this.#load() : this.#loading)
      return this.#keys(header, token)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #load(): Promise<void> {
    const { clock, timers, log } = this.env
    this.#loading ??= this.#read()
      .then((bytes) => {
        this.#keys = createLocalJWKSet(JSON.parse(decodeText(bytes)))
        this.#problem = undefined
      })
      .catch((error: Error) => {
        // The message of a SyntaxError quotes the text, and a wrong file may contain a secret.
        const reason = error instanceof SyntaxError ? "the content is not JSON" : providerProblem(error)
        if (reason !== this.#problem) log.log("warn", `the keys of ${keysSetting} cannot be loaded`, { reason })
        this.#problem = reason
      })
      .finally(() => {
        this.#loading = undefined
        this.#triedMs = clock.monotonicMs()
        this.#timer?.cancel()
        const pauseMs = this.#problem === undefined ? this.refreshMs : Math.min(this.refreshMs, 10 * keysRetryMs)
        if (!this.#isClosed) this.#timer = timers.after(pauseMs, () => void this.#load())
      })
    return this.#loading
  }

  async #read(): Promise<Buffer> {
    const { clock, disk, web } = this.env
    if (this.url.startsWith("file:")) return disk.readFile(fileURLToPath(this.url), keysBytesMax)
    if (web === undefined) throw new Error("HTTP requests are not available")
    const tls = await this.tls?.()
    const deadlineMs = clock.monotonicMs() + keysTimeoutMs
    let url = new URL(this.url)
    for (let redirects = 0; ; redirects++) {
      const timeoutMs = Math.max(1, Math.round(deadlineMs - clock.monotonicMs()))
      const { status, body, location } = await web.request(url.href, { tls, timeoutMs, bytesMax: keysBytesMax })
      if (status === 200) return body
      const next = status >= 300 && status < 400 && location ? new URL(location, url) : undefined
      // As in Java, a redirect cannot change the protocol.
      if (next?.protocol !== url.protocol || redirects === redirectsMax)
        throw new Error(`the provider has responded with status ${status}`)
      url = next
    }
  }
}
