/**
 * Checks that the active controller refuses outdated requests of brokers (R9).
 *
 * Compares the epochs in requests with those that were committed before they were sent. Requests of an earlier broker
 * process, leadership or partition state must have no effect, and an unfenced broker must have read its own
 * registration. Only the leader of the quorum is checked, because others may have older metadata.
 */
import { Reader } from "../../../src/core/base/reader.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import type { Api, RequestOf, ResponseOf } from "../../../src/core/protocol/message.js"
import { alterPartition } from "../../../src/core/protocol/messages/alter-partition.js"
import { assignReplicasToDirs } from "../../../src/core/protocol/messages/assign-replicas-to-dirs.js"
import { brokerHeartbeat } from "../../../src/core/protocol/messages/broker-heartbeat.js"
import { decodeRequestHeader, decodeResponseHeader } from "../../../src/core/protocol/request-header.js"
import type { PartitionStates } from "../../checkers/cluster/partition-states.js"
import type { WireFrame } from "../../../src/core/sim/wire-tap.js"
import type { ClusterModel } from "./model.js"

export function decodeRequest<A extends Api>(api: A, frame: WireFrame): RequestOf<A> {
  const reader = new Reader(frame.bytes)
  decodeRequestHeader(reader)
  return api.request.read(reader, frame.version) as RequestOf<A>
}

export function decodeResponse<A extends Api>(api: A, frame: WireFrame): ResponseOf<A> {
  const reader = new Reader(frame.bytes)
  decodeResponseHeader(reader, api, frame.version)
  return api.response.read(reader, frame.version) as ResponseOf<A>
}

/** The outdated part of a request when it was sent: all of it, or its data about some partitions. */
interface TooOld {
  readonly whole: string | undefined
  readonly partitions: ReadonlyMap<string, string>
}

const asked = [brokerHeartbeat, alterPartition, assignReplicasToDirs] as const

export class RequestsWatch {
  readonly #tooOld = new WeakMap<WireFrame, TooOld>()
  /** By broker: the epoch in which it reported that it has read its registration. */
  readonly #caughtUp = new Map<number, number>()

  constructor(
    readonly model: ClusterModel,
    readonly states: PartitionStates,
    /** Name of the machine that leads the quorum. */
    readonly leader: () => string | undefined,
  ) {}

  check(frame: WireFrame): void {
    const api = asked.find(({ key }) => key === frame.api.key)
    if (api === undefined) return
    if (frame.request === undefined) this.#asked(api, frame)
    else if (frame.from === this.leader()) this.#answered(api, frame, frame.request)
  }

  #asked(api: (typeof asked)[number], frame: WireFrame): void {
    const { brokerId, brokerEpoch } = decodeRequest(api, frame)
    const known = this.states.brokerEpochOf(brokerId)
    const isOldEpoch = known !== undefined && brokerEpoch < known
    const whole = isOldEpoch
      ? `of broker ${brokerId} with the old broker epoch ${brokerEpoch} (now ${known})`
      : undefined
    const partitions = new Map<string, string>()
    if (api === alterPartition)
      for (const { topicId, partitions: proposals } of decodeRequest(alterPartition, frame).topics)
        for (const { partitionIndex, leaderEpoch, partitionEpoch } of proposals) {
          const key = `${topicId}/${partitionIndex}`
          const state = this.states.epochsOf(key)
          if (state === undefined) continue
          if (leaderEpoch < state.leaderEpoch || partitionEpoch < state.partitionEpoch)
            partitions.set(
              key,
              `about ${key} with leader epoch ${leaderEpoch} and partition epoch ${partitionEpoch} (now ${state.leaderEpoch} and ${state.partitionEpoch})`,
            )
        }
    if (whole !== undefined || partitions.size > 0) this.#tooOld.set(frame, { whole, partitions })
    if (api !== brokerHeartbeat) return
    const { currentMetadataOffset } = decodeRequest(brokerHeartbeat, frame)
    // Requests of earlier processes may arrive again.
    if (currentMetadataOffset >= brokerEpoch && brokerEpoch > (this.#caughtUp.get(brokerId) ?? -1))
      this.#caughtUp.set(brokerId, brokerEpoch)
  }

  #answered(api: (typeof asked)[number], frame: WireFrame, request: WireFrame): void {
    const tooOld = this.#tooOld.get(request)
    if (tooOld === undefined) return
    const answer = decodeResponse(api, frame)
    if (answer.errorCode !== Errors.NONE) return
    if (tooOld.whole !== undefined) this.#taken(frame, tooOld.whole)
    if (api !== alterPartition) return
    for (const { topicId, partitions } of decodeResponse(alterPartition, frame).topics)
      for (const { partitionIndex, errorCode } of partitions) {
        const what = tooOld.partitions.get(`${topicId}/${partitionIndex}`)
        if (what !== undefined && errorCode === Errors.NONE) this.#taken(frame, what)
      }
  }

  #taken(frame: WireFrame, what: string): void {
    this.model.violated(`outdated requests are refused (R9): ${frame.from} accepted a ${frame.api.name} ${what}`)
  }

  /**
   * The committed metadata says that the broker is unfenced. Heartbeats within one machine are not visible on the
   * network.
   */
  unfenced(brokerId: number, brokerEpoch: number): void {
    if (this.#caughtUp.get(brokerId) !== brokerEpoch)
      this.model.violated(
        `a broker is unfenced only after it has read its registration (R9): broker ${brokerId} never reported that it read registration ${brokerEpoch}`,
      )
  }
}
