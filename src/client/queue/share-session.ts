/**
 * The share session of a member with one broker: sends its fetches and acknowledgements.
 *
 * A fetch that carries acknowledgements does not wait for records. Acknowledgements that come while a fetch waits are
 * sent behind it on the same connection. Ottla's broker then ends the wait. Apache Kafka does not, so a fetch waits
 * only briefly while the session has locks. Invariant: at most one fetch and one set of acknowledgements are in flight.
 */
import type { Uuid } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { type PeerAnswer, PeerError } from "../../core/net/peer.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { shareAcknowledge } from "../../core/protocol/messages/share-acknowledge.js"
import { shareFetch, type TenantReport } from "../../core/protocol/messages/share-fetch.js"
import { nextSessionEpoch } from "../../core/protocol/session-epochs.js"
import { inBackground } from "../background.js"
import type { Cluster } from "../cluster/cluster.js"
import type { BrokerConnection } from "../connections/broker-connection.js"
import { denialOf, denialPauseMs } from "../connections/denial.js"
import { BrokerError, ClientError } from "../errors.js"
import type { AcquiredRange } from "./acquired-records.js"
import type { DetachedLocks } from "./detached-locks.js"
import type { FetchWaits } from "./fetch-plan.js"
import { Ack, type Lock } from "./lock.js"
import { noShareGroups } from "./share-membership.js"
import { type AcknowledgementBatch, leaderErrors, SharePartition } from "./share-partition.js"
import type { TenantReports } from "./tenant-reports.js"

export interface SessionHost {
  readonly env: Env
  readonly cluster: Cluster
  readonly group: string
  readonly memberId: string
  readonly maxBytes: number
  readonly waits: FetchWaits
  /** How long Ottla's broker keeps the locks of a queue after the connection has closed. */
  readonly keepLocksMs: number
  readonly detached: DetachedLocks
  readonly reports: TenantReports
  /** What other brokers have reported. Undefined: the member needs no reports. */
  otherTenants(session: ShareSession, nowMs: number): TenantReport[] | undefined
  /** The bytes may be kept. `sinceMs`: the locks have not begun before this time. */
  acquired(partition: SharePartition, bytes: Buffer, ranges: readonly AcquiredRange[], sinceMs: number): void
  /** Duration of new and renewed locks, as the brokers have reported it. */
  lockMs: number
  /** Something can be sent, or a request has ended. */
  stir(): void
  /** The leaders of partitions may have changed. */
  moved(): void
  /** The member cannot read at the moment. It continues to try. */
  failed(error: unknown): void
}

type Answer = ResponseOf<typeof shareFetch> | ResponseOf<typeof shareAcknowledge>
type Listed = Map<SharePartition, AcknowledgementBatch[]>

const openingEpoch = 0
const closingEpoch = -1
const recordLimitMode = 1
/** The first version with a strict limit of records and with renewals. */
const versionMin = 2
/** While the session has locks, a fetch waits for a part of the time since the last records, within these limits. */
const lockedWait = { part: 1 / 4, leastMs: 10, mostMs: 100 }

const keyOf = (topicId: Uuid, index: number): string => `${topicId}/${index}`

export class ShareSession {
  /** The number of records that the fetch in flight may acquire. Undefined: there is no such fetch. */
  asked: number | undefined
  /** The last fetch has got all records that it has asked for, or all that were due. So there are probably more. */
  isFull = false
  /** When the last fetch for records was sent. */
  fetchedMs = Number.NEGATIVE_INFINITY
  /** When the last fetch was sent that has found neither a record nor an error. */
  emptyMs = Number.NEGATIVE_INFINITY
  /** Number of fetches for records that have ended, except those that have left all places to other brokers. */
  fetches = 0
  /** No fetch is sent before this time. */
  fetchAtMs = 0
  /** No acknowledgement is sent before this time. */
  acknowledgeAtMs = 0
  assignedCount = 0
  readonly partitions = new Map<string, SharePartition>()
  readonly #queued = new Set<SharePartition>()
  /** Partitions that may have to be added to the broker's session or removed from it. */
  readonly #changed = new Set<SharePartition>()
  /** Partitions that may have locks. */
  readonly #locked = new Set<SharePartition>()
  #epoch = openingEpoch
  #acquiredMs = 0
  #sentMs = 0
  /** How long the last fetch was allowed to wait. */
  #waitMs = 0
  #acknowledging: Listed | undefined
  #connection: BrokerConnection | undefined
  #isClosed = false

  constructor(
    private readonly host: SessionHost,
    readonly nodeId: number,
  ) {}

  partitionOf(topic: string, topicId: Uuid, index: number): SharePartition {
    const key = keyOf(topicId, index)
    let partition = this.partitions.get(key)
    if (partition === undefined) {
      const enqueue = (queued: SharePartition): void => {
        this.#queued.add(queued)
        this.host.stir()
      }
      partition = new SharePartition(topic, topicId, index, enqueue, (lock) => this.host.detached.adopt(lock))
      this.partitions.set(key, partition)
    }
    return partition
  }

  /** From now on, the session fetches from these partitions. */
  assign(assigned: ReadonlySet<SharePartition>): void {
    this.assignedCount = 0
    for (const [key, partition] of this.partitions) {
      partition.isAssigned = assigned.has(partition)
      if (partition.isAssigned) this.assignedCount++
      if (partition.isAssigned !== partition.isInSession) this.#changed.add(partition)
      else if (!partition.isAssigned && partition.locks.size === 0 && this.isIdle) this.partitions.delete(key)
    }
  }

  get isIdle(): boolean {
    return this.asked === undefined && this.#acknowledging === undefined
  }

  /** A request that may carry acknowledgements is in flight. */
  get isConfirming(): boolean {
    return this.#acknowledging !== undefined || (this.asked !== undefined && this.#waitMs === 0)
  }

  get hasAcknowledgements(): boolean {
    return this.#queued.size > 0
  }

  /** The waiting acknowledgements, if there are any, can travel with a fetch. */
  canFetch(nowMs: number): boolean {
    if (!this.isIdle || this.assignedCount === 0 || nowMs < this.fetchAtMs) return false
    if (this.#epoch === openingEpoch || nowMs < this.acknowledgeAtMs) return true
    // A fetch with renewals returns no records, and each partition of a fetch becomes part of the session.
    for (const partition of this.#queued) if (!partition.isAssigned || partition.hasRenewals) return false
    return true
  }

  fetch(maxRecords: number, waitMs: number, nowMs: number): void {
    this.#run(this.#fetch(maxRecords, waitMs, nowMs))
  }

  askForReport(nowMs: number): void {
    this.#run(this.#fetch(0, 0, nowMs, false))
  }

  /** The broker has responded to the first fetch of the session. */
  get isOpen(): boolean {
    return this.#epoch > openingEpoch + 1 || (this.#epoch !== openingEpoch && this.asked === undefined)
  }

  /** Opens the session without acquiring records, if that is possible now. */
  open(nowMs: number): void {
    if (this.#epoch === openingEpoch && this.canFetch(nowMs)) this.fetch(0, 0, nowMs)
  }

  /** Finds out whether the connection and the leaders are still the same, unless a fetch since `sinceMs` has. */
  probe(sinceMs: number, nowMs: number): void {
    if (this.#sentMs <= sinceMs && this.canFetch(nowMs)) this.fetch(0, 0, nowMs)
  }

  /** Sends the waiting acknowledgements without a fetch, if that is possible now. */
  acknowledge(nowMs: number): void {
    for (const partition of this.#queued) if (partition.dropLost()) this.#queued.delete(partition)
    if (this.#queued.size === 0 || this.#acknowledging !== undefined || nowMs < this.acknowledgeAtMs) return
    if (this.#epoch === openingEpoch) {
      if (this.asked === undefined) this.fetch(0, 0, nowMs)
    } else if (this.asked === undefined || this.#waitMs > 0) this.#run(this.#acknowledge(nowMs))
  }

  /** Asks the broker to end a fetch that may wait for more than `waitMs`. */
  interrupt(nowMs: number, waitMs = 0): void {
    if (this.asked !== undefined && this.#waitMs > waitMs && this.#acknowledging === undefined)
      this.#run(this.#acknowledge(nowMs))
  }

  #run(request: Promise<void>): void {
    const { env, stir, failed } = this.host
    inBackground(env, "sending a request of a queue", request.finally(stir), (error) =>
      failed(new ClientError("INTERNAL", `the queue cannot continue: ${String(error)}`, false, error)),
    )
  }

  async #fetch(maxRecords: number, waitMs: number, nowMs: number, mayAcknowledge = true): Promise<void> {
    const { group: groupId, memberId, maxBytes, cluster } = this.host
    const opens = this.#epoch === openingEpoch
    if (opens) this.#connect()
    const acknowledged: Listed =
      opens || !mayAcknowledge || nowMs < this.acknowledgeAtMs ? new Map() : this.#takeAcknowledgements()
    const listed: Listed = new Map(acknowledged)
    const forgotten: Listed = new Map()
    for (const partition of opens ? this.partitions.values() : this.#changed) {
      const wasInSession = partition.isInSession && !opens
      if (partition.isAssigned && !wasInSession && !listed.has(partition)) listed.set(partition, [])
      if (!partition.isAssigned && wasInSession) forgotten.set(partition, [])
      partition.isInSession = partition.isAssigned
    }
    this.#changed.clear()
    const wantedMs = opens && maxRecords > 0 ? Math.max(waitMs, this.host.waits.openingMs) : waitMs
    const maxWaitMs = acknowledged.size > 0 ? 0 : Math.min(wantedMs, this.#waitMsMax(nowMs))
    const otherTenants = this.host.otherTenants(this, nowMs)
    const request = {
      ...{ groupId, memberId, shareSessionEpoch: this.#nextEpoch(), maxWaitMs, minBytes: 1, maxBytes, maxRecords },
      ...{ batchSize: maxRecords, shareAcquireMode: recordLimitMode, isRenewAck: false, topics: topicsOf(listed) },
      ...{
        keepLocksMs: this.host.keepLocksMs,
        wantsTenants: otherTenants !== undefined,
        otherTenants: otherTenants ?? [],
      },
      forgottenTopicsData: topicsOf(forgotten).map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ partitionIndex }) => partitionIndex),
      })),
    }
    this.asked = maxRecords
    if (maxRecords > 0) this.fetchedMs = nowMs
    this.#sentMs = nowMs
    this.#waitMs = maxWaitMs
    let answer: PeerAnswer<typeof shareFetch>
    try {
      const timeoutMs = cluster.options.requestTimeoutMs + maxWaitMs
      answer = await this.#peer.request(shareFetch, request, { timeoutMs, hasMoved: this.#hasMoved })
      if (answer.version < versionMin) throw new PeerError("unsupported", "it has only version 1 of ShareFetch")
    } catch (error) {
      this.isFull = false
      if (maxRecords > 0) this.fetches++
      this.#reported([])
      return this.#disconnected(error, acknowledged)
    } finally {
      this.asked = undefined
    }
    const count = this.#isAccepted(answer.response, acknowledged) ? this.#take(answer.response, acknowledged, nowMs) : 0
    if (opens && this.isOpen) this.host.detached.claimAll()
    const { tenants } = answer.response
    this.#reported(this.fetchAtMs > nowMs ? [] : tenants)
    const hasReady = tenants.some(({ isReady }) => isReady)
    if (maxRecords > 0) this.isFull = count >= maxRecords || (count > 0 && hasReady)
    if (maxRecords > 0 && (count > 0 || !hasReady)) this.fetches++
    if (maxRecords > 0 && count === 0 && !hasReady && this.fetchAtMs <= nowMs) this.emptyMs = nowMs
    if (count === 0) answer.release()
    else this.#acquiredMs = this.host.env.clock.monotonicMs()
  }

  #reported(tenants: readonly TenantReport[]): void {
    const held: Lock[] = []
    // The broker has not counted a job whose result is being sent.
    if (tenants.length > 0)
      for (const { locks } of this.#locked) for (const lock of locks.values()) if (!lock.awaitsResult) held.push(lock)
    this.host.reports.set(this, tenants, held, this.host.env.clock.monotonicMs())
  }

  readonly #hasMoved = (): Promise<boolean> => {
    const fetched = [...this.partitions.values()].filter(({ isInSession }) => isInSession)
    return this.host.cluster.hasOtherLeader(
      this.nodeId,
      fetched.map(({ topic, index }) => ({ topic, partition: index })),
    )
  }

  #waitMsMax(nowMs: number): number {
    const { part, leastMs, mostMs } = lockedWait
    for (const partition of this.#locked)
      if (partition.locks.size === 0) this.#locked.delete(partition)
      else return Math.min(mostMs, Math.max(leastMs, Math.ceil((nowMs - this.#acquiredMs) * part)))
    return Number.POSITIVE_INFINITY
  }

  /** Returns the number of acquired offsets. */
  #take(response: ResponseOf<typeof shareFetch>, acknowledged: Listed, sentMs: number): number {
    let count = 0
    let hasError = false
    for (const { topicId, partitions } of response.responses)
      for (const each of partitions) {
        const partition = this.partitions.get(keyOf(topicId, each.partitionIndex))
        if (partition === undefined) continue
        if (acknowledged.delete(partition))
          this.#answered(partition, each.acknowledgeErrorCode, each.acknowledgeErrorMessage, sentMs)
        if (each.errorCode !== Errors.NONE) {
          hasError = true
          this.#refused(partition, each, response)
        } else if (each.acquiredRecords.length > 0) {
          for (const { firstOffset, lastOffset } of each.acquiredRecords) count += lastOffset - firstOffset + 1
          this.#locked.add(partition)
          partition.isQueue = response.isQueue
          this.host.acquired(partition, each.records ?? Buffer.alloc(0), each.acquiredRecords, sentMs)
        }
      }
    this.#repeat(acknowledged)
    if (hasError && count === 0) this.fetchAtMs = this.#afterPause()
    return count
  }

  #refused(partition: SharePartition, each: Answer["responses"][0]["partitions"][0], { nodeEndpoints }: Answer): void {
    const { errorCode, errorMessage, currentLeader } = each
    const { cluster } = this.host
    const { topic, index } = partition
    if (leaderErrors.has(errorCode)) {
      partition.loseAll(`the partition has moved or is deleted (${errorByCode(errorCode)?.name})`)
      this.host.detached.claimAll()
      const endpoint = nodeEndpoints.find(({ nodeId }) => nodeId === currentLeader.leaderId)
      // Apache Kafka leaves 0 in the field if it does not know the leader.
      if (endpoint === undefined || !cluster.leaderMoved(topic, index, currentLeader, endpoint)) cluster.refresh()
      this.host.moved()
    } else if (errorByCode(errorCode)?.retriable !== true && !passingErrors.has(errorCode))
      this.host.failed(new BrokerError(errorCode, `${topic}-${index}`, errorMessage))
  }

  async #acknowledge(nowMs: number): Promise<void> {
    const { group: groupId, memberId, cluster } = this.host
    const listed = this.#takeAcknowledgements()
    const isRenewAck = [...listed.values()].some((all) =>
      all.some(({ acknowledgeTypes }) => acknowledgeTypes[0] === Ack.renew),
    )
    const request = { groupId, memberId, shareSessionEpoch: this.#nextEpoch(), isRenewAck, topics: topicsOf(listed) }
    this.#acknowledging = listed
    let answer: PeerAnswer<typeof shareAcknowledge>
    try {
      const timeoutMs = cluster.options.requestTimeoutMs + this.#waitMs
      answer = await this.#peer.request(shareAcknowledge, request, { timeoutMs, hasMoved: this.#hasMoved })
    } catch (error) {
      return this.#disconnected(error, listed)
    } finally {
      this.#acknowledging = undefined
    }
    const { response } = answer
    if (this.#isAccepted(response, listed)) {
      for (const { topicId, partitions } of response.responses)
        for (const each of partitions) {
          const partition = this.partitions.get(keyOf(topicId, each.partitionIndex))
          if (partition === undefined || !listed.delete(partition)) continue
          this.#answered(partition, each.errorCode, each.errorMessage, nowMs)
          if (leaderErrors.has(each.errorCode)) this.#refused(partition, each, response)
        }
      this.#repeat(listed)
    }
    answer.release()
  }

  #takeAcknowledgements(): Listed {
    const listed: Listed = new Map()
    if (this.#queued.size === 0) return listed
    const queued = [...this.#queued]
    this.#queued.clear()
    for (const partition of queued) {
      const batches = partition.send()
      if (batches.length > 0) listed.set(partition, batches)
    }
    return listed
  }

  #answered(partition: SharePartition, errorCode: number, message: string | null, sentMs: number): void {
    if (!partition.answered(errorCode, message, sentMs + this.host.lockMs)) this.acknowledgeAtMs = this.#afterPause()
  }

  /** Sends acknowledgements again that have got no result. */
  #repeat(listed: Listed): void {
    for (const partition of listed.keys()) partition.unanswered()
    if (listed.size > 0) this.acknowledgeAtMs = this.#afterPause()
  }

  /** Handles the error of a whole response. */
  #isAccepted({ errorCode, errorMessage, acquisitionLockTimeoutMs }: Answer, listed: Listed): boolean {
    if (errorCode === Errors.NONE) {
      if (acquisitionLockTimeoutMs > 0) this.host.lockMs = acquisitionLockTimeoutMs
      return true
    }
    const { group, failed } = this.host
    if (errorCode === Errors.SHARE_SESSION_NOT_FOUND) this.#lose(listed, `broker ${this.nodeId} has ended the session`)
    else this.#repeat(listed)
    this.#giveUp()
    if (errorCode === Errors.UNSUPPORTED_VERSION) failed(noShareGroups(group, errorMessage))
    else if (errorByCode(errorCode)?.retriable !== true && !passingErrors.has(errorCode))
      failed(new BrokerError(errorCode, `group ${group}`, errorMessage))
    return false
  }

  /** A broker releases the records of a session when its connection ends, in a queue after `keepLocksMs`. */
  #disconnected(error: unknown, listed: Listed): void {
    if (!(error instanceof PeerError)) throw error
    const { cluster, group, failed, moved } = this.host
    this.#lose(listed, `the connection to broker ${this.nodeId} has failed`)
    if (this.#isClosed) return
    this.#giveUp()
    const denial = denialOf(error)
    if (denial !== undefined) this.fetchAtMs = this.acknowledgeAtMs = this.#afterPause(denialPauseMs)
    if (denial !== undefined) failed(denial)
    if (error.code === "unsupported") failed(noShareGroups(group, error.message))
    cluster.refresh()
    moved()
  }

  #lose(listed: Listed, why: string): void {
    for (const partition of listed.keys()) partition.lost(why)
    for (const partition of this.partitions.values()) partition.loseAll(why)
  }

  /** The next fetch opens a new session. Locks belong to the member and not to its session. */
  #giveUp(): void {
    this.#epoch = openingEpoch
    this.fetchAtMs = this.acknowledgeAtMs = this.#afterPause()
  }

  #afterPause(pauseMs = this.host.cluster.options.retryBackoffMs): number {
    return this.host.env.clock.monotonicMs() + pauseMs
  }

  #nextEpoch(): number {
    const epoch = this.#epoch
    this.#epoch = nextSessionEpoch(epoch)
    return epoch
  }

  #connect(): void {
    const address = this.host.cluster.addressOf(this.nodeId)
    const known = this.#connection?.address
    if (address === undefined || (address.host === known?.host && address.port === known.port)) return
    this.#connection?.close()
    this.#connection = this.host.cluster.connect(address)
  }

  get #peer(): BrokerConnection {
    if (this.#connection === undefined) throw new PeerError("unreachable", `broker ${this.nodeId} is not known`)
    return this.#connection
  }

  /** Tells the broker that the session has ended. Never rejects. */
  async end(timeoutMs: number): Promise<void> {
    if (this.#epoch === openingEpoch || !this.isIdle) return
    const { group: groupId, memberId } = this.host
    const request = { groupId, memberId, shareSessionEpoch: closingEpoch, isRenewAck: false, topics: [] }
    await this.#connection?.request(shareAcknowledge, request, { timeoutMs }).catch(() => {})
  }

  close(): void {
    this.#isClosed = true
    this.#connection?.close()
    for (const partition of this.partitions.values()) {
      partition.isQueue = false
      partition.loseAll("the queue is closed")
    }
  }
}

/** Kafka does not call these errors retriable, but a broker returns them while it loads or stores the group's state. */
const passingErrors: ReadonlySet<number> = new Set([
  Errors.UNKNOWN_SERVER_ERROR,
  Errors.GROUP_ID_NOT_FOUND,
  Errors.INVALID_RECORD_STATE,
])

function topicsOf(listed: Listed) {
  const topics = new Map<Uuid, { partitionIndex: number; acknowledgementBatches: AcknowledgementBatch[] }[]>()
  for (const [{ topicId, index }, acknowledgementBatches] of listed) {
    if (!topics.has(topicId)) topics.set(topicId, [])
    topics.get(topicId)!.push({ partitionIndex: index, acknowledgementBatches })
  }
  return [...topics].map(([topicId, partitions]) => ({ topicId, partitions }))
}
