/**
 * A small share consumer on a plain socket, which shows the result of each acknowledgement.
 *
 * It fetches all partitions of a queue from the leader of the first one. After any error it finds this leader again and
 * opens a new session. It sends no heartbeats.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { batchBaseOffset, batchLastOffset } from "../../src/core/protocol/batch-header.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { shareAcknowledge } from "../../src/core/protocol/messages/share-acknowledge.js"
import { shareFetch } from "../../src/core/protocol/messages/share-fetch.js"
import { batchesIn } from "../../src/core/protocol/record-batch.js"
import { type Address, ConnectionLost, WireClient, withClient } from "../../verify/harness/wire-client.js"
import { expect } from "../work.js"
import { newMemberId, numbers, type Queue, topicMetadata } from "./setup.js"

export interface Delivery {
  readonly partition: number
  readonly offset: number
  readonly count: number
}

/** For the first partition. */
export interface Acknowledgement {
  readonly offset: number
  readonly type: number
}

export interface PollOptions {
  readonly maxRecords: number
  readonly isStrict?: boolean
  readonly maxWaitMs?: number
}

const retryPauseMs = 10

/** One type for each record. Neighbours share a batch. */
function batchesOf(acknowledgements: readonly Acknowledgement[]) {
  const batches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = []
  for (const { offset, type } of acknowledgements) {
    const last = batches.at(-1)
    if (last?.lastOffset === offset - 1) {
      last.lastOffset = offset
      last.acknowledgeTypes.push(type)
    } else batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })
  }
  return batches
}

export class Worker {
  readonly memberId = newMemberId()
  /** Requests that have failed, and the reason of the last one. */
  readonly failures = { count: 0, last: "" }
  #client: WireClient | undefined
  #epoch = 0
  #asked = 0

  constructor(
    private readonly brokers: readonly Address[],
    private readonly queue: Queue,
  ) {}

  /** The acknowledgements are for records of the last poll. After an error there are no records. */
  async poll(options: PollOptions, acknowledgements: readonly Acknowledgement[] = []): Promise<Delivery[]> {
    const { maxRecords, isStrict = false, maxWaitMs = 100 } = options
    const answer = await this.#request((client) =>
      client.request(shareFetch, 2, {
        ...this.#fields(acknowledgements),
        maxWaitMs,
        minBytes: 1,
        maxBytes: 50 << 20,
        maxRecords,
        batchSize: maxRecords,
        shareAcquireMode: Number(isStrict),
        forgottenTopicsData: [],
      }),
    )
    const deliveries: Delivery[] = []
    for (const { partitionIndex: partition, acquiredRecords, records } of answer?.responses[0]?.partitions ?? []) {
      if (acquiredRecords.length === 0) continue
      const batches = [...batchesIn(records!)]
      const isCovered =
        batchBaseOffset(records!, batches[0]!.start) <= acquiredRecords[0]!.firstOffset &&
        batchLastOffset(records!, batches.at(-1)!.start) >= acquiredRecords.at(-1)!.lastOffset
      expect(isCovered, "a response lacks records that it has acquired")
      for (const { firstOffset, lastOffset, deliveryCount: count } of acquiredRecords)
        for (let offset = firstOffset; offset <= lastOffset; offset++) deliveries.push({ partition, offset, count })
    }
    return deliveries
  }

  /** True: the broker has confirmed them. False: they may count or not. */
  async acknowledge(acknowledgements: readonly Acknowledgement[]): Promise<boolean> {
    if (this.#epoch === 0) return false
    const send = (client: WireClient) => client.request(shareAcknowledge, 2, this.#fields(acknowledgements))
    return (await this.#request(send)) !== undefined
  }

  close(): void {
    this.#client?.close()
    this.#client = undefined
    this.#epoch = 0
  }

  #fields(acknowledgements: readonly Acknowledgement[]) {
    const { name, topicId, partitions } = this.queue
    const listed =
      this.#epoch === 0
        ? numbers(partitions).map((partitionIndex) => ({ partitionIndex, acknowledgementBatches: [] }))
        : [{ partitionIndex: 0, acknowledgementBatches: batchesOf(acknowledgements) }]
    const topics = this.#epoch > 0 && acknowledgements.length === 0 ? [] : [{ topicId, partitions: listed }]
    return { groupId: name, memberId: this.memberId, shareSessionEpoch: this.#epoch, topics }
  }

  async #request<Response extends Errored>(send: (client: WireClient) => Promise<Response>) {
    try {
      this.#client ??= await this.#connect()
      const response = await send(this.#client)
      this.#epoch++
      const errorCode = errorIn(response)
      if (errorCode === Errors.NONE) return response
      this.failures.last = `error ${errorCode}`
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error
      this.failures.last = error.message
    }
    this.failures.count++
    this.close()
    await sleep(retryPauseMs)
    return undefined
  }

  async #connect(): Promise<WireClient> {
    const asked = this.brokers[this.#asked++ % this.brokers.length]!
    const { brokers, topics } = await withClient(asked, (client) => topicMetadata(client, this.queue.name))
    const leaderId = topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === 0)?.leaderId
    const leader = brokers.find(({ nodeId }) => nodeId === leaderId)
    if (leader === undefined) throw new ConnectionLost("the partition has no leader")
    return WireClient.connect({ host: leader.host, port: leader.port })
  }
}

interface Errored {
  readonly errorCode: number
  readonly responses: readonly {
    readonly partitions: readonly { readonly errorCode: number; readonly acknowledgeErrorCode?: number }[]
  }[]
}

function errorIn({ errorCode, responses }: Errored): number {
  let found = errorCode
  for (const { partitions } of responses)
    for (const each of partitions) found ||= each.errorCode || (each.acknowledgeErrorCode ?? Errors.NONE)
  return found
}
