/**
 * Opens the sockets of the HTTP API, and runs the gateway on them.
 *
 * The sockets open first, so that a port in use is reported early and probes get a response during the start. `serve`
 * starts the gateway. For the HTTP API of a node, it is called when the node is ready.
 */
import { httpConnectionsPerListener } from "../../core/config/budget-sizes.js"
import type { HttpAllowed } from "../../core/config/http-allowed.js"
import { type HttpListener, isLoopbackHost } from "../../core/config/http-listeners.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { Env } from "../../core/env/env.js"
import { HttpConnections } from "../../core/http/sockets/connections.js"
import { type HttpListenerFunction, HttpServer, refuseForNow, whenLoaded } from "../../core/http/sockets/server.js"
import type { HttpTls } from "../../core/http/sockets/tls-server.js"
import { Budget } from "../../core/observe/budget.js"
import { Samples, type Series } from "../../core/observe/exposition.js"
import { InternalErrors } from "../../core/observe/internal-errors.js"
import type { AnswerForwarded } from "../../core/protocol/messages/forward-http.js"
import type { Settings } from "../../core/security/settings.js"
import type { CertificateStore } from "../../core/security/tls/certificate-store.js"
import { notServed } from "./forwarded-calls.js"
import { remoteDanger } from "./http-access.js"

export interface HttpService {
  readonly listener: HttpListenerFunction
  readonly answerForwarded: AnswerForwarded
  close(): Promise<void>
}

export interface HttpSettings {
  /** For messages. Default: `ottla.http.listeners`. */
  readonly setting?: string
  readonly listeners: readonly HttpListener[]
  /** The listeners are set explicitly, so a listener that cannot open is an error. */
  readonly areSet: boolean
  /** Allows listeners without TLS or authentication on addresses that other machines can reach. */
  readonly insecure: boolean
  readonly allowed: HttpAllowed
  readonly bodyBytesMax: number
  /** Of all listeners together. */
  readonly connectionsMax?: number
  /** Lets the gateways of a process share one counter. */
  readonly internalErrors?: InternalErrors
  /** The `ssl.*` settings of listeners with TLS. */
  readonly tls: Settings
  /** Why other machines must not reach a listener even with TLS, and a remedy. Undefined: they may. */
  readonly danger: string | undefined
}

export const httpSettings = (config: ServerConfig, insecure: boolean): HttpSettings => ({
  listeners: config.httpListeners,
  areSet: config.values.has("ottla.http.listeners"),
  insecure,
  allowed: config.httpAllowed,
  bodyBytesMax: config.int("ottla.http.body.bytes.max"),
  tls: config.security.settingsOf("HTTP"),
  danger: remoteDanger(config),
})

/** An error that the user can correct. */
export class HttpStartError extends Error {
  override name = "HttpStartError"
}

/** Time between log lines about failed handshakes. */
const warningIntervalMs = 1000

const urlOf = ({ host, port, hasTls }: HttpListener): string =>
  `${hasTls ? "https" : "http"}://${host.includes(":") ? `[${host}]` : host}:${port}`

export class HttpGateway {
  readonly budget: Budget
  readonly internalErrors: InternalErrors
  readonly #server: HttpServer
  #service: Promise<HttpService> | undefined
  #open: (() => Promise<HttpService>) | undefined
  #urls: string[] = []
  #certificate: CertificateStore | undefined

  private constructor(
    private readonly env: Env,
    private readonly settings: HttpSettings,
  ) {
    this.internalErrors = settings.internalErrors ?? new InternalErrors(env)
    const { connectionsMax = httpConnectionsPerListener * settings.listeners.length } = settings
    const connections = new HttpConnections(connectionsMax, (address) => this.budget.refuse({ address }))
    this.#server = new HttpServer(this.internalErrors, undefined, connections)
    this.budget = new Budget(env, {
      name: "http-connections",
      kind: "connections",
      what: "HTTP connections",
      remedy: "stop the client that leaks connections, or raise ottla.http.connections.max",
      used: () => connections.open,
      limit: () => connectionsMax,
    })
  }

  /** Opens all listeners or logs their problems. `first` gets the requests before `serve`. Errors: HttpStartError. */
  static async listen(env: Env, settings: HttpSettings, first = refuseForNow(settings.allowed)): Promise<HttpGateway> {
    const gateway = new HttpGateway(env, settings)
    gateway.#server.handle(first)
    for (const listener of settings.listeners) await gateway.#listen(listener)
    return gateway
  }

  async #listen(listener: HttpListener): Promise<void> {
    const url = urlOf(listener)
    const danger = this.settings.danger ?? (listener.hasTls ? undefined : "passwords would not be encrypted; use https")
    if (!isLoopbackHost(listener.host) && danger !== undefined && !this.settings.insecure)
      throw new HttpStartError(
        `ottla.http.listeners: ${url} can be reached from other machines, and ${danger}, use 127.0.0.1, or start with --insecure`,
      )
    const tls = listener.hasTls && (await this.#openTls())
    try {
      this.#urls.push(urlOf(await this.#server.listen(listener, this.settings.bodyBytesMax, tls)))
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      const why = code === "EADDRINUSE" ? "the port is in use" : `the listener cannot open (${code ?? String(error)})`
      if (this.settings.areSet) {
        const { setting } = this.settings
        this.#server.close()
        throw new HttpStartError(
          `${setting ?? "ottla.http.listeners"}: ${url}: ${why}; choose another address, or set an empty value to disable ${setting === undefined ? "the HTTP API" : "it"}`,
        )
      }
      this.env.log.log(
        "warn",
        `the HTTP API is disabled: ${why}; choose another address with --set ottla.http.listeners=http://127.0.0.1:8083`,
        {
          url,
        },
      )
    }
  }

  async #openTls(): Promise<HttpTls> {
    const { env, settings } = this
    const { CertificateStore } = await import("../../core/security/tls/certificate-store.js")
    this.#certificate ??= await CertificateStore.open(env, settings.tls, { name: "HTTP API", needsKey: true }).catch(
      ({ message }: Error) => {
        throw new HttpStartError(message)
      },
    )
    let warnedMs = Number.NEGATIVE_INFINITY
    const failed: HttpTls["failed"] = (reason, address) => {
      if (env.clock.monotonicMs() - warnedMs < warningIntervalMs) return
      warnedMs = env.clock.monotonicMs()
      env.log.log("warn", "a TLS handshake of the HTTP API has failed", { address, reason })
    }
    return { store: this.#certificate, longWork: env.longWork, failed }
  }

  /** Undefined: no listener has TLS. */
  get certificate(): CertificateStore | undefined {
    return this.#certificate
  }

  samples(): readonly Series[] {
    const samples = new Samples({ listener: "HTTP" })
    const expiresMs = this.#certificate?.expiresMs
    if (expiresMs !== undefined) samples.add("ottla_certificate_expiry_timestamp_seconds", expiresMs / 1000)
    const counts = new Samples()
    counts.add("ottla_http_internal_errors_total", this.internalErrors.count)
    return [...samples.finish(), ...counts.finish()]
  }

  /** Addresses of the open listeners. */
  get urls(): readonly string[] {
    return this.#urls
  }

  /** Requests wait until `open` has resolved. Without a listener, the first request of another node calls it. */
  serve(open: () => Promise<HttpService>): void {
    this.#open = open
    if (this.#urls.length > 0) this.#load(open)
  }

  readonly answerForwarded: AnswerForwarded = (request) => {
    if (this.#service === undefined && this.#open !== undefined) this.#load(this.#open)
    return this.#service?.then((service) => service.answerForwarded(request), notServed) ?? notServed()
  }

  #load(open: () => Promise<HttpService>): void {
    this.#service = open()
    this.#server.handle(whenLoaded(this.#service))
    this.#service.then(
      ({ listener }) => this.#server.handle(listener),
      (error: unknown) => this.env.log.log("error", "the HTTP API could not be loaded", { error: String(error) }),
    )
  }

  /** Finishes the accepted requests, leaves the consumer groups and closes the sockets. */
  async close(): Promise<void> {
    this.#open = undefined
    this.#server.stopAccepting()
    await (await this.#service)?.close()
    this.#certificate?.close()
    this.#server.close()
  }
}
