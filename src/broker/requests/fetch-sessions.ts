/**
 * Incremental fetch sessions: remember the partitions of a reader and what it has received, so that requests and
 * responses contain only changes.
 *
 * A session checks only partitions that the client names or that have reported a change. So the cost of a fetch depends
 * on the changes, not on the size of the session. Source: KIP-227, Kafka's FetchSession.
 *
 * A session forgets what it sent in a response that the client did not receive. A partition that is added while a
 * request waits is left out of that response. One that is removed and added again is reported again.
 */
import type { BagEntry } from "../../core/base/bag.js"
import type { BrokerId, LeaderEpoch, Offset, Uuid } from "../../core/base/ids.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import { finalSessionEpoch, initialSessionEpoch, nextSessionEpoch } from "../../core/protocol/session-epochs.js"
import type { AdvanceListener, ReaderKind } from "../replication/waiters.js"

export interface FetchPartition {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly fetchOffset: Offset
  readonly partitionMaxBytes: number
  readonly currentLeaderEpoch: LeaderEpoch
  readonly lastFetchedEpoch: LeaderEpoch
  /** For followers: the start of its log, and its synced offset. */
  readonly logStartOffset: Offset
  readonly safeOffset: Offset
  readonly replicaDirectoryId: Uuid
}

/** The part of a partition's response that sessions compare. */
export interface FetchedPartition {
  readonly errorCode: ErrorCode
  readonly highWatermark: Offset
  readonly logStartOffset: Offset
  /** The end of the readable records; -1 after an error. */
  readonly readableOffset: Offset
  readonly recordBytes: number
  /** The partition got less than half of its limit, because the response was full. That does not count as its turn. */
  readonly isCutShort?: boolean
  /** The response tells the reader to truncate or to use another replica. */
  readonly isSentElsewhere: boolean
}

/** Reports changes of a partition. */
export interface Watched {
  addAdvanceListener(listener: AdvanceListener, kind: ReaderKind): BagEntry<AdvanceListener>
  removeAdvanceListener(entry: BagEntry<AdvanceListener>, kind: ReaderKind): void
}

/** The owner of a session. Followers have their own places. */
export type SessionOwner = { readonly kind: "consumer" } | { readonly kind: "follower"; readonly replicaId: BrokerId }

/** One partition of a session. */
export class SessionPartition implements AdvanceListener {
  /** The last returned high watermark. */
  highWatermark: Offset = -1
  logStartOffset: Offset = -1
  /** Whether the partition is in the list of partitions to check. */
  isDirty = false
  /** It has changed since the last check. */
  isTouched = false
  /** The client knows its present offsets, and only waits for records that did not fit. */
  isOnlyBehind = false
  /** The client has named it since the last check. */
  isNamed = true
  isForgotten = false
  /** The first request of the session with the present fields. Earlier responses would be ignored. */
  since: number
  /** The last request of a follower that got records, and their offset. */
  sentIn = -1
  sentOffset: Offset = -1
  #watched: Watched | undefined
  #entry: BagEntry<AdvanceListener> | undefined

  constructor(
    readonly session: FetchSession,
    public request: FetchPartition,
  ) {
    this.since = session.requests
  }

  watch(watched: Watched | undefined): void {
    if (watched === this.#watched || this.isForgotten) return
    this.#stopWatching()
    this.#watched = watched
    this.#entry = watched?.addAdvanceListener(this, this.session.owner.kind)
  }

  #stopWatching(): void {
    if (this.#watched !== undefined) this.#watched.removeAdvanceListener(this.#entry!, this.session.owner.kind)
    this.#watched = undefined
  }

  forget(): void {
    this.isForgotten = true
    this.#stopWatching()
  }

  advanced(bytes: number): void {
    this.session.stir(this)
    this.session.isStirred = true
    this.session.waiting?.advanced(bytes)
  }

  noted(): void {
    this.session.stir(this)
  }
}

export class FetchSession {
  readonly partitions = new Map<string, SessionPartition>()
  /** In the order in which they are checked. */
  #dirty: SessionPartition[] = []
  /** A change since the last check would have ended a wait. */
  isStirred = false
  /** The request that waits for a change. */
  waiting: AdvanceListener | undefined
  /** For a follower: the request in progress, which its next one follows. */
  round: object | undefined
  epoch = nextSessionEpoch(initialSessionEpoch)
  /** Number of requests that have continued the session. */
  requests = 0
  #acls: object | undefined

  constructor(
    readonly id: number,
    readonly owner: SessionOwner,
    readonly principal: string,
    readonly usesTopicIds: boolean,
    readonly createdMs: number,
    public lastUsedMs: number,
  ) {}

  put(request: FetchPartition): SessionPartition {
    const key = partitionKey(this.usesTopicIds, request)
    let partition = this.partitions.get(key)
    if (partition === undefined) this.partitions.set(key, (partition = new SessionPartition(this, request)))
    else {
      const before = partition.request
      // With new fields, the client may have missed earlier responses.
      const mayHaveMissed =
        request.currentLeaderEpoch !== before.currentLeaderEpoch || request.fetchOffset < before.fetchOffset
      if (mayHaveMissed) {
        partition.highWatermark = -1
        partition.since = this.requests
      }
      partition.request = request
    }
    partition.isNamed = true
    this.stir(partition)
    return partition
  }

  forget(named: Pick<FetchPartition, "topic" | "topicId" | "partition">): void {
    const key = partitionKey(this.usesTopicIds, named)
    this.partitions.get(key)?.forget()
    this.partitions.delete(key)
  }

  /** After a change of the ACLs all partitions are checked, because the reader may have lost its permission. */
  followAcls(acls: object): void {
    if (acls === this.#acls) return
    this.#acls = acls
    for (const partition of this.partitions.values()) this.stir(partition)
  }

  stir(partition: SessionPartition): void {
    partition.isTouched = true
    partition.isOnlyBehind = false
    if (partition.isDirty || partition.isForgotten) return
    partition.isDirty = true
    this.#dirty.push(partition)
  }

  /**
   * Partitions that may have changed for the response to `request`. Calling it again before `conclude` returns them
   * again, with new ones.
   */
  takeChanged(request: number): readonly SessionPartition[] {
    const known = this.#dirty.filter(({ isForgotten }) => !isForgotten)
    const taken = known.filter(({ since }) => since <= request)
    for (const partition of taken) partition.isTouched = false
    this.#dirty = taken.length === known.length ? known : [...taken, ...known.filter(({ since }) => since > request)]
    this.isStirred = false
    return taken
  }

  /**
   * Takes the results of the checked partitions; the others keep their place. Returns whether the response must contain
   * each.
   */
  conclude(taken: readonly SessionPartition[], results: readonly FetchedPartition[]): boolean[] {
    const served: SessionPartition[] = []
    const included = taken.map((partition, index) => {
      const result = results[index]!
      const isChanged =
        result.highWatermark !== partition.highWatermark || result.logStartOffset !== partition.logStartOffset
      partition.logStartOffset = result.logStartOffset
      // An error is repeated until it is gone, so the high watermark does not count as returned. The same holds if the
      // client has named the partition again in the meantime.
      const isReturned = result.errorCode === Errors.NONE && !partition.isNamed
      partition.highWatermark = isReturned ? result.highWatermark : -1
      const hasMore = partition.request.fetchOffset < result.readableOffset
      const mustBeReturned = result.errorCode !== Errors.NONE || result.isSentElsewhere
      const hasNews = mustBeReturned || partition.isTouched
      partition.isOnlyBehind = hasMore && !hasNews
      // Partitions with data leave the list and join it at the end, so that all get their turn under a size limit.
      const isServed = result.recordBytes > 0 && result.isCutShort !== true
      if (isServed) served.push(partition)
      if (isServed || !(hasMore || hasNews)) partition.isDirty = false
      return isChanged || mustBeReturned || result.recordBytes > 0
    })
    this.#dirty = this.#dirty.filter(({ isDirty }) => isDirty)
    for (const partition of served) this.stir(partition)
    return included
  }

  end(): void {
    for (const partition of this.partitions.values()) partition.forget()
    this.waiting?.advanced(0)
  }
}

const sessionlessId = 0

/** A session that was idle this long can be replaced by any new one (KIP-227). */
export const sessionEvictionMs = 120_000
/** Such a session ends when another one begins, also if there is room. It keeps deleted partitions in memory. */
export const sessionAbandonedMs = 600_000
/** Sessions of one follower, as many as it may have fetchers for this broker. The oldest is replaced. */
export const followerSessionsMax = 8

const partitionKey = (
  usesTopicIds: boolean,
  { topic, topicId, partition }: Pick<FetchPartition, "topic" | "topicId" | "partition">,
): string => `${usesTopicIds ? topicId : topic}:${partition}`

/** Keeps the last entry of a repeated partition, as a session does. Otherwise a reader would get records twice. */
function withoutDoubles(usesTopicIds: boolean, partitions: readonly FetchPartition[]): readonly FetchPartition[] {
  if (partitions.length < 2) return partitions
  const byKey = new Map<string, FetchPartition>()
  for (const each of partitions) byKey.set(partitionKey(usesTopicIds, each), each)
  return byKey.size === partitions.length ? partitions : [...byKey.values()]
}

/** One request in its session. */
export interface FetchContext {
  readonly errorCode: ErrorCode
  /** The session that it continues. */
  readonly session: FetchSession | undefined
  /** Number of the request in its session. */
  readonly number: number
  /** The partitions of the request. Without a session, all partitions to read, in order. */
  readonly partitions: readonly FetchPartition[]
  /**
   * Without a session: called with the results in the order of `partitions`. Returns the id of the new session, or 0.
   */
  begin(results: readonly FetchedPartition[]): number
}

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

  open(
    request: {
      readonly sessionId: number
      readonly sessionEpoch: number
      readonly usesTopicIds: boolean
      readonly partitions: readonly FetchPartition[]
      readonly forgotten: readonly Pick<FetchPartition, "topic" | "topicId" | "partition">[]
      readonly owner: SessionOwner
      readonly principal: string
    },
    nowMs: number,
  ): FetchContext {
    const { sessionId, sessionEpoch, usesTopicIds, principal } = request
    // A session contains names of topics, so other principals can neither continue nor end it.
    const found = this.#sessions.get(sessionId)
    const session = found?.principal === principal ? found : undefined
    if (sessionEpoch === initialSessionEpoch || sessionEpoch === finalSessionEpoch) {
      if (session !== undefined) this.#end(sessionId)
      const partitions = withoutDoubles(usesTopicIds, request.partitions)
      if (sessionEpoch === finalSessionEpoch) return sessionless(partitions)
      return {
        errorCode: Errors.NONE,
        session: undefined,
        number: 0,
        partitions,
        begin: (results) => this.#begin(partitions, results, usesTopicIds, request.owner, principal, nowMs),
      }
    }
    if (session === undefined) return failed(Errors.FETCH_SESSION_ID_NOT_FOUND)
    if (session.epoch !== sessionEpoch) return failed(Errors.INVALID_FETCH_SESSION_EPOCH)
    if (session.usesTopicIds !== usesTopicIds) return failed(Errors.FETCH_SESSION_TOPIC_ID_ERROR)
    session.requests++
    const { partitions } = request
    const sizeBefore = session.partitions.size
    for (const partition of partitions) session.put(partition)
    const hasGrown = session.partitions.size > sizeBefore
    for (const forgotten of request.forgotten) session.forget(forgotten)
    if (hasGrown && !this.#fits(session.owner, partitions, 0)) {
      this.#end(sessionId)
      return failed(Errors.FETCH_SESSION_ID_NOT_FOUND)
    }
    if (session.partitions.size === 0) {
      this.#end(sessionId)
      return sessionless([])
    }
    session.lastUsedMs = nowMs
    session.epoch = nextSessionEpoch(session.epoch)
    return { errorCode: Errors.NONE, session, number: session.requests, partitions, begin: () => session.id }
  }

  #begin(
    partitions: readonly FetchPartition[],
    results: readonly FetchedPartition[],
    usesTopicIds: boolean,
    owner: SessionOwner,
    principal: string,
    nowMs: number,
  ): number {
    if (partitions.length === 0 || !this.#makeRoom(partitions.length, owner, nowMs)) return sessionlessId
    if (!this.#fits(owner, partitions, partitions.length)) {
      for (const { id, owner, lastUsedMs } of this.#sessions.values())
        if (owner.kind === "consumer" && nowMs - lastUsedMs > sessionEvictionMs) this.#end(id)
      return sessionlessId
    }
    const session = new FetchSession(this.#newId(), owner, principal, usesTopicIds, nowMs, nowMs)
    partitions.forEach((request, index) => {
      const { errorCode, highWatermark, logStartOffset } = results[index]!
      const partition = session.put(request)
      partition.highWatermark = errorCode === Errors.NONE ? highWatermark : -1
      partition.logStartOffset = logStartOffset
      // The position was processed before.
      partition.isNamed = false
    })
    this.#sessions.set(session.id, session)
    if (owner.kind === "follower") {
      const own = this.#ofFollowers.get(owner.replicaId)
      if (own === undefined) this.#ofFollowers.set(owner.replicaId, [session])
      else own.push(session)
    }
    return session.id
  }

  /** A consumer can name partitions that do not exist, and needs no permission for it. */
  #fits(owner: SessionOwner, named: readonly FetchPartition[], added: number): boolean {
    if (owner.kind === "follower") return true
    let count = added
    for (const session of this.#sessions.values())
      if (session.owner.kind === "consumer") count += session.partitions.size
    return count <= consumerPartitionsMax && named.every(({ topic }) => topic.length <= topicNameLengthMax)
  }

  #end(sessionId: number): void {
    const session = this.#sessions.get(sessionId)
    if (session === undefined) return
    this.#sessions.delete(sessionId)
    session.end()
    if (session.owner.kind === "consumer") return
    const own = this.#ofFollowers.get(session.owner.replicaId)!.filter((each) => each !== session)
    if (own.length === 0) this.#ofFollowers.delete(session.owner.replicaId)
    else this.#ofFollowers.set(session.owner.replicaId, own)
  }

  /**
   * A new session takes a free place, that of an idle session, or that of a smaller one. A follower only replaces its
   * own sessions.
   */
  #makeRoom(partitionCount: number, owner: SessionOwner, nowMs: number): boolean {
    if (owner.kind === "follower") {
      const own = this.#ofFollowers.get(owner.replicaId) ?? []
      if (own.length >= followerSessionsMax) this.#end(own[0]!.id)
      return true
    }
    let count = 0
    for (const session of this.#sessions.values()) {
      if (session.owner.kind === "follower") continue
      if (nowMs - session.lastUsedMs > sessionAbandonedMs) this.#end(session.id)
      else count++
    }
    if (count < this.sessionsMax) return true
    let victim: FetchSession | undefined
    for (const session of this.#sessions.values()) {
      if (session.owner.kind === "follower") continue
      if (nowMs - session.lastUsedMs > sessionEvictionMs) {
        victim = session
        break
      }
      const evictable = session.partitions.size < partitionCount && nowMs - session.createdMs > sessionEvictionMs
      if (evictable && (victim === undefined || session.partitions.size < victim.partitions.size)) victim = session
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

function sessionless(partitions: readonly FetchPartition[]): FetchContext {
  return { errorCode: Errors.NONE, session: undefined, number: 0, partitions, begin: () => sessionlessId }
}

function failed(errorCode: ErrorCode): FetchContext {
  return { errorCode, session: undefined, number: 0, partitions: [], begin: () => sessionlessId }
}
