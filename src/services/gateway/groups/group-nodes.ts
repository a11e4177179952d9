/** Finds the node that serves a group, and keeps the connections on which this node forwards requests. */
import { Buffer } from "node:buffer"
import { capabilitiesOf, capabilityQuestion } from "../../../client/cluster/capabilities.js"
import { hasOtherCoordinator } from "../../../client/cluster/coordinator.js"
import type { BrokerConnection } from "../../../client/connections/broker-connection.js"
import { ClientError } from "../../../client/errors.js"
import { Lookup } from "../../../client/cluster/lookup.js"
import { parseBootstrap } from "../../../client/options/options.js"
import type { Env } from "../../../core/env/env.js"
import { type PeerAddress, PeerError } from "../../../core/net/peer.js"
import { Errors, errorName } from "../../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../core/protocol/message.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { findCoordinator } from "../../../core/protocol/messages/find-coordinator.js"
import {
  type ForwardedRequest,
  type ForwardedResponse,
  forwardHttp,
} from "../../../core/protocol/messages/forward-http.js"
import type { GatewayAccess } from "../callers/access.js"
import { GroupMoved } from "./group-problems.js"

/** `anywhere`: the coordinator has no HTTP API, so each node serves the group like a separate gateway. */
export type Place = PeerAddress | "here" | "anywhere"

/** How long a place is used before it is looked up again. */
const placeAgeMsMax = 1_000
const lookUpMsMax = 2_000
/** Each request in progress has its own connection, because a broker responds in order. So many are kept afterwards. */
const idleConnectionsMax = 64

export class GroupNodes {
  /** Whether the cluster had brokers of other nodes at the last look. */
  hasOthers = false
  readonly #lookup: Lookup | undefined
  readonly #places = new Map<string, Promise<Place>>()
  #placesUntilMs = 0
  readonly #idle: BrokerConnection[] = []

  constructor(
    private readonly env: Env,
    /** Undefined: the node has no login of its own, so it is the only one. */
    own: GatewayAccess["own"],
    private readonly brokerIds: readonly number[],
  ) {
    this.#lookup = own && new Lookup(env, parseBootstrap(own.bootstrap), lookUpMsMax, own.security)
  }

  /** Errors: GroupMoved. */
  placeOf(group: string): Promise<Place> {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs >= this.#placesUntilMs) {
      this.#places.clear()
      this.#placesUntilMs = nowMs + placeAgeMsMax
    }
    const place =
      this.#places.get(group) ??
      this.#lookUp(group).catch((error: unknown) => {
        throw error instanceof ClientError ? new GroupMoved(group, error.message) : error
      })
    this.#places.set(group, place)
    return place
  }

  forget(group: string): void {
    this.#places.delete(group)
  }

  /** Asks only the own brokers and the coordinator, so that no other node can delay the request. */
  async #lookUp(group: string): Promise<Place> {
    if (this.#lookup === undefined) return "here"
    const { cluster } = this.#lookup
    const { brokers } = await cluster.askAny(describeCluster, capabilityQuestion)
    this.hasOthers = brokers.some(({ brokerId }) => !this.brokerIds.includes(brokerId))
    if (!this.hasOthers) return "here"
    const { coordinators } = await cluster.askAny(findCoordinator, { key: "", keyType: 0, coordinatorKeys: [group] })
    const { errorCode, nodeId, host, port } = coordinators[0]!
    if (errorCode !== Errors.NONE) throw new GroupMoved(group, `its coordinator is unknown (${errorName(errorCode)})`)
    if (this.brokerIds.includes(nodeId)) return "here"
    const { forwardsHttp } = await this.#ask(
      { host, port },
      group,
      describeCluster,
      capabilityQuestion,
      lookUpMsMax,
      capabilitiesOf,
    )
    return forwardsHttp ? { host, port } : "anywhere"
  }

  /** Errors: GroupMoved. */
  send(to: PeerAddress, group: string, request: ForwardedRequest, timeoutMs: number): Promise<ForwardedResponse> {
    return this.#ask(to, group, forwardHttp, request, timeoutMs, (response) => ({
      ...response,
      headers: Buffer.from(response.headers),
      body: Buffer.from(response.body),
    }))
  }

  /** `take` reads the response before its memory is used again. */
  async #ask<A extends Api, T>(
    to: PeerAddress,
    group: string,
    api: A,
    request: RequestInputOf<A>,
    timeoutMs: number,
    take: (response: ResponseOf<A>) => T,
  ): Promise<T> {
    const index = this.#idle.findLastIndex(({ address }) => address.host === to.host && address.port === to.port)
    const { cluster } = this.#lookup!
    const hasMoved = () => hasOtherCoordinator(cluster, "group", group, to)
    const peer = index < 0 ? cluster.connect(to) : this.#idle.splice(index, 1)[0]!
    try {
      const { response, release } = await peer.request(api, request, { timeoutMs, hasMoved })
      const taken = take(response)
      release()
      if (this.#idle.push(peer) > idleConnectionsMax) this.#idle.shift()!.close()
      return taken
    } catch (error) {
      peer.close()
      throw error instanceof PeerError ? new GroupMoved(group, error.message) : error
    }
  }

  close(): void {
    for (const peer of this.#idle.splice(0)) peer.close()
    this.#lookup?.close()
  }
}
