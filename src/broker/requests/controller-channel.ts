/**
 * Sends requests to the active controller, and repeats them until it responds or their time limit is over.
 *
 * The caller reports which node is the active controller. A request is repeated after a broken connection or
 * NOT_CONTROLLER, so it may be carried out twice. If this node is the active controller, the request does not use a
 * socket. Source: Kafka's NodeToControllerChannelManager.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { Pauses } from "../../core/env/waiting.js"
import { type ConnectPeer, type Peer, type PeerAddress, PeerError } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { alterMirror } from "../../core/protocol/messages/alter-mirror.js"
import { brokerHeartbeat } from "../../core/protocol/messages/broker-heartbeat.js"
import { brokerRegistration } from "../../core/protocol/messages/broker-registration.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { envelope } from "../../core/protocol/messages/envelope.js"
import { alterQueue } from "../../core/protocol/messages/queue-definitions.js"

/** Pause before another attempt if no change is known. */
export const controllerRetryMs = 50

export interface ActiveController {
  /** -1: unknown. */
  readonly leaderId: BrokerId
  /** The epoch of its leadership. */
  readonly epoch: number
  /** Undefined: unknown, or not needed because it is this node. */
  readonly address: PeerAddress | undefined
}

/** Handles requests on this node if it is the active controller. */
export type LocalController = <A extends Api>(api: A, request: RequestInputOf<A>) => Promise<ResponseOf<A>>

export interface ControllerChannelOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly connect: ConnectPeer
  /** Undefined: this node is not a controller. */
  readonly local: LocalController | undefined
}

/**
 * Responses of a connection come in order, and a late one ends it. So heartbeats have their own connection, and
 * requests of clients, which can take long, do not delay those of this broker.
 */
type Lane = "life" | "clients" | "partitions"

function laneOf({ key }: Api): Lane {
  if (key === brokerHeartbeat.key || key === brokerRegistration.key) return "life"
  return [envelope, createTopics, alterMirror, alterQueue].some((api) => api.key === key) ? "clients" : "partitions"
}

interface RequestOptions<A extends Api> {
  readonly timeoutMs: number
  readonly givesUp?: (waitedMs: number) => boolean
  /** Is sent instead of the request after an attempt without a response. */
  readonly repeated?: RequestInputOf<A>
}

export class ControllerChannel {
  #active: ActiveController = { leaderId: -1, epoch: -1, address: undefined }
  readonly #peers = new Map<Lane, Peer>()
  #closed = false
  /** They end when another controller is known. */
  readonly #pauses: Pauses

  constructor(private readonly options: ControllerChannelOptions) {
    this.#pauses = new Pauses(options.env.timers)
  }

  /**
   * The quorum has a new leader, or none. The same node can lead again after a restart; it does not remember earlier
   * requests, and after a power cut its connections look open.
   */
  onLeaderChanged(active: ActiveController): void {
    const { address, epoch } = active
    const { address: before } = this.#active
    const isSame = before?.host === address?.host && before?.port === address?.port
    if (!isSame || epoch !== this.#active.epoch) {
      for (const peer of this.#peers.values()) peer.close()
      this.#peers.clear()
    }
    this.#active = active
    if (active.leaderId !== -1) this.#pauses.wake()
  }

  /**
   * Sends the request to the active controller, and to its successors, until one responds. The request may be carried
   * out twice, because a connection can break after the controller has acted.
   *
   * Errors: PeerError of the last attempt after `timeoutMs` or `givesUp`; `closed` after `close`.
   */
  async request<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    { timeoutMs, givesUp, repeated = request }: RequestOptions<A>,
  ): Promise<ResponseOf<A>> {
    const { clock } = this.options.env
    const deadlineMs = clock.monotonicMs() + timeoutMs
    let last: PeerError | undefined
    let next = request
    for (;;) {
      const leftMs = deadlineMs - clock.monotonicMs()
      if (this.#closed) throw new PeerError("closed", "this node stops")
      if (leftMs <= 0 || givesUp?.(timeoutMs - leftMs))
        throw last ?? new PeerError("unreachable", "no controller is known")
      const asked = this.#active
      try {
        const response = await this.#ask(api, next, leftMs)
        if (response !== undefined && errorCodeOf(response) !== Errors.NOT_CONTROLLER) return response
        if (response !== undefined)
          last = new PeerError("unreachable", `node ${asked.leaderId} is not the active controller`)
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
        if (error.code === "unsupported" || error.code === "malformed") throw error
        last = error
        next = repeated
      }
      if (this.#active === asked || this.#active.leaderId === -1) await this.#pauses.pause(controllerRetryMs)
    }
  }

  async #ask<A extends Api>(api: A, request: RequestInputOf<A>, timeoutMs: number): Promise<ResponseOf<A> | undefined> {
    const { nodeId, local, connect } = this.options
    const { leaderId, address } = this.#active
    if (leaderId === nodeId && local !== undefined) return local(api, request)
    if (leaderId === -1 || address === undefined) return undefined
    const lane = laneOf(api)
    const peer = this.#peers.get(lane) ?? connect(address)
    this.#peers.set(lane, peer)
    // The memory of the response is not reused, because the content of an envelope is a view of it.
    return (await peer.request(api, request, { timeoutMs })).response
  }

  close(): void {
    this.#closed = true
    for (const peer of this.#peers.values()) peer.close()
    this.#pauses.wake()
  }
}

const errorCodeOf = (response: object): number =>
  "errorCode" in response && typeof response.errorCode === "number" ? response.errorCode : Errors.NONE
