/**
 * Listens for connections and limits their number. Closes connections that are idle, and those whose current frame does
 * not arrive completely in time.
 */
import type { Connection, Env, Listener, Timer } from "../env/env.js"
import type { FramePool } from "./frame-pool.js"
import { SharedReceiveBuffer } from "./frame-reader.js"
import type { RequestMemory } from "./request-memory.js"
import { type ConnectionLimits, type HandledRequest, type InboundFrame, ServerConnection } from "./server-connection.js"
import type { SecureConnection } from "../env/tls.js"

export interface ServerLimits extends ConnectionLimits {
  /** Above this number, new connections are closed immediately. Undefined: the hook `admit` limits them. */
  readonly connectionsMax?: number
  /** `connections.max.idle.ms`. Negative: no limit. */
  readonly idleMs: number
  /** How long a frame may be incomplete. */
  readonly frameMs: number
}

/** The steps before the first request of a connection, in this order. */
export interface ServerHooks {
  /** False closes the connection. The counts do not include it. */
  admit?(
    address: string,
    listenerName: string,
    openFromAddress: number,
    openByListener: ReadonlyMap<string, number>,
  ): boolean | Promise<boolean>
  /** Undefined: the listener has no TLS. Resolves with undefined if the handshake has failed. */
  encrypt?(connection: Connection, listenerName: string): Promise<SecureConnection | undefined> | undefined
  opened?(connection: ServerConnection, certificate: Buffer | undefined): void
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
  #sweep: Timer | undefined
  #closed = false

  constructor(
    private readonly env: Env,
    private readonly pool: FramePool,
    private readonly memory: RequestMemory,
    private readonly limits: ServerLimits,
    private readonly handle: (frame: InboundFrame, connection: ServerConnection) => HandledRequest,
    private readonly hooks: ServerHooks = {},
  ) {}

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
    const listener = await this.env.network.listen(
      address,
      (connection) => void this.#accept(connection, listenerName, memory),
    )
    this.#listeners.push(listener)
    this.#sweep ??= this.env.timers.after(sweepIntervalMs, () => this.#sweepIdle())
    return { host: listener.host, port: listener.port }
  }

  /** Runs to its end at once, unless a hook has to wait. */
  async #accept(plain: Connection, listenerName: string, memory: RequestMemory): Promise<void> {
    const { env, pool, limits, handle, hooks } = this
    if (this.#closed || this.#connections.size + this.#opening.size >= (limits.connectionsMax ?? Infinity))
      return plain.destroy()
    const address = plain.remoteAddress
    const admission =
      hooks.admit?.(address, listenerName, this.#countsByAddress.get(address) ?? 0, this.#countsByListener) ?? true
    this.#count(address, listenerName, 1)
    this.#opening.add(plain)
    const isAdmitted = typeof admission === "boolean" ? admission : await admission
    const handshake = isAdmitted && !this.#closed ? hooks.encrypt?.(plain, listenerName) : undefined
    const secure = handshake && (await handshake)
    this.#opening.delete(plain)
    // A failed handshake closes its connection itself, after it has sent the reason.
    if (handshake !== undefined && secure === undefined) return this.#count(address, listenerName, -1)
    if (!isAdmitted || this.#closed) {
      this.#count(address, listenerName, -1)
      return (secure ?? plain).destroy()
    }
    const gone = (connection: ServerConnection) => {
      this.#connections.delete(connection)
      this.#count(address, listenerName, -1)
    }
    const connection = new ServerConnection(
      secure ?? plain,
      this.#shared,
      pool,
      memory,
      limits,
      env,
      handle,
      gone,
      listenerName,
    )
    this.#connections.add(connection)
    hooks.opened?.(connection, secure?.peerCertificate)
    connection.start()
  }

  #count(address: string, listenerName: string, change: number): void {
    this.#countsByListener.set(listenerName, (this.#countsByListener.get(listenerName) ?? 0) + change)
    const count = (this.#countsByAddress.get(address) ?? 0) + change
    if (count > 0) this.#countsByAddress.set(address, count)
    else this.#countsByAddress.delete(address)
  }

  #sweepIdle(): void {
    const nowMs = this.env.clock.monotonicMs()
    const idleMs = this.limits.idleMs < 0 ? Infinity : this.limits.idleMs
    for (const connection of this.#connections) {
      // A muted connection is not read, so its end would not be noticed.
      const idle = (connection.pendingRequests === 0 || connection.isMuted) && nowMs - connection.lastActiveMs > idleMs
      const stuck = connection.frameSinceMs > 0 && nowMs - connection.frameSinceMs > this.limits.frameMs
      if (idle || (stuck && !connection.isMuted)) connection.destroy()
    }
    if (!this.#closed) this.#sweep = this.env.timers.after(sweepIntervalMs, () => this.#sweepIdle())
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
