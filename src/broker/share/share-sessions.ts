/**
 * The share sessions of a broker: for each member the partitions that it fetches, and the epoch of its next request.
 *
 * A session ends with its last request or with its connection. Source: KIP-932; Kafka's ShareSessionCache.
 */
import type { Uuid } from "../../core/base/ids.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import type { RequestConnection } from "../requests/services.js"
import type { Refusal } from "./delivery-window.js"
import type { SessionChange } from "./lock-ends.js"
import { SessionPartitions } from "./session-partitions.js"

export const firstEpoch = 0
export const finalEpoch = -1
const epochMax = 0x7fffffff

/** Five times the partitions of a large cluster. */
export const sessionPartitionsMax = 50_000
/** Of all sessions of a broker. */
export const allSessionPartitionsMax = 500_000

const sessionIsFull: Refusal = {
  errorCode: Errors.INVALID_REQUEST,
  errorMessage: `A share session can have ${sessionPartitionsMax} partitions.`,
}
const brokerIsFull: Refusal = {
  errorCode: Errors.SHARE_SESSION_LIMIT_REACHED,
  errorMessage: `The share sessions of a broker can have ${allSessionPartitionsMax} partitions. Add brokers.`,
}

export class ShareSession {
  /** Of the next request. */
  epoch = 1
  /** The number of its fetches, which decides the first partition. The epoch also counts acknowledgements. */
  fetches = 0
  /** Above 0 for Ottla's workers: how long their locks in a queue stay without a connection. */
  keepLocksMs = 0
  readonly partitions = new SessionPartitions()
  /** Ends the fetch that waits. */
  interrupt: (() => void) | undefined
  forgetConnection: () => void = () => {}

  constructor(
    readonly groupId: string,
    readonly memberId: string,
    readonly connection: RequestConnection,
  ) {}
}

export interface PartitionChanges {
  readonly topics: readonly { readonly topicId: Uuid; readonly partitions: readonly { partitionIndex: number }[] }[]
  readonly forgottenTopicsData: readonly { readonly topicId: Uuid; readonly partitions: readonly number[] }[]
}

export interface SessionEvents {
  /** A session that is replaced by a newer one of its member does not end. */
  onChange(session: ShareSession, change: SessionChange): void
}

export class ShareSessions {
  readonly #groups = new Map<string, Map<string, ShareSession>>()
  #size = 0
  #partitions = 0

  constructor(
    private readonly sizeMax: number,
    private readonly events: SessionEvents,
  ) {}

  get size(): number {
    return this.#size
  }

  hasGroup(groupId: string): boolean {
    return this.#groups.has(groupId)
  }

  /** Replaces the previous session of the member. The member keeps its locks. */
  open(groupId: string, memberId: string, connection: RequestConnection): ShareSession | ErrorCode {
    const previous = this.#groups.get(groupId)?.get(memberId)
    if (previous !== undefined) this.#remove(previous)
    if (this.#size >= this.sizeMax) return Errors.SHARE_SESSION_LIMIT_REACHED
    const session = new ShareSession(groupId, memberId, connection)
    this.#groups.set(groupId, (this.#groups.get(groupId) ?? new Map()).set(memberId, session))
    this.#size++
    session.forgetConnection = connection.onClosed(() => this.end(session, "disconnected"))
    // Ottla's worker has left a dead connection, whose end may never arrive here. Its last response can be lost.
    if (previous !== undefined && previous.keepLocksMs > 0 && previous.connection !== connection)
      this.events.onChange(previous, "disconnected")
    this.events.onChange(session, "opened")
    return session
  }

  /** For every request after the first one. */
  continue(groupId: string, memberId: string, epoch: number): ShareSession | ErrorCode {
    const session = this.#groups.get(groupId)?.get(memberId)
    if (session === undefined) return Errors.SHARE_SESSION_NOT_FOUND
    if (epoch !== finalEpoch && epoch !== session.epoch) return Errors.INVALID_SHARE_SESSION_EPOCH
    session.epoch = session.epoch === epochMax ? 1 : session.epoch + 1
    session.interrupt?.()
    return session
  }

  /** Adds and removes partitions. If they are too many, the session ends. */
  update(session: ShareSession, { topics, forgottenTopicsData }: PartitionChanges): Refusal | undefined {
    if (!this.isOpen(session)) return undefined
    const known = session.partitions
    for (const { topicId, partitions } of topics) {
      for (const { partitionIndex: partition } of partitions) {
        if (known.has(topicId, partition)) continue
        if (known.size >= sessionPartitionsMax || this.#partitions >= allSessionPartitionsMax) {
          this.end(session)
          return known.size >= sessionPartitionsMax ? sessionIsFull : brokerIsFull
        }
        known.add(topicId, partition)
        this.#partitions++
      }
    }
    for (const { topicId, partitions } of forgottenTopicsData)
      for (const partition of partitions) if (known.delete(topicId, partition)) this.#partitions--
    return undefined
  }

  isOpen(session: ShareSession): boolean {
    return this.#groups.get(session.groupId)?.get(session.memberId) === session
  }

  end(session: ShareSession, change: SessionChange = "left"): void {
    if (!this.isOpen(session)) return
    this.#remove(session)
    this.events.onChange(session, change)
  }

  #remove(session: ShareSession): void {
    const members = this.#groups.get(session.groupId)!
    members.delete(session.memberId)
    if (members.size === 0) this.#groups.delete(session.groupId)
    this.#size--
    this.#partitions -= session.partitions.size
    session.partitions.end()
    session.forgetConnection()
    session.interrupt?.()
  }
}
