/**
 * Finds the coordinator of a group or a transactional id and sends requests to it, on one or two connections.
 *
 * A broker responds to the requests of a connection in order, and it may respond to a join only when the other members
 * have joined too. So commits have a connection of their own and do not wait for this response.
 * Invariant: after `close` no request is in flight.
 */
import type { Env } from "../../core/env/env.js"
import { type PeerAddress, PeerError } from "../../core/net/peer.js"
import { Errors, errorByCode, errorName } from "../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import type { Cluster } from "./cluster.js"
import type { BrokerConnection } from "../connections/broker-connection.js"
import { denialOf } from "../connections/denial.js"
import { BrokerError, ClientError, ClosedError, ConnectionError, GroupError } from "../errors.js"

/** Selects the connection of a request. */
export type Lane = "membership" | "offsets" | "transaction"

const kinds = {
  group: { keyType: 0, name: "group", owner: "the consumer" },
  transaction: { keyType: 1, name: "transactional id", owner: "the producer" },
} as const

/** Asks a broker that is not silent, if there is one. False also if there is no answer. */
export async function hasOtherCoordinator(
  cluster: Cluster,
  kind: keyof typeof kinds,
  id: string,
  { host, port }: PeerAddress,
): Promise<boolean> {
  if (cluster.hasOneBroker) return false
  const request = { key: "", keyType: kinds[kind].keyType, coordinatorKeys: [id] }
  const response = await cluster.askAny(findCoordinator, request).catch((error: unknown) => {
    if (!(error instanceof ClientError)) throw error
  })
  const found = response?.coordinators[0]
  return found?.errorCode === Errors.NONE && (found.host !== host || found.port !== port)
}

export class Coordinator {
  #address: PeerAddress | undefined
  #finding: Promise<PeerAddress> | undefined
  readonly #peers = new Map<Lane, BrokerConnection>()
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    /** The group or the transactional id. */
    private readonly id: string,
    private readonly kind: keyof typeof kinds = "group",
    /** False: no request goes to this broker. */
    private readonly accepts?: (nodeId: number) => boolean,
  ) {}

  get isKnown(): boolean {
    return this.#address !== undefined
  }

  get #name(): string {
    return `${kinds[this.kind].name} ${this.id}`
  }

  #refusal(errorCode: number, what: string, detail: string | null): ClientError {
    return new (this.kind === "group" ? GroupError : BrokerError)(errorCode, what, detail)
  }

  /**
   * Sends a request to the coordinator. `take` reads the response before its memory is reused.
   * Errors: ConnectionError, after which the caller may retry; GroupError, or BrokerError for a transactional id, if
   * retrying does not help; AuthenticationError; ClosedError.
   */
  async ask<A extends Api, T>(
    lane: Lane,
    api: A,
    request: RequestInputOf<A>,
    timeoutMs: number,
    take: (response: ResponseOf<A>, version: number) => T,
  ): Promise<T> {
    const address = this.#address ?? (await this.#find())
    if (this.#isClosed) throw new ClosedError(kinds[this.kind].owner)
    try {
      const hasMoved = () => hasOtherCoordinator(this.cluster, this.kind, this.id, address)
      const peer = this.#peer(lane, address)
      const { response, version, release } = await peer.request(api, request, { timeoutMs, hasMoved })
      try {
        return take(response, version)
      } finally {
        release()
      }
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      if (error.code === "unsupported") throw this.#refusal(Errors.UNSUPPORTED_VERSION, this.#name, error.message)
      // Requests on the other connection would get no response either.
      if (address === this.#address) for (const peer of this.#peers.values()) peer.close()
      if (address === this.#address) this.#peers.clear()
      this.moved(address)
      throw denialOf(error) ?? new ConnectionError(`${this.#name}: ${error.message}`, error)
    }
  }

  /** The broker is no longer the coordinator. The next request looks it up again. */
  moved(address = this.#address): void {
    if (address !== this.#address) return
    this.#address = undefined
  }

  #peer(lane: Lane, address: PeerAddress): BrokerConnection {
    const known = this.#peers.get(lane)
    if (known !== undefined && known.address.host === address.host && known.address.port === address.port) return known
    known?.close()
    const peer = this.cluster.connect(address)
    this.#peers.set(lane, peer)
    return peer
  }

  #find(): Promise<PeerAddress> {
    this.#finding ??= this.#lookUp().finally(() => {
      this.#finding = undefined
    })
    return this.#finding
  }

  async #lookUp(): Promise<PeerAddress> {
    if (this.#isClosed) throw new ClosedError(kinds[this.kind].owner)
    const { coordinators } = await this.cluster.askAny(findCoordinator, {
      key: "",
      keyType: kinds[this.kind].keyType,
      coordinatorKeys: [this.id],
    })
    const { errorCode, errorMessage, nodeId, host, port } = coordinators[0] ?? {
      nodeId: -1,
      errorCode: Errors.COORDINATOR_NOT_AVAILABLE,
      errorMessage: null,
      host: "",
      port: 0,
    }
    if (errorCode !== Errors.NONE) {
      if (errorByCode(errorCode)?.name.endsWith("_AUTHORIZATION_FAILED"))
        throw this.#refusal(errorCode, this.#name, null)
      const what = `${this.#name}: its coordinator is not known`
      if (errorByCode(errorCode)?.retriable !== true) throw this.#refusal(errorCode, what, errorMessage)
      this.env.log.log("debug", what, { error: errorName(errorCode) })
      throw new ConnectionError(`${what}: ${errorByCode(errorCode)?.message}`)
    }
    if (this.accepts?.(nodeId) === false) throw new ConnectionError(`${this.#name}: its coordinator has changed`)
    this.#address = { host, port }
    return this.#address
  }

  close(): void {
    this.#isClosed = true
    for (const peer of this.#peers.values()) peer.close()
  }
}
