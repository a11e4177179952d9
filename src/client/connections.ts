/**
 * The connections of a client to its brokers: shares them, and detects brokers that no longer respond.
 *
 * A machine that loses power does not close its connections. So if a broker does not respond for some time, a request
 * on a new connection checks whether it is still there. If it is not, all its requests fail immediately and can be
 * retried elsewhere. A broker that is only slow passes this check.
 */
import type { Env } from "../env/env.js"
import { FramePool } from "../net/frame-pool.js"
import { SharedReceiveBuffer } from "../net/frame-reader.js"
import type { PeerAddress, PeerError } from "../net/peer.js"
import type { ConnectionOptions } from "../net/open-connection.js"
import { PeerConnection } from "../net/peer-connection.js"
import type { ConnectionSecurity } from "../security/connection-security.js"
import { inBackground } from "./background.js"
import { BrokerConnection } from "./broker-connection.js"
import type { Observer } from "./observer.js"
import { ResponseWatchdog } from "./response-watchdog.js"

/** Memory of responses that is kept for later ones. */
const pooledBytesMax = 16 << 20
/** How long a broker may send nothing while requests are in flight before it is checked. */
const quietMsMax = 2_000
/** How long a broker has to pass the check. It may have a long queue of requests. */
const checkMsMax = 4_000
/** How long a machine has to accept a connection, which does not depend on that queue: two attempts of TCP. */
const acceptMsMax = 2_000

const nameOf = ({ host, port }: PeerAddress): string => `${host}:${port}`

export class Connections {
  readonly #shared = new Map<string, BrokerConnection>()
  readonly #open = new Set<PeerConnection>()
  /** Addresses of brokers that are being checked. */
  readonly #checked = new Set<string>()
  /** Addresses that did not pass their last check. */
  readonly #silent = new Set<string>()
  readonly #options: ConnectionOptions

  #isClosed = false

  constructor(
    private readonly env: Env,
    clientId: string,
    private readonly requestTimeoutMs: number,
    private readonly observer: Observer,
    security?: ConnectionSecurity,
  ) {
    this.#options = { env, clientId, security, shared: new SharedReceiveBuffer(), pool: new FramePool(pooledBytesMax) }
  }

  /** Returns the connection of this name. Opens a new one if the address has changed. */
  shared(name: string, address: PeerAddress): BrokerConnection {
    const known = this.#shared.get(name)
    if (known !== undefined && nameOf(known.address) === nameOf(address)) return known
    known?.close()
    const made = this.connect(address)
    this.#shared.set(name, made)
    return made
  }

  /** Closes the connections whose names end so. */
  closeShared(nameEnd: string): void {
    for (const [name, connection] of this.#shared) {
      if (!name.endsWith(nameEnd)) continue
      this.#shared.delete(name)
      connection.close()
    }
  }

  /** Opens a connection that is not shared. The caller closes it. */
  connect(address: PeerAddress): BrokerConnection {
    const quietMs = Math.min(quietMsMax, this.requestTimeoutMs)
    const connection = new BrokerConnection(address, this.#options, this.observer.request, {
      watch: new ResponseWatchdog(this.env, quietMs, () => {
        // A broker that throttles this connection (quota) is there and responds later.
        if (connection.quietUntilMs <= this.env.clock.monotonicMs())
          inBackground(this.env, "checking whether a broker responds", this.#check(address))
      }),
      heard: () => {
        if (this.#silent.size > 0) this.#silent.delete(nameOf(address))
      },
      closed: () => this.#open.delete(connection),
    })
    this.#open.add(connection)
    return connection
  }

  /** Whether the address did not pass its last check. */
  isSilent(address: PeerAddress): boolean {
    return this.#silent.has(nameOf(address))
  }

  /** Whether a broker currently throttles this client because of a quota. */
  get mustBeQuiet(): boolean {
    const nowMs = this.env.clock.monotonicMs()
    return [...this.#open].some(({ quietUntilMs }) => quietUntilMs > nowMs)
  }

  async #check(address: PeerAddress): Promise<void> {
    const name = nameOf(address)
    if (this.#isClosed || this.#checked.has(name)) return
    this.#checked.add(name)
    // The check needs no login, and must not depend on an identity provider.
    const security = { encrypt: this.#options.security?.encrypt }
    const connection = new PeerConnection(address, { ...this.#options, security })
    this.#open.add(connection)
    const late = this.env.timers.after(Math.min(acceptMsMax, this.requestTimeoutMs), () => {
      if (!connection.isAccepted) connection.close()
    })
    const isThere = await connection.reach(Math.min(checkMsMax, this.requestTimeoutMs)).then(
      () => true,
      (error: PeerError) => error.code === "denied",
    )
    late.cancel()
    connection.close()
    this.#open.delete(connection)
    this.#checked.delete(name)
    if (isThere || this.#isClosed) return
    this.#silent.add(name)
    for (const each of this.#open) if (nameOf(each.address) === name) each.giveUp()
  }

  close(): void {
    this.#isClosed = true
    for (const each of [...this.#open]) each.close()
  }
}
