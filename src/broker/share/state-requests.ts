/**
 * Sends calls to the share coordinators of other brokers. Calls of one turn of the event loop share a request if they
 * have the same broker, API and group. A call is not repeated here.
 */
import { Bag } from "../../core/base/bag.js"
import type { BrokerId, Uuid } from "../../core/base/ids.js"
import { failure, type ShareKey, type StateResult } from "../coordinator/share/contract.js"
import type { Env } from "../../core/env/env.js"
import { BrokerPeers } from "../../core/net/broker-peers.js"
import { type ConnectPeer, type PeerAddress, PeerError } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import type { StateOperation } from "./state-operations.js"

export interface StateRequestsOptions {
  readonly env: Env
  readonly connect: ConnectPeer
  readonly endpointOf: (brokerId: BrokerId) => PeerAddress | undefined
  readonly coordinatorOf: (key: ShareKey) => BrokerId
  /** `share.coordinator.write.timeout.ms` */
  readonly writeTimeoutMs: number
  readonly onBroken: (error: unknown) => void
}

interface Call {
  readonly key: ShareKey
  readonly fields: object
  /** Only the first result counts. */
  readonly resolve: (result: StateResult) => void
}

interface Request {
  readonly brokerId: BrokerId
  readonly operation: StateOperation
  readonly groupId: string
  readonly topics: Map<Uuid, Map<number, Call>>
  size: number
}

/** Limits the size of a request and of its response. */
export const callsPerRequestMax = 100
/** Added to the coordinator's own time limit. */
const travelMs = 2000

const callsOf = ({ topics }: Request): Call[] => [...topics.values()].flatMap((calls) => [...calls.values()])

export class StateRequests {
  readonly #peers: BrokerPeers
  /** Requests that still take calls. */
  #open = new Map<string, Request>()
  readonly #sent = new Bag<Request>()

  constructor(private readonly options: StateRequestsOptions) {
    this.#peers = new BrokerPeers(options)
  }

  send<Fields extends object, Result extends StateResult>(
    brokerId: BrokerId,
    operation: StateOperation<Fields, Result>,
    key: ShareKey,
    fields: Fields,
  ): Promise<Result> {
    const { groupId, topicId, partition } = key
    if (this.#open.size === 0) this.options.env.timers.soon(() => this.#sendOpen())
    const name = `${brokerId}:${operation.api.key}:${groupId}`
    let request = this.#open.get(name)
    // A response has one result for each partition.
    if (request !== undefined && (request.size >= callsPerRequestMax || request.topics.get(topicId)?.has(partition))) {
      this.#send(request)
      request = undefined
    }
    if (request === undefined) {
      request = { brokerId, operation: operation as StateOperation, groupId, topics: new Map(), size: 0 }
      this.#open.set(name, request)
    }
    const calls = request.topics.get(topicId) ?? new Map<number, Call>()
    request.topics.set(topicId, calls)
    request.size++
    const result = new Promise<StateResult>((resolve) => calls.set(partition, { key, fields, resolve }))
    return result as Promise<Result>
  }

  /** Ends the calls whose coordinator has moved. The former one may never respond. */
  abandonMoved(): void {
    const abandon = (request: Request) => {
      for (const { key, resolve } of callsOf(request))
        if (this.options.coordinatorOf(key) !== request.brokerId)
          resolve(request.operation.failed(failure(Errors.NOT_COORDINATOR)))
    }
    this.#open.forEach(abandon)
    this.#sent.each(abandon)
  }

  stop(): void {
    for (const request of this.#open.values()) fail(request, failure(Errors.NOT_COORDINATOR))
    this.#open.clear()
    this.#peers.close()
  }

  #sendOpen(): void {
    const requests = this.#open
    this.#open = new Map()
    for (const request of requests.values()) this.#send(request)
  }

  #send(request: Request): void {
    this.#exchange(request).catch(this.options.onBroken)
  }

  async #exchange(request: Request): Promise<void> {
    const { brokerId, operation, groupId } = request
    const peer = this.#peers.of(brokerId)
    if (peer === undefined) return fail(request, failure(Errors.COORDINATOR_NOT_AVAILABLE))
    const topics = [...request.topics].map(([topicId, calls]) => ({
      topicId,
      partitions: [...calls].map(([partition, { fields }]) => ({ partition, ...fields })),
    }))
    const place = this.#sent.add(request)
    try {
      const timeoutMs = this.options.writeTimeoutMs + travelMs
      const answer = await peer.request(operation.api, { groupId, topics }, { timeoutMs })
      answer.release()
      for (const { topicId, partitions } of answer.response.results)
        for (const { partition, ...fields } of partitions) {
          const calls = request.topics.get(topicId)
          const result = fields as StateResult
          calls?.get(partition)?.resolve(operation.fromResponse?.(result) ?? result)
          if (calls?.delete(partition)) request.size--
        }
      if (request.size > 0) fail(request, failure(Errors.INVALID_REQUEST, "The share coordinator returned no result."))
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      const message = `The share coordinator on broker ${brokerId} did not respond: ${error.message}`
      fail(request, failure(Errors.COORDINATOR_NOT_AVAILABLE, message))
    } finally {
      this.#sent.remove(place)
    }
  }
}

function fail(request: Request, result: StateResult): void {
  for (const { resolve } of callsOf(request)) resolve(request.operation.failed(result))
}
