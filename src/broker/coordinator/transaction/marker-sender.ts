/**
 * Sends the results of transactions to the leaders of their partitions, which write them into their logs as markers.
 *
 * Results of the same moment share a request. When many requests to a broker are in flight, further results wait and
 * share the next one. A partition whose leader cannot be reached or refuses for a time is tried again, at its current
 * leader, until it has the marker or has been deleted.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import type { MetadataImage } from "../../metadata/image.js"
import { type ConnectPeer, type Peer, type PeerAddress, PeerError } from "../../../core/net/peer.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestInputOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { writeTxnMarkers } from "../../../core/protocol/messages/write-txn-markers.js"
import type { TopicPartitions } from "./transaction.js"

type Request = RequestInputOf<typeof writeTxnMarkers>
type Response = ResponseInputOf<typeof writeTxnMarkers>

/** The result of a transaction for all of its partitions. */
export interface TransactionResult {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isCommit: boolean
  readonly coordinatorEpoch: number
  readonly transactionVersion: number
  readonly partitions: TopicPartitions
}

export interface MarkerSenderOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly image: () => MetadataImage
  readonly connect: ConnectPeer
  readonly endpointOf: (brokerId: BrokerId) => PeerAddress | undefined
  /** Handles a request for partitions that this broker leads. */
  readonly writeHere: (request: Request) => Promise<Response>
  readonly onBroken: (error: unknown) => void
}

/** Pause before a partition is tried again. */
export const markerRetryMs = 50
const requestTimeoutMs = 30_000
/** Requests to one broker without a response. */
export const markerRequestsMax = 8
/** Partitions in one request. */
export const markersPerRequestMax = 10_000

interface Job extends TransactionResult {
  left: number
  readonly isWanted: () => boolean
  readonly done: () => void
}

interface Marker {
  readonly job: Job
  readonly topic: string
  readonly partition: number
}

interface Destination {
  waiting: Marker[]
  /** The markers of each request without a response. */
  readonly requests: Set<readonly Marker[]>
  isComing: boolean
  peer: Peer | undefined
}

export class MarkerSender {
  readonly #destinations = new Map<BrokerId, Destination>()
  #isStopped = false

  constructor(private readonly options: MarkerSenderOptions) {}

  /**
   * Calls `done` when every partition has the marker or does not exist any more. Stops without calling it when
   * `isWanted` returns false: another coordinator has taken over.
   */
  send(result: TransactionResult, isWanted: () => boolean, done: () => void): void {
    const markers: Marker[] = []
    const job: Job = { left: 0, isWanted, done, ...result }
    for (const { topic, partitionIds } of result.partitions)
      for (const partition of partitionIds) markers.push({ job, topic, partition })
    job.left = markers.length
    if (markers.length === 0) done()
    for (const marker of markers) this.#assign(marker)
  }

  /** Ends the wait for brokers that lead none of the partitions in their requests any more. They may be unreachable. */
  onMetadata(): void {
    const { topics } = this.options.image()
    for (const [brokerId, destination] of this.#destinations) {
      const isLed = ({ topic, partition }: Marker): boolean =>
        topics.get(topic)?.partitions[partition]?.leader === brokerId
      if (destination.requests.size === 0 || [...destination.requests].some((markers) => markers.some(isLed))) continue
      destination.peer?.close()
      destination.peer = undefined
    }
  }

  stop(): void {
    this.#isStopped = true
    for (const { peer } of this.#destinations.values()) peer?.close()
    this.#destinations.clear()
  }

  #assign(marker: Marker): void {
    if (this.#isStopped || !marker.job.isWanted()) return
    const { image } = this.options
    const partition = image().topics.get(marker.topic)?.partitions[marker.partition]
    if (partition === undefined) {
      this.#settle(marker)
      return
    }
    if (partition.leader < 0) {
      this.#retry(marker)
      return
    }
    let destination = this.#destinations.get(partition.leader)
    if (destination === undefined) {
      destination = { waiting: [], requests: new Set(), isComing: false, peer: undefined }
      this.#destinations.set(partition.leader, destination)
    }
    destination.waiting.push(marker)
    this.#sendSoon(partition.leader, destination)
  }

  #sendSoon(brokerId: BrokerId, destination: Destination): void {
    if (destination.isComing || destination.waiting.length === 0 || destination.requests.size >= markerRequestsMax)
      return
    destination.isComing = true
    this.options.env.timers.soon(() => {
      destination.isComing = false
      this.#sendWaiting(brokerId, destination).catch(this.options.onBroken)
    })
  }

  #settle({ job }: Marker): void {
    if (--job.left === 0) job.done()
  }

  #retry(marker: Marker): void {
    this.options.env.timers.after(markerRetryMs, () => this.#assign(marker))
  }

  async #sendWaiting(brokerId: BrokerId, destination: Destination): Promise<void> {
    const markers = destination.waiting.splice(0, markersPerRequestMax).filter(({ job }) => job.isWanted())
    if (this.#isStopped) return
    if (markers.length > 0) destination.requests.add(markers)
    this.#sendSoon(brokerId, destination)
    if (markers.length === 0) return
    const errors = await this.#request(brokerId, destination, requestFor(markers))
    destination.requests.delete(markers)
    this.#sendSoon(brokerId, destination)
    for (const marker of markers) this.#handle(marker, errors?.get(keyOf(marker.job, marker.topic, marker.partition)))
  }

  /** Returns the error codes by partition. Undefined: there was no response. */
  async #request(
    brokerId: BrokerId,
    destination: Destination,
    request: Request,
  ): Promise<ReadonlyMap<string, number> | undefined> {
    const { nodeId, writeHere, endpointOf, connect } = this.options
    if (brokerId === nodeId) return errorsOf(await writeHere(request))
    const address = endpointOf(brokerId)
    if (address === undefined) return undefined
    if (destination.peer?.address.host !== address.host || destination.peer.address.port !== address.port) {
      destination.peer?.close()
      destination.peer = connect(address)
    }
    try {
      const answer = await destination.peer.request(writeTxnMarkers, request, { timeoutMs: requestTimeoutMs })
      const errors = errorsOf(answer.response)
      answer.release()
      return errors
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return undefined
    }
  }

  #handle(marker: Marker, errorCode: number | undefined): void {
    const { job, topic, partition } = marker
    if (errorCode === Errors.NONE) {
      this.#settle(marker)
      return
    }
    const fields = { producerId: job.producerId, topic, partition, errorCode }
    if (errorCode === Errors.INVALID_PRODUCER_EPOCH) {
      // A later transaction of the producer has begun there, so this one has its marker.
      this.options.env.log.log("warn", "a partition has a later epoch of the producer than its transaction", fields)
      this.#settle(marker)
      return
    }
    if (errorCode === Errors.TRANSACTION_COORDINATOR_FENCED) {
      this.options.env.log.log("warn", "a partition has seen a later coordinator of the transaction", fields)
      return
    }
    this.#retry(marker)
  }
}

const keyOf = ({ producerId }: { readonly producerId: number }, topic: string, partition: number): string =>
  `${producerId}/${partition}/${topic}`

function errorsOf({ markers }: Response): ReadonlyMap<string, number> {
  const errors = new Map<string, number>()
  for (const marker of markers)
    for (const { name, partitions } of marker.topics)
      for (const { partitionIndex, errorCode } of partitions) errors.set(keyOf(marker, name, partitionIndex), errorCode)
  return errors
}

function requestFor(markers: readonly Marker[]): Request {
  const jobs = new Map<Job, Map<string, number[]>>()
  for (const { job, topic, partition } of markers) {
    let topics = jobs.get(job)
    if (topics === undefined) jobs.set(job, (topics = new Map()))
    const partitions = topics.get(topic)
    if (partitions === undefined) topics.set(topic, [partition])
    else partitions.push(partition)
  }
  return {
    markers: [...jobs].map(([job, topics]) => ({
      producerId: job.producerId,
      producerEpoch: job.producerEpoch,
      transactionResult: job.isCommit,
      coordinatorEpoch: job.coordinatorEpoch,
      transactionVersion: job.transactionVersion,
      topics: [...topics].map(([name, partitionIndexes]) => ({ name, partitionIndexes })),
    })),
  }
}
