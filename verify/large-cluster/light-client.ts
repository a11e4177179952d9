/**
 * A client that needs little memory, so that thousands fit into one process: the leaders of one topic, and a connection
 * to each broker that it uses.
 *
 * It asks a bootstrap server for the metadata of its topic, and asks again after an error, when a response is late, and
 * when the metadata is old. It gives up a request as soon as it knows a newer leader.
 */
import { type Uuid, zeroUuid } from "../../src/core/base/ids.js"
import type { Env, Timer } from "../../src/core/env/env.js"
import type { Api, RequestInputOf, ResponseOf } from "../../src/core/protocol/message.js"
import { metadata } from "../../src/core/protocol/messages/metadata.js"
import { WireConnection } from "../harness/wire-connection.js"
import type { KnownLeader } from "../workloads/cluster/cluster-client.js"
import { type Address, brokerPort } from "../workloads/cluster/model.js"

/** As `retry.backoff.ms`, `request.timeout.ms` and `metadata.max.age.ms` of Kafka's clients. */
export const retryBackoffMs = 100
export const requestTimeoutMs = 30_000
const metadataAgeMsMax = 300_000
/** After this time without a response, the client asks for metadata, or asks another broker for it. */
export const lateMs = 500

export interface ClientHome {
  readonly env: Env
  readonly bootstrap: readonly Address[]
  violated(what: string): void
}

interface Leader extends KnownLeader {
  /** Undefined: the partition has no leader. */
  readonly host: string | undefined
}

export class LightClient {
  topicId: Uuid = zeroUuid
  readonly #leaders = new Map<number, Leader>()
  /** By host. */
  readonly #connections = new Map<string, Promise<WireConnection | undefined>>()
  #refreshing: Promise<void> | undefined
  /** Index of the bootstrap server that is asked for metadata. It changes when that server fails. */
  #server: number

  constructor(
    private readonly home: ClientHome,
    readonly topic: string,
    private readonly partitions: readonly number[],
  ) {
    this.#server = home.env.random.int(home.bootstrap.length)
    this.#refreshAfter(home.env.random.int(metadataAgeMsMax))
  }

  #refreshAfter(ms: number): void {
    this.home.env.timers.after(ms, () => {
      void this.refresh()
      this.#refreshAfter(metadataAgeMsMax)
    })
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.home.env.timers.after(ms, resolve))
  }

  /** Asks one server after the other until one responds. Simultaneous callers share the result. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined
    })
    return this.#refreshing
  }

  async #refresh(): Promise<void> {
    const { bootstrap } = this.home
    while (!(await this.#refreshFrom(bootstrap[this.#server]!))) this.#server = (this.#server + 1) % bootstrap.length
  }

  /** Uses a connection of its own, because the others may have waiting requests. False: there is no response. */
  async #refreshFrom({ host }: Address): Promise<boolean> {
    const connecting = this.#connect(host)
    const request: RequestInputOf<typeof metadata> = {
      topics: [{ name: this.topic, topicId: zeroUuid }],
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: false,
      includeClusterAuthorizedOperations: false,
    }
    const asking = connecting.then((connection) => connection?.send(metadata, metadata.maxVersion, request, lateMs))
    const answer = await Promise.race([asking, this.pause(lateMs)])
    void connecting.then((connection) => connection?.close())
    if (!answer?.ok) return false
    const { brokers, topics } = answer.value
    for (const index of this.partitions) {
      const found = topics[0]!.partitions[index]
      if (found === undefined || found.leaderEpoch < (this.#leaders.get(index)?.leaderEpoch ?? 0)) continue
      const { leaderId, leaderEpoch } = found
      this.topicId = topics[0]!.topicId
      this.#leaders.set(index, { leaderId, leaderEpoch, host: brokers.find(({ nodeId }) => nodeId === leaderId)?.host })
    }
    return true
  }

  /**
   * Sends a request to the leader of the partition until `take` accepts the response. After `waitMs` the response is
   * expected, and `lateMs` later it is late.
   */
  async untilAccepted<A extends Api>(
    partition: number,
    api: A,
    request: () => RequestInputOf<A>,
    waitMs: number,
    take: (response: ResponseOf<A>) => boolean,
  ): Promise<void> {
    for (;;) {
      const leader = this.#leaders.get(partition)
      if (leader?.host !== undefined) {
        const response = await this.#unlessReplaced(partition, leader, waitMs, this.#ask(leader.host, api, request()))
        if (response !== undefined && take(response)) return
      }
      if (!this.#isReplaced(partition, leader)) await this.refresh()
      if (!this.#isReplaced(partition, leader)) await this.pause(retryBackoffMs)
    }
  }

  #isReplaced(partition: number, leader: Leader | undefined): boolean {
    return this.#leaders.get(partition)?.leaderId !== leader?.leaderId
  }

  #unlessReplaced<T>(partition: number, leader: Leader, waitMs: number, asking: Promise<T>): Promise<T | undefined> {
    const { timers } = this.home.env
    return new Promise((resolve) => {
      let timer: Timer | undefined
      const check = async (): Promise<void> => {
        await this.refresh()
        if (timer === undefined) return
        if (!this.#isReplaced(partition, leader)) timer = timers.after(lateMs, () => void check())
        else {
          this.#disconnect(leader.host!)
          resolve(undefined)
        }
      }
      timer = timers.after(waitMs + lateMs, () => void check())
      void asking.then((response) => {
        timer?.cancel()
        timer = undefined
        resolve(response)
      })
    })
  }

  /** Undefined: there is no response. */
  async #ask<A extends Api>(host: string, api: A, request: RequestInputOf<A>): Promise<ResponseOf<A> | undefined> {
    let connecting = this.#connections.get(host)
    if (connecting === undefined) this.#connections.set(host, (connecting = this.#connect(host)))
    const connection = await connecting
    const answer = await connection?.send(api, api.maxVersion, request, requestTimeoutMs)
    if (answer?.ok) return answer.value
    if (this.#connections.get(host) === connecting) this.#disconnect(host)
    return undefined
  }

  #disconnect(host: string): void {
    void this.#connections.get(host)?.then((connection) => connection?.close())
    this.#connections.delete(host)
  }

  #connect(host: string): Promise<WireConnection | undefined> {
    return connectTo(this.home, host)
  }
}

/** Undefined: the broker cannot be reached. */
export const connectTo = ({ env, violated }: ClientHome, host: string): Promise<WireConnection | undefined> =>
  WireConnection.connect(env, { host, port: brokerPort }, { name: "client", violated, timedOut: () => {} })
