/**
 * The connections of a client to its brokers: shares them, and detects brokers that no longer respond.
 *
 * A machine that loses power does not close its connections. So if a broker does not respond for some time, a request
 * on a new connection checks whether it is still there. If it is not, all its requests fail immediately and can be
 * retried elsewhere. A broker that is only slow passes this check.
 */
import type { Env } from "../../core/env/env.js"
import { BufferPool } from "../../core/base/buffer-pool.js"
import { SharedReceiveBuffer } from "../../core/net/frame-reader.js"
import type { PeerAddress, PeerError } from "../../core/net/peer.js"
import type { ConnectionOptions } from "../../core/net/open-connection.js"
import { PeerConnection } from "../../core/net/peer-connection.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import { inBackground } from "../background.js"
import { BrokerConnection, silentMsMin } from "./broker-connection.js"
import type { Observer } from "../tracing/observer.js"
import { ResponseWatchdog } from "./response-watchdog.js"
import { describeError, placeOf, type UnreachableAddresses } from "./unreachable-addresses.js"

/** Memory of responses that is kept for later ones. */
const pooledBytesMax = 16 << 20
/** How long a broker may send nothing while requests are in flight before it is checked. */
const quietMsMax = 2_000
/** How long a broker has to pass the check. It may have a long queue of requests. */
const checkMsMax = 4_000
/** How long a machine has to accept a connection, which does not depend on that queue: two attempts of TCP. */
const acceptMsMax = 2_000
/** Time between log lines about time-outs. */
const warningIntervalMs = 30_000

export class Connections {
  readonly #shared = new Map<string, BrokerConnection>()
  readonly #open = new Set<PeerConnection>()
  /** Addresses of brokers that are being checked. */
  readonly #checked = new Set<string>()
  /** Addresses that did not pass their last check. */
  readonly #silent = new Set<string>()
  readonly #options: ConnectionOptions

  #isClosed = false
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly env: Env,
    clientId: string,
    private readonly requestTimeoutMs: number,
    private readonly observer: Observer,
    private readonly unreachable: UnreachableAddresses,
    security?: ConnectionSecurity,
  ) {
    const pool = new BufferPool(pooledBytesMax, env.buffers?.overwrites)
    this.#options = { env, clientId, security, shared: new SharedReceiveBuffer(), pool }
  }

  /** Returns the connection of this name. Opens a new one if the address has changed. */
  shared(name: string, address: PeerAddress, ignoresProgress = false): BrokerConnection {
    const known = this.#shared.get(name)
    if (known !== undefined && placeOf(known.address) === placeOf(address)) return known
    known?.close()
    const made = this.connect(address, ignoresProgress)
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
  connect(address: PeerAddress, ignoresProgress = false): BrokerConnection {
    const quietMs = Math.min(quietMsMax, this.requestTimeoutMs)
    const place = placeOf(address)
    const options = { ignoresProgress, watcher: this.observer.watcher, ...this.#options }
    const connection = new BrokerConnection(address, options, this.observer.request, {
      watch: new ResponseWatchdog(this.env, quietMs, () => {
        // A broker that throttles this connection (quota) is there and responds later.
        if (connection.quietUntilMs <= this.env.clock.monotonicMs())
          inBackground(this.env, "checking whether a broker responds", this.#check(address))
      }),
      heard: () => {
        if (this.#silent.size > 0) this.#silent.delete(place)
        this.unreachable.heard(place)
      },
      failed: (error) => {
        if (this.#open.has(connection) && !this.#isClosed)
          this.unreachable.failed(place, describeError(error, address), error.code === "timed out")
      },
      timedOut: ({ message }) => this.#warn(message),
      replaced: () => this.#onReplaced(place),
      closed: () => this.#open.delete(connection),
    })
    this.#open.add(connection)
    return connection
  }

  /** The addresses that did not pass their last check, or whose responses are overdue. */
  silentPlaces(): Set<string> {
    const places = new Set(this.#silent)
    for (const each of this.#open)
      if (each instanceof BrokerConnection && each.isSilent) places.add(placeOf(each.address))
    return places
  }

  /** Whether a broker currently throttles this client because of a quota. */
  get mustBeQuiet(): boolean {
    const nowMs = this.env.clock.monotonicMs()
    return [...this.#open].some(({ quietUntilMs }) => quietUntilMs > nowMs)
  }

  async #check(address: PeerAddress): Promise<void> {
    const name = placeOf(address)
    if (this.#isClosed || this.#checked.has(name)) return
    this.#checked.add(name)
    const progressMs = this.#progressMs(name)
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
    if (this.#isClosed || isThere) return
    // A transfer can fill a slow link, so that the check does not get through.
    if (this.#progressMs(name) > progressMs) return
    this.#silent.add(name)
    for (const each of this.#to(name)) each.giveUp()
  }

  #to(name: string): PeerConnection[] {
    return [...this.#open].filter(({ address }) => placeOf(address) === name)
  }

  #progressMs(name: string): number {
    return Math.max(...this.#to(name).map((each) => each.progressMs()))
  }

  #onReplaced(place: string): void {
    this.#warn(`${place} responds only on new connections: a proxy or firewall has probably dropped the old ones`)
    // Otherwise the next attempt would take another one. Those that are not shared can have a session at the broker.
    for (const each of this.#shared.values()) if (each.idleMs >= silentMsMin) each.giveUp()
  }

  #warn(reason: string): void {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - this.#warnedMs < warningIntervalMs) return
    this.#warnedMs = nowMs
    this.env.log.log("warn", `a request has timed out, and its connection is replaced: ${reason}`)
  }

  close(): void {
    this.#isClosed = true
    for (const each of [...this.#open]) each.close()
  }
}
