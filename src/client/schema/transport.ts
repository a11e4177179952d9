/** Sends the requests of the registry client by HTTP, with credentials, time limits, retries and several addresses. */
import type { Env, NetworkError, WebMethod } from "../../core/env/env.js"
import { backoffMs, pause } from "../../core/env/waiting.js"
import { hasFunctions, presentValues } from "../../core/security/renewal.js"
import { optionError } from "../errors.js"
import { checkTls, hasTlsFunctions, presentTls, type TlsOptions } from "../options/security-options.js"
import { isRegistryCode, isRetriableStatus, SchemaRegistryError } from "../schema-errors.js"
import type { Duration } from "../options/duration.js"
import type { Renewable } from "../options/renewable.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"
import { durationOption, numberOption } from "../options/options.js"

export interface RegistryResponse {
  readonly status: number
  readonly body: string
}

/** `path` begins with a slash and includes the query. `body` is JSON. Rejects only if there is no response. */
export type RegistryTransport = (method: WebMethod, path: string, body?: string) => Promise<RegistryResponse>

const mediaType = "application/vnd.schemaregistry.v1+json"

/** The headers of every request. */
export const registryHeaders: Readonly<Record<string, string>> = {
  accept: `${mediaType}, application/json`,
  "content-type": mediaType,
  "confluent-accept-unknown-properties": "true",
}

export interface RegistryOptions {
  /** Addresses of one registry, as an array or separated by commas. They may contain `user:password@`. */
  readonly url: string | readonly string[]
  readonly username?: string | undefined
  readonly password?: string | undefined
  /** A bearer token. A function is called for each request. */
  readonly token?: string | (() => string | Promise<string>) | undefined
  /** For `https` addresses. Default: the public authorities are trusted. */
  readonly tls?: TlsOptions | undefined
  /** Time limit of one attempt. Default: "15s". */
  readonly timeout?: Duration | undefined
  /** How often all addresses are tried again. Default: 3. */
  readonly retries?: number | undefined
}

const registryOptionNames: OptionNames<RegistryOptions> = {
  url: true,
  username: true,
  password: true,
  token: true,
  tls: true,
  timeout: true,
  retries: true,
}

const defaults = { timeoutMs: 15_000, retries: 3 }
const retriesMax = 1000
const retryMs = { first: 100, max: 5000 }
const responseBytesMax = 256 << 20
const userNames = ["username", "password"] as const

interface Address {
  /** Without credentials, and without a slash at the end. */
  readonly base: string
  readonly authorization: string | undefined
}

const basic = (username: string, password: string): string =>
  `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`

/** Errors: ConfigError, which does not repeat the address, because it may contain a password. */
export function registryAddresses(urls: RegistryOptions["url"]): Address[] {
  const texts = [urls].flat().flatMap((text) => String(text).split(/,\s*(?=https?:)/i))
  const wrong = optionError("registry", "give an http or https address, such as http://127.0.0.1:8082")
  if (texts.length === 0) throw wrong
  return texts.map((text) => {
    try {
      const { protocol, origin, pathname, username, password } = new URL(text)
      if (!/^https?:$/.test(protocol)) throw wrong
      const authorization = username ? basic(decodeURIComponent(username), decodeURIComponent(password)) : undefined
      return { base: origin + pathname.replace(/\/$/, ""), authorization }
    } catch {
      throw wrong
    }
  })
}

function checkLogin({ username, password, token, tls }: Renewable<RegistryOptions>): void {
  if ((username === undefined) !== (password === undefined))
    throw optionError("registry", "give both username and password")
  if (username !== undefined && token !== undefined) throw optionError("registry", "give a password or a token")
  if (tls !== undefined) checkTls(tls)
}

export async function authorizationOf({ username, password, token }: RegistryOptions): Promise<string | undefined> {
  if (token === undefined) return username === undefined ? undefined : basic(username, password!)
  try {
    const text = (typeof token === "function" ? await token() : token).trim()
    // The error of an invalid header would contain the token.
    if (!/^[!-~]+$/.test(text)) throw new Error("it is empty or has characters that a token cannot have")
    return `Bearer ${text}`
  } catch (error) {
    const message = `there is no token for the schema registry: ${(error as Error).message}`
    throw new SchemaRegistryError(message, undefined, undefined, error)
  }
}

/** Calls the functions for the user and the certificates. Errors: SchemaRegistryError, which is retriable. */
async function presentOptions(options: Renewable<RegistryOptions>): Promise<RegistryOptions> {
  try {
    const tls = options.tls && (await presentTls(options.tls))
    return await presentValues<RegistryOptions, (typeof userNames)[number]>("registry", { ...options, tls }, userNames)
  } catch (error) {
    const message = `there are no credentials for the schema registry: ${error instanceof Error ? error.message : error}`
    throw new SchemaRegistryError(message, undefined, undefined, error)
  }
}

/** A page of a proxy, for example. The text of a success is not parsed, because it can be very long. */
function isFromElsewhere({ status, body }: RegistryResponse): boolean {
  if (status >= 200 && status < 300) return /^\s*</.test(body)
  try {
    return !isRegistryCode(status, JSON.parse(body).error_code)
  } catch {
    return true
  }
}

/** Errors: ConfigError. The transport rejects with SchemaRegistryError. */
export function webTransport(
  { web, timers, random }: Pick<Env, "web" | "timers" | "random">,
  options: Renewable<RegistryOptions>,
): RegistryTransport {
  refuseUnknownOptions("a schema registry", options, registryOptionNames)
  const timeoutMs = durationOption("timeout", options.timeout, defaults.timeoutMs, 1)
  const retries = numberOption("retries", options.retries, defaults.retries, 0, retriesMax)
  checkLogin(options)
  if (web === undefined) throw optionError("registry", "the simulated network has no HTTP")
  const { tls } = options
  const isRenewed = hasFunctions(options, userNames) || (tls !== undefined && hasTlsFunctions(tls))
  const addresses = registryAddresses(options.url)
  /** The address that has answered last. */
  let preferred = 0
  return async (method, path, body) => {
    const present = isRenewed ? await presentOptions(options) : (options as RegistryOptions)
    const common = await authorizationOf(present)
    const first = preferred
    let refusal: RegistryResponse | undefined
    const failures = new Map<string, NetworkError>()
    for (let round = 0; round <= retries; round++) {
      if (round > 0) await pause(timers, backoffMs(round, retryMs.first, retryMs.max, random))
      let page: RegistryResponse | undefined
      for (let step = 0; step < addresses.length; step++) {
        const index = (first + step) % addresses.length
        const { base, authorization: own } = addresses[index]!
        const authorization = common ?? own
        const headers = { ...registryHeaders, ...(authorization !== undefined && { authorization }) }
        try {
          const request = { method, headers, body, tls: present.tls, timeoutMs, bytesMax: responseBytesMax }
          const { status, body: bytes } = await web.request(base + path, request)
          refusal = { status, body: bytes.toString() }
          if (isRetriableStatus(status)) continue
          if (isFromElsewhere(refusal)) {
            page ??= refusal
            continue
          }
          preferred = index
          return refusal
        } catch (error) {
          failures.set(base, error as NetworkError)
        }
      }
      if (page !== undefined) return page
    }
    if (refusal !== undefined) return refusal
    const reasons = [...failures].map(([base, { message }]) => `${base}: ${message}`).join("; ")
    const [cause] = failures.values()
    throw new SchemaRegistryError(`the schema registry cannot be reached. ${reasons}`, undefined, undefined, cause)
  }
}
