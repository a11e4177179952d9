/**
 * Keeps the partitions of one reader between its fetches, and knows which of them have changed.
 *
 * A fetch session has such a list, and so has a connection whose requests name all partitions each time. An entry keeps
 * its replica, its permission and its place among the replica's listeners. So the cost of a fetch depends on the
 * changes, not on the number of partitions. Source: KIP-227, Kafka's FetchSession.
 *
 * A list forgets what it sent in a response that the client did not receive. A partition that is added while a request
 * waits is left out of that response. One that is removed and added again is reported again.
 */
import type { BagEntry } from "../../../core/base/bag.js"
import type { Offset, Uuid } from "../../../core/base/ids.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf } from "../../../core/protocol/message.js"
import type { fetch } from "../../../core/protocol/messages/fetch.js"
import type { Advance, AdvanceListener } from "../../replication/advance-listeners.js"
import type { Partition } from "../../replication/partition.js"
import { failedRead, type Isolation, type PartitionRead } from "../../replication/partition-reads.js"

export type FetchRequest = RequestOf<typeof fetch>
/** The position and the limits that a reader has sent for a partition. */
export type Asked = FetchRequest["topics"][number]["partitions"][number]

/** A request has either names or ids. The other field is empty. */
export interface WatchedTopic {
  readonly topic: string
  readonly topicId: Uuid
  readonly partitions: Map<number, WatchedPartition>
}

const notRead = failedRead(Errors.NONE)

/** One look at a partition for a response. A later request of the session does not change it. */
export class Check {
  read: PartitionRead = notRead
  /** The partition got less than half of its limit, because the response was full. That does not count as its turn. */
  isCutShort = false

  constructor(
    readonly watched: WatchedPartition,
    readonly asked: Asked,
    /** An error code: the reader cannot read the partition on this broker. */
    readonly partition: Partition | ErrorCode,
    /** The request names the partition, so its position is new. */
    readonly isNamed: boolean,
  ) {}

  get isRead(): boolean {
    return this.read !== notRead
  }

  get recordBytes(): number {
    return this.read.records?.bytes ?? 0
  }

  /** The reader gets an error, or must truncate its log or use another replica. */
  get isUrgent(): boolean {
    const { errorCode, divergingEpoch, preferredReadReplica } = this.read
    return errorCode !== Errors.NONE || divergingEpoch !== undefined || preferredReadReplica !== undefined
  }
}

export class WatchedPartition implements AdvanceListener {
  /** The last returned offsets. */
  highWatermark: Offset = -1
  logStartOffset: Offset = -1
  /** Whether it is among the partitions to check. */
  isDirty = false
  /** It has changed since the last check. */
  isTouched = false
  /** The client knows its present offsets, and only waits for records that did not fit. */
  isOnlyBehind = false
  /** The client has named it since the last check. */
  isNamed = true
  isForgotten = false
  /** The last request that has named all partitions, including this one. */
  listedIn = -1
  /** The first request with the present fields. Earlier responses would be ignored. */
  since: number
  /** The last request of a follower that got records, and their offset. */
  sentIn = -1
  sentOffset: Offset = -1
  /** The last check, if the reader had all records. It stays true until the partition is touched. */
  idleCheck: Check | undefined = undefined
  #partition: Partition | undefined
  #listening: BagEntry<AdvanceListener> | undefined

  constructor(
    private readonly list: WatchList,
    readonly topic: WatchedTopic,
    public asked: Asked,
  ) {
    this.since = list.requests
  }

  /** The replica that the reader may read. Undefined: it must be looked up. */
  get partition(): Partition | undefined {
    return this.#partition?.isStopped === false ? this.#partition : undefined
  }

  watch(partition: Partition | undefined): void {
    this.#partition?.removeAdvanceListener(this.#listening!, this.list.isolation)
    this.#partition = partition
    this.#listening = partition?.addAdvanceListener(this, this.list.isolation)
  }

  /** The check has found that the reader has all records. It counts unless a later request has named the partition. */
  noteIdle(check: Check): void {
    if (check.asked === this.asked) this.idleCheck = check
  }

  forget(): void {
    this.isForgotten = true
    this.watch(undefined)
  }

  advanced({ endOffset, bytes }: Advance): void {
    // A reader can be ahead of its end: inside an open transaction, or on a follower.
    if (endOffset <= this.asked.fetchOffset) this.noted()
    else this.#tellWaiting(bytes)
  }

  changed(): void {
    // An abandoned session would keep the log of a deleted partition in memory.
    if (this.#partition?.isStopped) {
      this.watch(undefined)
      this.idleCheck = undefined
    }
    this.#tellWaiting(undefined)
  }

  /** Without a number of bytes, the wait ends. */
  #tellWaiting(bytes: number | undefined): void {
    const { list } = this
    list.touch(this)
    list.hasAdvanced = true
    if (bytes === undefined) list.waiting?.wake()
    else list.waiting?.addBytes(bytes)
  }

  noted(): void {
    this.list.touch(this)
  }
}

/** Finds the replica for a reader. */
export interface Locator {
  locate(watched: WatchedPartition): Partition | ErrorCode
}

export class WatchList {
  /** By name or id. */
  readonly #topics = new Map<string, WatchedTopic>()
  #size = 0
  /** In the order in which they are checked. */
  #dirty: WatchedPartition[] = []
  /** A change since the last check would have ended a wait. */
  hasAdvanced = false
  hasEnded = false
  /** The request that waits for a change. */
  waiting: { addBytes(bytes: number): void; wake(): void } | undefined = undefined
  /** The number of the last request. */
  requests = 0
  #acls: object | undefined
  #identity: object | undefined

  constructor(
    /** Only `followIsolation` changes it. */
    public isolation: Isolation,
    readonly usesTopicIds: boolean,
  ) {}

  get size(): number {
    return this.#size
  }

  /** Takes a request that names all partitions. Of a repeated partition the last entry counts. */
  replace(topics: FetchRequest["topics"]): void {
    const request = ++this.requests
    const named: WatchedPartition[] = []
    for (const each of topics) {
      const topic = this.#topicOf(each)
      for (const asked of each.partitions) {
        const watched = topic.partitions.get(asked.partition) ?? this.#add(topic, asked)
        // Each request of a follower shows that it is still there.
        if (this.isolation === "written" || !isSamePosition(asked, watched.asked)) watched.isTouched = true
        watched.asked = asked
        watched.isNamed = watched.isDirty = true
        watched.isOnlyBehind = false
        if (watched.listedIn !== request) named.push(watched)
        watched.listedIn = request
      }
      this.#dropIfEmpty(topic)
    }
    if (named.length < this.#size)
      for (const watched of this.#all()) if (watched.listedIn !== request) this.#remove(watched)
    this.#dirty = named
  }

  /** Takes a request of a session, which names only changes. Returns whether it has added partitions. */
  update({ topics, forgottenTopicsData }: Pick<FetchRequest, "topics" | "forgottenTopicsData">): boolean {
    const sizeBefore = this.#size
    this.requests++
    for (const each of topics) {
      const topic = this.#topicOf(each)
      for (const asked of each.partitions) this.#put(topic, asked)
      this.#dropIfEmpty(topic)
    }
    const hasGrown = this.#size > sizeBefore
    for (const each of forgottenTopicsData)
      for (const index of each.partitions) {
        const watched = this.#topics.get(this.#keyOf(each))?.partitions.get(index)
        if (watched !== undefined) this.#remove(watched)
      }
    return hasGrown
  }

  #put(topic: WatchedTopic, asked: Asked): void {
    const watched = topic.partitions.get(asked.partition) ?? this.#add(topic, asked)
    const before = watched.asked
    // With new fields, the client may have missed earlier responses.
    if (asked.currentLeaderEpoch !== before.currentLeaderEpoch || asked.fetchOffset < before.fetchOffset) {
      watched.highWatermark = -1
      watched.since = this.requests
    }
    watched.asked = asked
    watched.isNamed = true
    this.touch(watched)
  }

  #keyOf({ topic, topicId }: Omit<WatchedTopic, "partitions">): string {
    return this.usesTopicIds ? topicId : topic
  }

  #topicOf(named: Omit<WatchedTopic, "partitions">): WatchedTopic {
    let topic = this.#topics.get(this.#keyOf(named))
    if (topic === undefined) {
      topic = { topic: named.topic, topicId: named.topicId, partitions: new Map() }
      this.#topics.set(this.#keyOf(named), topic)
    }
    return topic
  }

  #dropIfEmpty(topic: WatchedTopic): void {
    if (topic.partitions.size === 0) this.#topics.delete(this.#keyOf(topic))
  }

  #add(topic: WatchedTopic, asked: Asked): WatchedPartition {
    const watched = new WatchedPartition(this, topic, asked)
    topic.partitions.set(asked.partition, watched)
    this.#size++
    return watched
  }

  #remove(watched: WatchedPartition): void {
    watched.forget()
    watched.topic.partitions.delete(watched.asked.partition)
    this.#size--
    this.#dropIfEmpty(watched.topic)
  }

  *#all(): IterableIterator<WatchedPartition> {
    for (const { partitions } of this.#topics.values()) yield* partitions.values()
  }

  /** After a change of the ACLs or the sender all partitions are looked up again: the permission may be gone. */
  followAccess(acls: object, identity: object): void {
    if (acls === this.#acls && identity === this.#identity) return
    this.#acls = acls
    this.#identity = identity
    this.#unwatchAll()
  }

  /** Each request has its own isolation, also within a session. With another one, all partitions have another end. */
  followIsolation(isolation: Isolation): void {
    if (isolation === this.isolation) return
    this.#unwatchAll()
    this.isolation = isolation
  }

  #unwatchAll(): void {
    for (const watched of this.#all()) {
      watched.watch(undefined)
      this.touch(watched)
    }
  }

  /** The next response checks the partition again. */
  touch(watched: WatchedPartition): void {
    watched.isTouched = true
    watched.isOnlyBehind = false
    if (watched.isDirty || watched.isForgotten) return
    watched.isDirty = true
    this.#dirty.push(watched)
  }

  /**
   * Returns a check for each partition that may have changed for the response to `request`. Those that are still true
   * are read already. Calling it again before `concludeChanges` returns the same partitions, and new ones.
   */
  takeChecks(request: number, locator: Locator): Check[] {
    const checks: Check[] = []
    const dirty = this.#dirty
    let later: WatchedPartition[] | undefined
    for (const watched of dirty) {
      if (watched.isForgotten) continue
      if (watched.since > request) (later ??= []).push(watched)
      else {
        dirty[checks.length] = watched
        checks.push(checkOf(watched, locator))
      }
    }
    if (checks.length < dirty.length) this.#dirty = dirty.slice(0, checks.length).concat(later ?? [])
    this.hasAdvanced = false
    return checks
  }

  /** Notes what the reader gets in the first response of a session. The second one checks all partitions again. */
  beginSession(checks: readonly Check[]): void {
    for (const check of checks) {
      noteReturned(check)
      this.touch(check.watched)
    }
  }

  /** Notes what the reader of a session gets, and returns the checks that its response must contain. */
  concludeChanges(checks: readonly Check[]): Check[] {
    const returned: Check[] = []
    for (const check of checks) {
      const { watched, read, isUrgent } = check
      const isChanged = read.highWatermark !== watched.highWatermark || read.logStartOffset !== watched.logStartOffset
      noteReturned(check)
      const hasMore = watched.asked.fetchOffset < read.readableOffset
      const hasNews = isUrgent || watched.isTouched
      watched.isOnlyBehind = hasMore && !hasNews
      if (isServed(check) || !(hasMore || hasNews)) watched.isDirty = false
      if (isChanged || isUrgent || check.recordBytes > 0) returned.push(check)
    }
    this.#dirty = this.#dirty.filter(isDirty)
    // Partitions with data have left the list and join it at the end, so that all get their turn under a size limit.
    for (const check of returned) if (isServed(check)) this.touch(check.watched)
    return returned
  }

  end(): void {
    this.hasEnded = true
    for (const watched of this.#all()) watched.forget()
    this.waiting?.wake()
  }
}

function checkOf(watched: WatchedPartition, locator: Locator): Check {
  const { idleCheck, isTouched, isNamed } = watched
  watched.isTouched = watched.isNamed = false
  if (idleCheck !== undefined && !isTouched) return idleCheck
  watched.idleCheck = undefined
  const found = watched.partition ?? locator.locate(watched)
  if (found !== watched.partition) watched.watch(typeof found === "number" ? undefined : found)
  return new Check(watched, watched.asked, found, isNamed)
}

function noteReturned({ watched, read }: Check): void {
  watched.logStartOffset = read.logStartOffset
  // An error is repeated until it is gone, so the high watermark does not count as returned. The same holds if the
  // client has named the partition again in the meantime.
  watched.highWatermark = read.errorCode === Errors.NONE && !watched.isNamed ? read.highWatermark : -1
}

const isDirty = (watched: WatchedPartition): boolean => watched.isDirty

const isServed = (check: Check): boolean => check.recordBytes > 0 && !check.isCutShort

const isSamePosition = (a: Asked, b: Asked): boolean =>
  a.fetchOffset === b.fetchOffset &&
  a.currentLeaderEpoch === b.currentLeaderEpoch &&
  a.lastFetchedEpoch === b.lastFetchedEpoch
