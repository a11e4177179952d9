/**
 * Divides the HTTP requests of a server between two threads, and starts each part with its first request.
 *
 * The main thread answers probes and `/metrics`, so they depend on the broker and not on the HTTP thread. That thread
 * answers all other requests. Until it runs, the main thread also records the charts of the console.
 */
import type { ServerConfig } from "../../../core/config/server-config.js"
import { ChartRecording } from "../../../services/console/recording.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { ownAccess } from "../../../services/gateway/callers/access.js"
import { gatewaySettings } from "../../../services/gateway/gateway-settings.js"
import type { ProbeSource } from "../../../services/gateway/gateway.js"
import type { LoadedGateway } from "../../../services/gateway/load-gateway.js"
import { probeTarget } from "../../../core/http/sockets/connections.js"
import { busy, type Refusal, starting, stopping } from "../../../core/http/sockets/refusals.js"
import { type HttpListenerFunction, refuseForNow, whenLoaded } from "../../../core/http/sockets/server.js"
import { queriesTopic } from "../../../services/query/service/topic-name.js"
import { addressesOf } from "../broker-addresses.js"
import type { AnswerForwarded } from "../../../core/protocol/messages/forward-http.js"
import { notServed } from "../forwarded-calls.js"
import { nodeAccess, type OpenAccess } from "../http-access.js"
import type { HttpService } from "../http-gateway.js"
import { version } from "../../command/version.js"
import { type ChangedSettings, HttpThread, type ServerFacts } from "./thread.js"
import { type StartFiles, withStartFiles } from "./start-files.js"
import { usageSeries } from "../../../services/gateway/usage.js"
import type { InternalErrors } from "../../../core/observe/internal-errors.js"
import type { Series } from "../../../core/observe/exposition.js"

export interface ServerHttpOptions {
  readonly config: ServerConfig
  readonly facts: ServerFacts
  readonly probes: ProbeSource
  readonly internalErrors: InternalErrors
  /** False: the service only answers the requests that other nodes pass on. */
  readonly hasListeners: boolean
  /** The log directories of the brokers in this process. */
  readonly directories: readonly string[]
  /** The settings of the node that were changed while it runs. */
  changedSettings(): ChangedSettings
}

const queriesIntervalMs = 5_000

export class ServerHttp implements HttpService {
  readonly #recording: ChartRecording | undefined
  #probes: Promise<LoadedGateway> | undefined
  #thread: HttpThread | undefined
  #isClosed = false

  private constructor(
    private readonly env: Env,
    private readonly options: ServerHttpOptions,
    private readonly access: OpenAccess | undefined,
    private readonly files: StartFiles,
  ) {
    if (!options.hasListeners) return
    const own = ownAccess(
      access,
      addressesOf(options.facts.endpoints, options.config.listeners.interBrokerListenerName),
    )
    if (options.config.bool("ottla.console.enable"))
      this.#recording = new ChartRecording(env, { own, recordsFromStart: true })
    if (options.config.int("ottla.query.count.max") > 0) void this.#resumeQueries()
  }

  /** Each node with a replica of the stored queries runs them. Looking for its folder needs no client. */
  async #resumeQueries(): Promise<void> {
    const { disk, timers } = this.env
    for (; !this.#isClosed; await pause(timers, queriesIntervalMs)) {
      const found = await Promise.allSettled(
        this.options.directories.map((path) => disk.stat(`${path}/${queriesTopic}-0`)),
      )
      if (this.#isClosed || !found.some((each) => each.status === "fulfilled" && each.value !== undefined)) continue
      this.#thread ??= this.#startThread()
      this.#thread?.resumeQueries()
    }
  }

  /** Errors: SecuritySettingError. */
  static async open(env: Env, options: ServerHttpOptions): Promise<ServerHttp> {
    const { config, facts, changedSettings } = options
    const files: StartFiles = new Map()
    const access = await withStartFiles(env, files, (env) =>
      nodeAccess(
        env,
        config,
        (name) => addressesOf(facts.endpoints, name),
        facts.insecure,
        (name) => changedSettings().get(name),
      ),
    )
    return new ServerHttp(env, options, access, files)
  }

  readonly listener: HttpListenerFunction = (incoming, outgoing) => {
    const refuse = (refusal: Refusal): unknown =>
      refuseForNow(this.options.config.httpAllowed, refusal)(incoming, outgoing)
    if (probeTarget.test(incoming.url ?? "")) {
      if (this.#isClosed) return refuse(stopping)
      this.#probes ??= this.#loadProbes()
      return whenLoaded(this.#probes)(incoming, outgoing)
    }
    if (!this.#isClosed) this.#thread ??= this.#startThread()
    if (this.#thread === undefined) return refuse(this.#isClosed ? stopping : starting)
    return this.#thread.requests.hasRoom ? this.#thread.requests.relay(incoming, outgoing) : refuse(busy)
  }

  readonly answerForwarded: AnswerForwarded = (request) => {
    if (!this.#isClosed) this.#thread ??= this.#startThread()
    return this.#thread?.forwarded.ask(request) ?? notServed()
  }

  async #loadProbes(): Promise<LoadedGateway> {
    const { config, facts, probes } = this.options
    const { loadGateway } = await import("../../../services/gateway/load-gateway.js")
    return loadGateway(this.env, {
      ...gatewaySettings(config),
      version,
      bootstrap: addressesOf(facts.endpoints, config.listeners.interBrokerListenerName),
      access: this.access,
      probes: { ...probes, otherUsage: async () => this.#thread?.usage() },
    })
  }

  /** The metrics of the HTTP thread, once it runs. */
  async samples(): Promise<readonly Series[]> {
    const usage = await this.#thread?.usage()
    return usage === undefined ? [] : usageSeries(usage, undefined)
  }

  /** Undefined: the system has no resources for a thread. */
  #startThread(): HttpThread | undefined {
    const { env, files } = this
    const { facts, changedSettings, internalErrors } = this.options
    try {
      const thread = new HttpThread(env, facts, changedSettings, this.#recording?.state(), files, internalErrors)
      this.#recording?.close()
      void thread.ended.then((reason) => {
        this.#thread = undefined
        if (!this.#isClosed) env.log.log("error", "the HTTP thread has ended; the next request starts it", { reason })
      })
      return thread
    } catch (reason) {
      env.log.log("error", "the HTTP thread could not be started", { reason })
      return undefined
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#recording?.close()
    await Promise.all([
      this.#thread?.stop(),
      this.#probes?.then(
        (gateway) => gateway.close(),
        () => {},
      ),
    ])
    this.access?.close?.()
  }
}
