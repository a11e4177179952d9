/**
 * Opens and closes Ottla's client for one producer, consumer or admin client of kafkajs.
 *
 * It can be opened again after it was closed. Invariant: after `close` no connection and no timer is left.
 */
import type { Admin } from "../admin/admin.js"
import type { ClientCore } from "../core.js"
import { type Observer, unobserved } from "../tracing/observer.js"
import type { Timers } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import { KafkaJSConnectionError, KafkaJSError, KafkaJSNonRetriableError, translated } from "./errors.js"
import type { Logger } from "./logger.js"
import { type NetworkEventParts, type NetworkListeners, networkEvents } from "./network-events.js"
import { pauseAfterMs, type RetryOptions, retriesOf } from "./retry.js"

export interface ConnectionParts extends NetworkEventParts {
  readonly timers: Pick<Timers, "after">
  readonly logger: Logger
  readonly retry: RetryOptions
  /** Called for each attempt to connect. */
  make(observer: Observer): Promise<ClientCore>
}

export class Connection {
  #client: ClientCore | undefined
  #admin: Admin | undefined
  /** Defined while the client connects. */
  #opening: { readonly done: Promise<void>; readonly stop: AbortController } | undefined
  /** Number of clients that are being closed. */
  #closing = 0
  #observer: Observer = unobserved
  /** Known after the first `open`. */
  clusterId: string | undefined

  constructor(private readonly parts: ConnectionParts) {}

  reportTo(events: NetworkListeners): void {
    this.#observer = { ...unobserved, ...networkEvents(this.parts, events) }
  }

  /**
   * Retries if no broker can be reached, as kafkajs does, because a program and its brokers may start at the same time.
   */
  open(): Promise<void> {
    if (this.#client !== undefined) return Promise.resolve()
    if (this.#opening !== undefined) return this.#opening.done
    const stop = new AbortController()
    const done = this.#open(stop.signal).finally(() => {
      if (this.#opening?.stop === stop) this.#opening = undefined
    })
    this.#opening = { done, stop }
    return done
  }

  async #open(stop: AbortSignal): Promise<void> {
    const { retry, logger } = this.parts
    for (let tries = 1; ; tries++) {
      const error = await this.#try(stop)
      if (stop.aborted) throw this.#disconnected()
      if (error === undefined) return
      if (tries > retriesOf(retry) || !(error.cause instanceof KafkaJSConnectionError)) throw error
      const pauseMs = pauseAfterMs(retry, tries)
      logger.warn(`Cannot connect. Next attempt in ${pauseMs} ms: ${error.message}`)
      await pause(this.parts.timers, pauseMs, stop)
      if (stop.aborted) throw this.#disconnected()
    }
  }

  async #try(stop: AbortSignal): Promise<Error | undefined> {
    const client = await this.parts.make(this.#observer)
    const end = () => void client.close()
    stop.addEventListener("abort", end, { once: true })
    try {
      if (stop.aborted) throw this.#disconnected()
      // The option `retry` decides about the attempts until the first response.
      const admin = client.impatientAdmin()
      this.clusterId = (await translated(admin.describeCluster())).clusterId ?? undefined
      if (stop.aborted) {
        await client.close()
        return undefined
      }
      this.#client = client
      this.#admin = admin
      return undefined
    } catch (error) {
      await client.close()
      return error as Error
    } finally {
      stop.removeEventListener("abort", end)
    }
  }

  #disconnected(): KafkaJSError {
    return new KafkaJSError(`The ${this.parts.name} is disconnected`)
  }

  get isOpen(): boolean {
    return this.#client !== undefined
  }

  /** Errors: KafkaJSError before `open` and after `close`; KafkaJSNonRetriableError during `close`. */
  checkOpen(): void {
    if (this.isOpen) return
    if (this.#closing === 0) throw this.#disconnected()
    throw new KafkaJSNonRetriableError(`The ${this.parts.name} is disconnecting, and accepts no more messages`)
  }

  /** Errors: KafkaJSError before `open`. */
  get client(): ClientCore {
    if (this.#client === undefined) throw this.#disconnected()
    return this.#client
  }

  get admin(): Admin {
    if (this.#admin === undefined) throw this.#disconnected()
    return this.#admin
  }

  /** Refuses further use at once. The client still sends the records that it has. */
  async close(): Promise<void> {
    this.#opening?.stop.abort()
    this.#opening = undefined
    const client = this.#client
    this.#client = undefined
    this.#admin = undefined
    this.#closing++
    try {
      await client?.close()
    } finally {
      this.#closing--
    }
  }
}
