/**
 * Reads the partitions of a fetch once, in order and within the request's limit of bytes.
 *
 * The first partition with records returns at least one whole batch of any size. Reading is synchronous if all records
 * are in memory.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { fetch } from "../../../core/protocol/messages/fetch.js"
import { topicById } from "../../metadata/image.js"
import type { FollowerFetch } from "../../replication/leader-state.js"
import type { Partition } from "../../replication/partition.js"
import { failedRead, type PartitionRead, type ReadRequest } from "../../replication/partition-reads.js"
import type { ConsumerIsolation } from "../../replication/tiered/remote-reads.js"
import { type Access, accessOf } from "../access/access.js"
import type { RequestContext, Services } from "../services.js"
import { type RemoteTarget, readRemote } from "../remote-fetch.js"
import type { Asked, Check, FetchRequest, Locator, WatchedPartition, WatchList } from "./watch-list.js"

/** The broker id of a follower, or -1 for a consumer. */
export const followerOf = ({ replicaId, replicaState }: FetchRequest): BrokerId =>
  replicaId >= 0 ? replicaId : Math.max(-1, replicaState.replicaId)

export const consumerIsolationOf = ({ isolationLevel }: FetchRequest): ConsumerIsolation =>
  isolationLevel === 1 ? "read_committed" : "read_uncommitted"

const none: readonly never[] = []

export class Reading implements Locator {
  checks: readonly Check[] = none
  /** Bytes that count for `minBytes`: those that were read, and those that have become readable since. */
  availableBytes = 0
  /** Waiting cannot improve the response. */
  isFinal = false
  readonly replicaId: BrokerId
  readonly isolation: ConsumerIsolation
  readonly maxBytes: number
  /** Undefined: the sender may read all topics. `request-rules.ts` has checked a follower. */
  readonly #access: Access | undefined
  readonly #number: number
  #bytes = 0
  /** Partitions whose records are only in the object store, and the bytes that are reserved for them. */
  #remote: { readonly targets: RemoteTarget[]; bytes: number } | undefined
  /** The next batch of a partition did not fit into the response to a follower. */
  #isFull = false

  constructor(
    private readonly services: Services,
    private readonly request: FetchRequest,
    private readonly context: RequestContext<typeof fetch>,
    private readonly list: WatchList,
  ) {
    this.replicaId = followerOf(request)
    this.isolation = consumerIsolationOf(request)
    this.maxBytes = Math.min(request.maxBytes, services.limits.fetchBytesMax)
    const isUnrestricted = this.replicaId >= 0 || services.authorizer.isUnrestricted(context.identity)
    this.#access = isUnrestricted ? undefined : accessOf(services, context)
    this.#number = list.requests
  }

  /** Reads the partitions that may have changed, and drops the results of an earlier call. */
  readAll(): void | Promise<void> {
    this.release()
    this.#bytes = this.availableBytes = 0
    this.#isFull = false
    if (this.#access !== undefined) this.list.followAccess(this.services.image().acls, this.context.identity)
    this.checks = this.list.takeChecks(this.#number, this)
    return this.#readFrom(0)
  }

  /** Gives the memory and the files of the records back. */
  release(): void {
    for (const { read } of this.checks) read.records?.release()
    this.checks = none
  }

  /** Versions without ids only know names, so a topic that was created again continues under its name. */
  locate({ topic: named, asked }: WatchedPartition): Partition | ErrorCode {
    const { replicas } = this.services
    const byId = this.list.usesTopicIds
    const image = this.services.image()
    const topic = byId ? topicById(image, named.topicId) : image.topics.get(named.topic)
    const name = byId ? topic?.name : named.topic
    if (name !== undefined && this.#access?.may("read", "topic", name) === false)
      return Errors.TOPIC_AUTHORIZATION_FAILED
    if (topic === undefined) return byId ? Errors.UNKNOWN_TOPIC_ID : Errors.UNKNOWN_TOPIC_OR_PARTITION
    return replicas.partition(topic.name, asked.partition) ?? replicas.absenceOf(topic, asked.partition).errorCode
  }

  #readFrom(first: number): void | Promise<void> {
    for (let index = first; index < this.checks.length; index++) {
      const check = this.checks[index]!
      if (check.isRead) continue
      const read = this.#readOne(check)
      if (read instanceof Promise) return this.#continueAfter(read, index)
      this.#took(read, index)
    }
    if (this.#remote !== undefined) return this.#readRemote(this.#remote.targets)
  }

  #continueAfter(reading: Promise<PartitionRead>, index: number): Promise<void> {
    return reading.then((read) => {
      this.#took(read, index)
      return this.#readFrom(index + 1)
    })
  }

  #readOne(check: Check): PartitionRead | Promise<PartitionRead> {
    const { partition, asked } = check
    if (typeof partition === "number") return failedRead(partition)
    return this.replicaId < 0 ? this.#readForConsumer(partition, asked) : this.#readForFollower(partition, check)
  }

  #readForConsumer(partition: Partition, asked: Asked): PartitionRead | Promise<PartitionRead> {
    const { rackId } = this.request
    if (rackId !== "" && partition.checkLeader(asked.currentLeaderEpoch) === Errors.NONE) {
      const preferred = this.services.replicas.preferredReadReplica(partition, rackId, asked.fetchOffset)
      if (preferred !== undefined) return partition.redirect(preferred)
    }
    // If the leadership may have moved, an offset after the end must not make a consumer lose its position.
    if (asked.fetchOffset > partition.log.logEndOffset && this.services.isCutOff())
      return failedRead(Errors.NOT_LEADER_OR_FOLLOWER)
    return partition.read(this.#limits(asked, true), this.isolation, this.context.version < 11)
  }

  #readForFollower(partition: Partition, { watched, asked, isNamed }: Check): PartitionRead | Promise<PartitionRead> {
    // A follower can send a request before it has the previous response. It would discard the same records.
    const isRepeat = watched.sentIn === this.#number - 1 && watched.sentOffset === asked.fetchOffset
    this.isFinal ||= isRepeat
    // A throttled partition stays in the session as one with more data, and is read again for the next fetch.
    const getsRecords = !isRepeat && !this.services.replicas.isThrottled(partition, this.replicaId)
    const position = isNamed ? this.#positionOf(asked) : undefined
    return partition.readAsFollower(this.#limits(asked, getsRecords), this.replicaId, position)
  }

  #positionOf({ fetchOffset, flushedOffset, logStartOffset, replicaDirectoryId }: Asked): FollowerFetch {
    return {
      replicaId: this.replicaId,
      brokerEpoch: this.request.replicaState.replicaEpoch,
      safeOffset: flushedOffset < 0 ? fetchOffset : Math.min(flushedOffset, fetchOffset),
      logStartOffset,
      directoryId: replicaDirectoryId,
    }
  }

  #limits(asked: Asked, getsRecords: boolean): ReadRequest {
    const freeBytes = Math.max(0, this.maxBytes - this.#bytes - (this.#remote?.bytes ?? 0))
    return {
      fetchOffset: asked.fetchOffset,
      maxBytes: getsRecords ? Math.min(asked.partitionMaxBytes, freeBytes) : 0,
      minOneMessage: getsRecords && this.#bytes === 0,
      currentLeaderEpoch: asked.currentLeaderEpoch,
      lastFetchedEpoch: asked.lastFetchedEpoch,
    }
  }

  #took(read: PartitionRead, index: number): void {
    const check = this.checks[index]!
    const { fetchOffset, partitionMaxBytes } = check.asked
    check.read = read
    if (check.isUrgent) this.isFinal = true
    // The replica that is best for a rack can change without a change of this one.
    else if (fetchOffset >= read.readableOffset && this.request.rackId === "") check.watched.noteIdle(check)
    if (read.isRemote === true) this.#reserveRemote(check, index)
    const bytes = check.recordBytes
    const hasMore = (read.records?.nextOffset ?? fetchOffset) < read.readableOffset
    this.availableBytes += bytes
    // A reader with a backlog does not wait. A follower with an empty response does: a quota holds its records back.
    if (hasMore && (this.replicaId < 0 || this.availableBytes > 0)) this.isFinal = true
    if (this.replicaId >= 0) {
      if (read.errorCode === Errors.KAFKA_STORAGE_ERROR || read.errorCode === Errors.CORRUPT_MESSAGE)
        this.#noteUnreadable(check)
      const hadOnlyRest = this.#bytes > 0 && this.maxBytes - this.#bytes < partitionMaxBytes
      if (hadOnlyRest && read.records !== undefined) {
        // Consumers get Kafka's order. Two partitions can almost fill each of the small responses to a follower.
        check.isCutShort = hasMore && bytes < partitionMaxBytes / 2
        if (bytes === 0 && !this.#isFull) this.#leaveOutBacklog(index)
      }
    }
    this.#bytes += bytes
  }

  /** The follower cannot advance here, so it must not count as slow. */
  #noteUnreadable({ partition, asked }: Check): void {
    const follower = typeof partition === "number" ? undefined : partition.leadership?.follower(this.replicaId)
    if (follower !== undefined) follower.unreadableOffset = asked.fetchOffset
  }

  /** Otherwise each response to a follower that is behind would read a header of each partition. */
  #leaveOutBacklog(lastRead: number): void {
    this.#isFull = true
    this.checks = this.checks.filter(({ watched }, index) => index <= lastRead || !watched.isOnlyBehind)
  }

  #reserveRemote({ asked, partition, read }: Check, slot: number): void {
    // A later local partition may still get its first batch, because this read can fail for a long time.
    const request = { ...this.#limits(asked, true), ...(this.#remote && { minOneMessage: false }) }
    this.#remote ??= { targets: [], bytes: 0 }
    this.#remote.targets.push({ slot, partition: partition as Partition, request, frame: read })
    this.#remote.bytes += request.maxBytes
  }

  async #readRemote(targets: readonly RemoteTarget[]): Promise<void> {
    this.#remote = undefined
    for (const [index, read] of (await readRemote(this.services, targets, this.isolation)).entries())
      this.checks[targets[index]!.slot]!.read = read
    // These partitions have more records, so the next fetch can begin at once.
    this.isFinal = true
  }
}
