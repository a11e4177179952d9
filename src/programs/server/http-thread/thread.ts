/** Starts the HTTP thread of a server (`http-worker.ts`), and exchanges messages with it until it ends. */
import { isDeepStrictEqual } from "node:util"
import { Worker } from "node:worker_threads"
import type { HistoryState } from "../../../services/console/load/history.js"
import type { Env } from "../../../core/env/env.js"
import type { LoggerOptions } from "../../../core/env/node/logger.js"
import type { GatewayUsage } from "../../../services/gateway/usage.js"
import type { ToReceiver, ToSender } from "../../../core/http/sockets/relay/messages.js"
import { RelaySender } from "../../../core/http/sockets/relay/sender.js"
import type { InternalErrors } from "../../../core/observe/internal-errors.js"
import type { BrokerEndpoint } from "../broker-addresses.js"
import { type ForwardedCall, ForwardedCalls, type ForwardedResult } from "../forwarded-calls.js"
import type { SettingsInput } from "../server-settings.js"
import type { StartFiles } from "./start-files.js"
import type { OwnAddress } from "../own-addresses.js"

export type ChangedSettings = ReadonlyMap<string, string>

export interface ServerFacts {
  readonly settings: SettingsInput
  readonly brokerIds: readonly number[]
  readonly endpoints: readonly BrokerEndpoint[]
  readonly ownAddresses: readonly OwnAddress[]
  readonly insecure: boolean
  readonly bodyBytesInAllMax?: number
  readonly log: Pick<LoggerOptions, "json" | "level">
}

export interface HttpTask extends ServerFacts {
  readonly changed: ChangedSettings
  readonly files: StartFiles
  readonly history: HistoryState | undefined
  /** The value of `process.hrtime` at which the monotonic clock of the main thread was 0. */
  readonly clockOriginMs: number
}

export type ToHttpWorker =
  | ForwardedCall
  | { readonly kind: "relay"; readonly messages: readonly ToReceiver[] }
  | { readonly kind: "settings"; readonly changed: ChangedSettings }
  | { readonly kind: "usage" | "queries" | "stop" }

export type FromHttpWorker =
  | ForwardedResult
  | { readonly kind: "relay"; readonly messages: readonly ToSender[] }
  | { readonly kind: "usage"; readonly usage: GatewayUsage }

/** After this time, a scrape gets the last numbers of a busy thread. */
const usageWaitMsMax = 500
/** Longer than the time limit for storing a record. The rest of the time of a stop is for the broker. */
const stopWaitMsMax = 40_000
const settingsIntervalMs = 500

/** Files of the bundle have another extension than those that tests run. */
const workerFile = `./http-worker${import.meta.url.endsWith(".mjs") ? ".mjs" : ".js"}`

export class HttpThread {
  readonly requests: RelaySender
  readonly forwarded: ForwardedCalls = new ForwardedCalls((call) => this.#send(call))
  /** Resolves with the reason. */
  readonly ended: Promise<unknown>
  readonly #worker: Worker
  #usage: GatewayUsage | undefined
  /** There is at most one question without a response. */
  #usageWait: Promise<void> | undefined
  #endUsageWait: (() => void) | undefined

  constructor(
    private readonly env: Env,
    facts: ServerFacts,
    changedSettings: () => ChangedSettings,
    history: HistoryState | undefined,
    files: StartFiles,
    internalErrors: InternalErrors,
  ) {
    this.requests = new RelaySender(internalErrors, (messages, moved) => this.#send({ kind: "relay", messages }, moved))
    let changed = changedSettings()
    const clockOriginMs = Number(process.hrtime.bigint()) / 1e6 - env.clock.monotonicMs()
    const workerData: HttpTask = { ...facts, changed, files, history, clockOriginMs }
    this.#worker = new Worker(new URL(workerFile, import.meta.url), { workerData })
    this.#worker.on("message", (message: FromHttpWorker) => this.#receive(message))
    const watching = setInterval(() => {
      const before = changed
      changed = changedSettings()
      if (!isDeepStrictEqual(before, changed)) this.#send({ kind: "settings", changed })
    }, settingsIntervalMs)
    this.ended = new Promise((resolve) => {
      let failure: unknown
      this.#worker.on("error", (error) => (failure ??= error))
      this.#worker.on("exit", (code) => {
        clearInterval(watching)
        this.requests.abort()
        this.forwarded.abort()
        resolve(failure ?? `exit code ${code}`)
      })
    })
  }

  #send(message: ToHttpWorker, moved?: ArrayBuffer[]): void {
    this.#worker.postMessage(message, moved)
  }

  #receive(message: FromHttpWorker): void {
    if (message.kind === "relay") this.requests.receive(message.messages)
    else if (message.kind === "forwarded") this.forwarded.receive(message)
    else {
      this.#usage = message.usage
      this.#usageWait = undefined
      this.#endUsageWait?.()
    }
  }

  async usage(): Promise<GatewayUsage | undefined> {
    this.#usageWait ??= new Promise((resolve) => {
      this.#endUsageWait = resolve
      this.env.timers.after(usageWaitMsMax, resolve)
      this.#send({ kind: "usage" })
    })
    await this.#usageWait
    return this.#usage
  }

  resumeQueries(): void {
    this.#send({ kind: "queries" })
  }

  /** See `Gateway.close`. */
  async stop(): Promise<void> {
    this.requests.flush()
    this.#send({ kind: "stop" })
    const timer = this.env.timers.after(stopWaitMsMax, () => {
      this.env.log.log("warn", "the HTTP thread has not stopped in time and is ended")
      void this.#worker.terminate()
    })
    await this.ended
    timer.cancel()
  }
}
