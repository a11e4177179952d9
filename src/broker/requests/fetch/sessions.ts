/**
 * Keeps the fetch sessions of a broker: checks their epochs, and decides which readers get one.
 *
 * With a session, requests and responses contain only changes. `watch-list.ts` has its partitions. Source: KIP-227,
 * Kafka's FetchSessionCache.
 */
import type { Deferred } from "../../../core/base/deferred.js"
import type { BrokerId } from "../../../core/base/ids.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import { initialSessionEpoch, nextSessionEpoch } from "../../../core/protocol/session-epochs.js"
import type { FetchRequest, WatchList } from "./watch-list.js"

export interface FetchSession {
  /** `noSessionId`: the request has removed the last partition. */
  readonly id: number
  readonly list: WatchList
  /** Undefined: it belongs to a consumer. Followers have their own places. */
  readonly follower: BrokerId | undefined
  readonly principal: string
  readonly createdMs: number
  lastUsedMs: number
  /** Of the next request. */
  epoch: number
  /** For a follower: its newest request without a response. `makeWayFor` ends its wait, and runs `next` after it. */
  lastRound: { makeWayFor(next: Deferred): void } | undefined
}

export const noSessionId = 0

/** A session that was idle this long can be replaced by any new one (KIP-227). */
export const sessionEvictionMs = 120_000
/** Such a session ends when another one begins, also if there is room. */
export const sessionAbandonedMs = 600_000
/** Sessions of one follower, as many as it may have fetchers for this broker. The oldest is replaced. */
export const followerSessionsMax = 8

/** Partitions in the sessions of all consumers. Further consumers fetch without a session. */
export const consumerPartitionsMax = 500_000
const topicNameLengthMax = 249

export class FetchSessions {
  readonly #sessions = new Map<number, FetchSession>()
  readonly #ofFollowers = new Map<BrokerId, FetchSession[]>()

  constructor(
    /** `max.incremental.fetch.session.cache.slots`. */
    private readonly sessionsMax: number,
    private readonly randomInt: (below: number) => number,
  ) {}

  get size(): number {
    return this.#sessions.size
  }

  /** Starts a session with the list of a request that has named all partitions. `noSessionId`: there is no room. */
  begin(
    list: WatchList,
    request: Pick<FetchRequest, "topics">,
    follower: BrokerId | undefined,
    principal: string,
    nowMs: number,
  ): number {
    if (list.size === 0 || !this.#makeRoom(list.size, follower, nowMs)) return noSessionId
    if (follower === undefined && !this.#fitsConsumers(request, list.size)) {
      for (const { id, follower, lastUsedMs } of this.#sessions.values())
        if (follower === undefined && nowMs - lastUsedMs > sessionEvictionMs) this.#end(id)
      return noSessionId
    }
    const id = this.#newId()
    const epoch = nextSessionEpoch(initialSessionEpoch)
    const session = { id, list, follower, principal, createdMs: nowMs, lastUsedMs: nowMs, epoch, lastRound: undefined }
    this.#sessions.set(id, session)
    if (follower !== undefined) this.#ofFollowers.set(follower, [...(this.#ofFollowers.get(follower) ?? []), session])
    return id
  }

  /** Applies the next request of a session to its list. */
  continue(
    request: Pick<FetchRequest, "sessionId" | "sessionEpoch" | "topics" | "forgottenTopicsData">,
    usesTopicIds: boolean,
    principal: string,
    nowMs: number,
  ): FetchSession | ErrorCode {
    const session = this.#find(request.sessionId, principal)
    if (session === undefined) return Errors.FETCH_SESSION_ID_NOT_FOUND
    if (session.epoch !== request.sessionEpoch) return Errors.INVALID_FETCH_SESSION_EPOCH
    if (session.list.usesTopicIds !== usesTopicIds) return Errors.FETCH_SESSION_TOPIC_ID_ERROR
    const hasGrown = session.list.update(request)
    if (hasGrown && session.follower === undefined && !this.#fitsConsumers(request, 0)) {
      this.#end(session.id)
      return Errors.FETCH_SESSION_ID_NOT_FOUND
    }
    if (session.list.size === 0) {
      this.#end(session.id)
      // An earlier request that still waits keeps the id.
      return { ...session, id: noSessionId, lastRound: undefined }
    }
    session.lastUsedMs = nowMs
    session.epoch = nextSessionEpoch(session.epoch)
    return session
  }

  /** Ends the session, if there is one with this id. */
  close(sessionId: number, principal: string): void {
    if (this.#find(sessionId, principal) !== undefined) this.#end(sessionId)
  }

  /** A session contains names of topics, so other principals can neither continue nor end it. */
  #find(sessionId: number, principal: string): FetchSession | undefined {
    const session = this.#sessions.get(sessionId)
    return session?.principal === principal ? session : undefined
  }

  /** A consumer can name partitions that do not exist, and needs no permission for it. */
  #fitsConsumers({ topics }: Pick<FetchRequest, "topics">, added: number): boolean {
    let count = added
    for (const session of this.#sessions.values()) if (session.follower === undefined) count += session.list.size
    return count <= consumerPartitionsMax && topics.every(({ topic }) => topic.length <= topicNameLengthMax)
  }

  #end(sessionId: number): void {
    const session = this.#sessions.get(sessionId)
    if (session === undefined) return
    this.#sessions.delete(sessionId)
    session.list.end()
    if (session.follower === undefined) return
    const own = this.#ofFollowers.get(session.follower)!.filter((each) => each !== session)
    if (own.length === 0) this.#ofFollowers.delete(session.follower)
    else this.#ofFollowers.set(session.follower, own)
  }

  /**
   * A new session takes a free place, that of an idle session, or that of a smaller one. A follower only replaces its
   * own sessions.
   */
  #makeRoom(partitionCount: number, follower: BrokerId | undefined, nowMs: number): boolean {
    if (follower !== undefined) {
      const own = this.#ofFollowers.get(follower) ?? []
      if (own.length >= followerSessionsMax) this.#end(own[0]!.id)
      return true
    }
    let count = 0
    for (const session of this.#sessions.values()) {
      if (session.follower !== undefined) continue
      if (nowMs - session.lastUsedMs > sessionAbandonedMs) this.#end(session.id)
      else count++
    }
    if (count < this.sessionsMax) return true
    let victim: FetchSession | undefined
    for (const session of this.#sessions.values()) {
      if (session.follower !== undefined) continue
      if (nowMs - session.lastUsedMs > sessionEvictionMs) {
        victim = session
        break
      }
      const evictable = session.list.size < partitionCount && nowMs - session.createdMs > sessionEvictionMs
      if (evictable && (victim === undefined || session.list.size < victim.list.size)) victim = session
    }
    if (victim === undefined) return false
    this.#end(victim.id)
    return true
  }

  #newId(): number {
    for (;;) {
      const id = 1 + this.randomInt(0x7ffffffe)
      if (!this.#sessions.has(id)) return id
    }
  }
}
