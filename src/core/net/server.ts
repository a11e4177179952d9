/**
 * Listens for connections and limits their number. Closes connections that are idle, and those whose current frame
 * makes no progress.
 */
import { groupBy } from "../base/group-by.js"
import type { Connection, Env, Listener, Timer } from "../env/env.js"
import type { BudgetClient } from "../observe/budget.js"
import { InternalErrors } from "../observe/internal-errors.js"
import { RareWarning } from "../observe/rare-warning.js"
import { TurnShares } from "./turn-shares.js"
import type { BufferPool } from "../base/buffer-pool.js"
import { SharedReceiveBuffer } from "./frame-reader.js"
import type { RequestMemory } from "./request-memory.js"
import { type ConnectionLimits, type HandledRequest, type InboundFrame, ServerConnection } from "./server-connection.js"
import type { SecureConnection } from "../env/tls.js"

export interface ServerLimits extends ConnectionLimits {
  /** Above this number, new connections are closed immediately. Undefined: the hook `admit` limits them. */
  readonly connectionsMax?: number
  /** `connections.max.idle.ms`. Negative: no limit. */
  readonly idleMs: number
  /** How long a frame may be without progress. */
  readonly frameMs: number
}

/** The place of a connection above the limits. Such a connection is not counted. */
export interface SparePlace {
  opened(connection: ServerConnection): void
  gone(): void
}

/** False closes the connection. */
export type Admission = boolean | Promise<boolean> | SparePlace

/** The steps of a connection, in this order. */
export interface ServerHooks {
  /** The count does not include the connection. */
  admit?(connection: Connection, listenerName: string, openFromAddress: number): Admission
  /** Undefined: the listener has no TLS. Resolves with undefined if the handshake has failed. */
  encrypt?(connection: Connection, listenerName: string): Promise<SecureConnection | undefined> | undefined
  opened?(connection: ServerConnection, certificate: Buffer | undefined): void
  /** It was closed to free request memory. */
  evicted?(connection: ServerConnection): void
}

const sweepIntervalMs = 1000

export class Server {
  readonly #connections = new Set<ServerConnection>()
  /** Accepted connections that wait for a hook. */
  readonly #opening = new Set<Connection>()
  readonly #countsByAddress = new Map<string, number>()
  readonly #countsByListener = new Map<string, number>()
  readonly #shared = new SharedReceiveBuffer()
  readonly #listeners: Listener[] = []
  readonly #shares: TurnShares
  readonly #stalled: RareWarning
  readonly #invalid: RareWarning
  #sweep: Timer | undefined
  #closed = false

  constructor(
    private readonly env: Env,
    private readonly pool: BufferPool,
    private readonly memory: RequestMemory,
    private readonly limits: ServerLimits,
    private readonly handle: (frame: InboundFrame, connection: ServerConnection) => HandledRequest,
    private readonly hooks: ServerHooks = {},
    private readonly internalErrors: InternalErrors = new InternalErrors(env),
  ) {
    this.#shares = new TurnShares(env.timers)
    this.#stalled = new RareWarning(env, "a connection was closed because its request made no progress")
    this.#invalid = new RareWarning(
      env,
      "a connection was closed because its request is too large or of another protocol",
    )
  }

  get openByListener(): ReadonlyMap<string, number> {
    return this.#countsByListener
  }

  /** The newest connection of the address that has the most. */
  busiestClient(): BudgetClient | undefined {
    const largest = (all: readonly ServerConnection[], keyOf: (each: ServerConnection) => string | undefined) =>
      [...groupBy(all, keyOf).values()].reduce((most, each) => (each.length > most.length ? each : most), [])
    const ofAddress = largest([...this.#connections], ({ remoteAddress }) => remoteAddress)
    return largest(ofAddress, ({ clientId }) => clientId?.replace(/\d+/g, ""))[0]?.client
  }

  get connections(): ReadonlySet<ServerConnection> {
    return this.#connections
  }

  get connectionCount(): number {
    return this.#connections.size
  }

  /**
   * Its connections have the name `listenerName`. Resolves with the address (a free port for port 0). Rejects with
   * `NetworkError`.
   */
  async listen(
    address: { host: string; port: number; backlog?: number },
    listenerName = "",
    memory = this.memory,
  ): Promise<{ host: string; port: number }> {
    const listener = await this.env.network.listen(address, (connection) => {
      this.#accept(connection, listenerName, memory).catch((error: unknown) => {
        this.internalErrors.report(error, { address: connection.remoteAddress })
        connection.destroy()
      })
    })
    this.#listeners.push(listener)
    if (this.#sweep === undefined) this.#sweepLater()
    return { host: listener.host, port: listener.port }
  }

  /** Runs to its end at once, unless a hook has to wait. */
  async #accept(plain: Connection, listenerName: string, memory: RequestMemory): Promise<void> {
    const { env, pool, limits, handle, hooks } = this
    if (this.#closed || this.#connections.size + this.#opening.size >= (limits.connectionsMax ?? Infinity))
      return plain.destroy()
    const address = plain.remoteAddress
    const admission = hooks.admit?.(plain, listenerName, this.#countsByAddress.get(address) ?? 0) ?? true
    const spare = typeof admission === "object" && "gone" in admission ? admission : undefined
    const leave = (): void => (spare === undefined ? this.#count(address, listenerName, -1) : spare.gone())
    if (spare === undefined) this.#count(address, listenerName, 1)
    this.#opening.add(plain)
    let admitted: Connection | SecureConnection | undefined
    try {
      const isAdmitted = admission instanceof Promise ? await admission : admission !== false
      const handshake = isAdmitted && !this.#closed ? hooks.encrypt?.(plain, listenerName) : undefined
      const opened = handshake === undefined ? plain : await handshake
      // A failed handshake closes its connection itself, after it has sent the reason.
      if (!isAdmitted || this.#closed) opened?.destroy()
      else admitted = opened
    } finally {
      this.#opening.delete(plain)
      if (admitted === undefined) leave()
    }
    if (admitted === undefined) return
    const gone = (connection: ServerConnection) => {
      this.#connections.delete(connection)
      leave()
      const bytes = connection.invalidLength
      if (bytes !== undefined) this.#invalid.log({ ...connection.client, bytes, bytesMax: limits.frameBytesMax })
      if (connection.isEvicted) hooks.evicted?.(connection)
    }
    const connection = new ServerConnection(
      admitted,
      this.#shared,
      pool,
      memory,
      this.#shares,
      limits,
      env,
      this.internalErrors,
      handle,
      gone,
      listenerName,
    )
    this.#connections.add(connection)
    try {
      spare?.opened(connection)
      hooks.opened?.(connection, "peerCertificate" in admitted ? admitted.peerCertificate : undefined)
      connection.start()
    } catch (error) {
      connection.failed(error)
    }
  }

  #count(address: string, listenerName: string, change: number): void {
    this.#countsByListener.set(listenerName, (this.#countsByListener.get(listenerName) ?? 0) + change)
    const count = (this.#countsByAddress.get(address) ?? 0) + change
    if (count > 0) this.#countsByAddress.set(address, count)
    else this.#countsByAddress.delete(address)
  }

  #sweepLater(): void {
    const dueMs = this.env.clock.monotonicMs() + sweepIntervalMs
    this.#sweep = this.env.timers.after(sweepIntervalMs, () => this.#sweepIdle(dueMs))
  }

  #sweepIdle(dueMs: number): void {
    const nowMs = this.env.clock.monotonicMs()
    const { frameMs } = this.limits
    const idleMs = this.limits.idleMs < 0 ? Infinity : this.limits.idleMs
    for (const connection of this.#connections) {
      // A muted connection is not read, so its end would not be noticed.
      const idle = (connection.pendingRequests === 0 || connection.isMuted) && nowMs - connection.lastActiveMs > idleMs
      const frame = connection.awaitedFrame
      if (idle) connection.destroy()
      // If this timer is late, the server has not read in that time either.
      else if (frame?.blocksOthers(dueMs, frameMs)) connection.evict()
      else if (frame?.isStalled(dueMs, frameMs)) {
        this.#stalled.log({ ...connection.client, limitMs: frameMs })
        connection.destroy()
      }
    }
    if (!this.#closed) this.#sweepLater()
  }

  /** Stops accepting connections. Open ones continue until `close`. */
  async stopAccepting(): Promise<void> {
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close()))
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#sweep?.cancel()
    await this.stopAccepting()
    for (const connection of [...this.#connections, ...this.#opening]) connection.destroy()
  }
}
