/**
 * Sends requests to one bucket of S3, and repeats them while this can help.
 *
 * Each try is signed again, and each repetition uses a new connection. All requests share one budget of repetitions, so
 * that a store in trouble does not get several times the requests.
 */
import type { IncomingMessage } from "node:http"
import { setTimeout as pause } from "node:timers/promises"
import type { Logger } from "../../env.js"
import type { ObjectStoreError, S3Settings } from "../../objects.js"
import { type Account, type AccountSources, AwsAccount } from "./aws-account.js"
import { type ExchangeLimits, HttpExchange } from "./http-exchange.js"
import { HttpRoutes } from "./http-routes.js"
import type { Call } from "./running-calls.js"
import { adviceFor, answeredFailure, connectionFailure, S3Failure } from "./s3-failures.js"
import { redirectsMax, redirectTarget } from "./s3-redirects.js"
import { queryText, signed, type Texts, uriEncoded } from "./signature.js"
import { isDocument } from "./xml.js"

export interface RequestLimits extends ExchangeLimits {
  readonly triesMax: number
  /** No try begins later than this after the first one. */
  readonly retryMsMax: number
  /** Longest pause before the second try. It doubles with each try. */
  readonly backoffMs: number
  /** A GET or DELETE without an answer is sent a second time after this time. The first answer counts. */
  readonly hedgeMs: number
}

export interface S3Request<T> {
  readonly method: "GET" | "PUT" | "POST" | "DELETE"
  /** Undefined: the request is for the bucket. */
  readonly key?: string
  readonly query?: Texts
  readonly headers?: Texts
  readonly body?: readonly Buffer[]
  /** Called before each repetition: an earlier try may have taken effect. */
  readonly onRepeat?: () => void
  /** Reads an answer with a status of 2xx. It can throw an `S3Failure`. */
  readonly read: (response: IncomingMessage) => Promise<T>
}

const retryBudgetMax = 100
/** Part of a repetition that each success adds to the budget. */
const budgetPerSuccess = 0.2
const textBytesMax = 8 * 1024 * 1024

export async function readText(response: IncomingMessage): Promise<string> {
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of response as AsyncIterable<Buffer>) {
    bytes += piece.length
    if (bytes > textBytesMax) throw new S3Failure("settings", `the answer has more than ${textBytesMax} bytes`)
    pieces.push(piece)
  }
  return Buffer.concat(pieces).toString()
}

/** Returns the `read` of a request whose answer is XML with this root. */
export const readDocument =
  (root: string) =>
  async (response: IncomingMessage): Promise<string> => {
    const text = await readText(response)
    if (isDocument(text, root)) return text
    if (isDocument(text, "Error")) throw answeredFailure(200, response.headers, text)
    throw new S3Failure("unavailable", `the answer is not a complete ${root}`)
  }

/** The address of the bucket, without a slash at its end. */
export function bucketAddress({ bucket, endpoint, isPathStyle }: S3Settings, region: string): string {
  const url = new URL(endpoint ?? `https://s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`)
  const path = url.pathname.replace(/\/$/, "")
  // Amazon's certificates are not valid for the host name of a bucket with a dot.
  return (isPathStyle ?? (endpoint !== undefined || !/^[a-z\d-]+$/.test(bucket)))
    ? `${url.origin}${path}/${bucket}`
    : `${url.protocol}//${bucket}.${url.host}${path}`
}

export class S3Requests {
  readonly #account: AwsAccount
  readonly #routes: HttpRoutes
  #budget = retryBudgetMax
  /** The server's clock minus ours. */
  #clockOffsetMs = 0

  constructor(
    private readonly settings: S3Settings,
    private readonly log: Logger,
    private readonly limits: RequestLimits,
    sources: AccountSources,
  ) {
    this.#account = new AwsAccount(settings, sources)
    this.#routes = new HttpRoutes(settings.proxy, sources.variables, limits.silenceMsMax)
  }

  /** Errors: `S3Failure`; the reason of the signal. */
  async send<T>(call: Call, request: S3Request<T>): Promise<T> {
    const startMs = performance.now()
    const corrected = new Set<string>()
    for (let tries = 1; ; tries++) {
      const account = await this.#account.get().catch((error: ObjectStoreError) => {
        throw new S3Failure(error.problem, `${call.what}: ${error.message}`)
      })
      call.signal.throwIfAborted()
      const exchanges: HttpExchange[] = []
      let failure: S3Failure
      try {
        const result = await this.#follow(call, request, account, exchanges, tries > 1)
        this.#budget = Math.min(retryBudgetMax, this.#budget + budgetPerSuccess)
        return result
      } catch (error) {
        call.signal.throwIfAborted()
        failure = connectionFailure(error)
      }
      const wasStale = exchanges[0]?.isReused === true && /^(ECONNRESET|EPIPE)$/.test(failure.code)
      if (!wasStale && !this.#correct(failure, corrected)) {
        const isWorthIt = failure.problem === "unavailable" && failure.code !== "NoSuchUpload"
        const isLate = tries >= this.limits.triesMax || performance.now() - startMs > this.limits.retryMsMax
        if (!isWorthIt || isLate || this.#budget < 1)
          throw described(failure, call, account, tries, this.#routes.lastProxy)
        this.#budget -= 1
        const delayMs = Math.random() * this.limits.backoffMs * 2 ** (tries - 1)
        await pause(delayMs, undefined, { signal: call.signal }).catch(() => call.signal.throwIfAborted())
      }
      request.onRepeat?.()
    }
  }

  /** Takes the server's time or new credentials, each once per request. Returns whether it did. */
  #correct({ problem, serverTimeMs }: S3Failure, corrected: Set<string>): boolean {
    if (corrected.has(problem)) return false
    if (problem === "clock" && !Number.isNaN(serverTimeMs)) {
      const offsetMs = serverTimeMs - Date.now()
      if (Math.abs(offsetMs - this.#clockOffsetMs) > 60_000)
        this.log.log(
          "warn",
          `the clock of this machine differs from that of s3://${this.settings.bucket} by ${Math.round(Math.abs(offsetMs) / 1000)} s; requests use the time of the store; correct the clock`,
        )
      this.#clockOffsetMs = offsetMs
    } else if (problem === "credentials" && this.settings.credentials === undefined) this.#account.forget()
    else return false
    corrected.add(problem)
    return true
  }

  /** One try with its redirects. `exchanges` gets those of the last address. */
  async #follow<T>(
    call: Call,
    request: S3Request<T>,
    account: Account,
    exchanges: HttpExchange[],
    isRepeated: boolean,
  ): Promise<T> {
    const { settings } = this
    const key = request.key === undefined ? "" : `/${request.key.split("/").map(uriEncoded).join("/")}`
    let url = new URL(bucketAddress(settings, account.region) + key)
    for (let redirects = 0; ; redirects++) {
      try {
        return await this.#try(call, url, request, account, exchanges, isRepeated)
      } catch (error) {
        if (!(error instanceof S3Failure) || error.location === undefined || call.signal.aborted) throw error
        if (redirects === redirectsMax) throw new S3Failure("unavailable", `more than ${redirectsMax} redirects (307)`)
        url = redirectTarget(url, error.location, settings.bucket)
        exchanges.length = 0
      }
    }
  }

  async #try<T>(
    { signal }: Call,
    url: URL,
    request: S3Request<T>,
    account: Account,
    exchanges: HttpExchange[],
    isRepeated: boolean,
  ): Promise<T> {
    let hedge: NodeJS.Timeout | undefined
    const cancel = (): void => {
      clearTimeout(hedge)
      for (const exchange of exchanges) exchange.cancel(signal.reason)
    }
    signal.addEventListener("abort", cancel)
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        let failedCount = 0
        const start = (needsNewConnection: boolean): void => {
          const exchange = this.#exchange(url, request, account, needsNewConnection)
          exchanges.push(exchange)
          exchange.response.then(resolve, (error: unknown) => ++failedCount === exchanges.length && reject(error))
        }
        start(isRepeated)
        if (request.method !== "GET" && request.method !== "DELETE") return
        hedge = setTimeout(() => {
          if (this.#budget < 1) return
          this.#budget -= 1
          start(true)
        }, this.limits.hedgeMs)
      })
      clearTimeout(hedge)
      const status = response.statusCode!
      if (status >= 300) throw answeredFailure(status, response.headers, await readText(response))
      return await request.read(response)
    } finally {
      clearTimeout(hedge)
      signal.removeEventListener("abort", cancel)
      await Promise.all(exchanges.map((exchange) => exchange.end()))
    }
  }

  #exchange(url: URL, request: S3Request<unknown>, account: Account, needsNewConnection: boolean): HttpExchange {
    const { method, body } = request
    const path = url.pathname
    const query = queryText(request.query ?? {})
    const headers = signed(
      { method, path, query, headers: { ...request.headers, host: url.host } },
      account.credentials,
      account.region,
      Date.now() + this.#clockOffsetMs,
    )
    const options = this.#routes.optionsFor(url, query ? `${path}?${query}` : path, headers, needsNewConnection)
    return new HttpExchange({ ...options, method }, body, this.limits)
  }

  close(): void {
    this.#routes.close()
  }
}

function described(failure: S3Failure, { what }: Call, { origin }: Account, tries: number, proxy: string | undefined) {
  const { problem, message, code } = failure
  const advice = adviceFor(failure, origin)
  const route = proxy === undefined ? "" : `, through the proxy ${proxy}`
  const text = `${what}: ${message}${route}${tries > 1 ? `, after ${tries} tries` : ""}${advice ? `; ${advice}` : ""}`
  return new S3Failure(problem, text, code)
}
