/**
 * Fetch: returns record batches to consumers and followers.
 *
 * Behaviour: partitions are read in the requested order; a session moves partitions with data to the end. The first one
 *            with records returns at least one whole batch of any size. Batches are never decoded. A request that finds
 *            less than `minBytes` waits until there is enough, something else changes, or `maxWaitMs` is over.
 *            Available data that does not fit counts for `minBytes`. A request with a replica id comes from a follower:
 *            it reads up to the end of the leader's file, and reports the follower's position. The next request of a
 *            follower ends the wait of the previous one. Followers do not get records that are only in the object
 *            store (KIP-405).
 * Versions: v7+ sessions (KIP-227), v9+ leader epochs (KIP-320), v11+ reads from followers in the consumer's rack
 *           (KIP-392), v12+ diverging epochs (KIP-595), v13+ topic ids (KIP-516), v15+ broker epochs of followers
 *           (KIP-903), v16+ endpoints of new leaders (KIP-951), v17+ directory ids of followers. The high watermark of
 *           followers (v18) is ignored.
 */
import type { BagEntry } from "../../../core/base/bag.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { Timer } from "../../../core/env/env.js"
import { topicById } from "../../metadata/image.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import type { Partition } from "../../replication/partition.js"
import { failedRead, type PartitionRead, type ReadRequest } from "../../replication/partition-reads.js"
import type { AdvanceListener, ReaderKind } from "../../replication/waiters.js"
import { type Access, accessOf } from "../access/access.js"
import type {
  FetchContext,
  FetchedPartition,
  FetchPartition,
  SessionOwner,
  SessionPartition,
} from "../fetch-sessions.js"
import { type RemoteTarget, readRemote } from "../remote-fetch.js"
import { endpointFor, handler, type RequestContext, type Services } from "../services.js"

type Request = RequestOf<typeof fetch>
type Response = ResponseInputOf<typeof fetch>
type PartitionAnswer = Response["responses"][number]["partitions"][number]
type Isolation = "read_uncommitted" | "read_committed"

const consumer: SessionOwner = { kind: "consumer" }

export const fetchHandler = handler(fetch, (services, request, context) => {
  const usesTopicIds = context.version >= 13
  const named = <T extends { topic: string; topicId: string }>(topic: T): { topic: string; topicId: string } => {
    if (usesTopicIds) return { topicId: topic.topicId, topic: topicById(services.image(), topic.topicId)?.name ?? "" }
    // These versions only know names, so a topic that was created again continues under its name.
    return { topic: topic.topic, topicId: "" }
  }
  const follower = followerOf(request)
  const fetched = services.fetchSessions.open(
    {
      sessionId: request.sessionId,
      sessionEpoch: request.sessionEpoch,
      usesTopicIds,
      principal: context.identity.principal,
      // Followers have their own sessions, and only brokers can be followers.
      owner:
        follower >= 0 && services.image().brokers.has(follower) ? { kind: "follower", replicaId: follower } : consumer,
      partitions: request.topics.flatMap((topic) => {
        const name = named(topic)
        // Written field by field: this runs for every partition of every fetch, and a spread needs ten times as much
        // memory.
        return topic.partitions.map(
          (each): FetchPartition => ({
            topic: name.topic,
            topicId: name.topicId,
            partition: each.partition,
            fetchOffset: each.fetchOffset,
            partitionMaxBytes: each.partitionMaxBytes,
            currentLeaderEpoch: each.currentLeaderEpoch,
            lastFetchedEpoch: each.lastFetchedEpoch,
            logStartOffset: each.logStartOffset,
            safeOffset: each.flushedOffset < 0 ? each.fetchOffset : Math.min(each.flushedOffset, each.fetchOffset),
            replicaDirectoryId: each.replicaDirectoryId,
          }),
        )
      }),
      forgotten: request.forgottenTopicsData.flatMap((topic) => {
        const name = named(topic)
        return topic.partitions.map((partition) => ({ partition, ...name }))
      }),
    },
    services.env.clock.monotonicMs(),
  )
  if (fetched.errorCode !== Errors.NONE) return { errorCode: fetched.errorCode, sessionId: 0, responses: [] }
  const round = new FetchRound(services, request, context, fetched, follower)
  if (follower < 0) return round.run()
  const reply = round.runInTurn()
  return reply instanceof Promise ? { accepted: true, reply } : reply
})

/** The broker id of a follower, or -1 for a consumer. */
const followerOf = ({ replicaId, replicaState }: Request): BrokerId =>
  replicaId >= 0 ? replicaId : replicaState.replicaId

interface Target {
  readonly request: FetchPartition
  /** Undefined: the partition is not on this broker, and `errorCode` has the reason. */
  readonly partition: Partition | undefined
  readonly errorCode: ErrorCode
  /** The request names the partition, so its position is new. */
  readonly isNamed: boolean
}

/** One fetch, from the first read to the response. */
class FetchRound implements AdvanceListener {
  #targets: readonly Target[] = []
  /** Partitions of the session, in the order of `#targets`. */
  #looked: readonly SessionPartition[] = []
  readonly #isolation: Isolation
  readonly #kind: ReaderKind
  /** Undefined: the sender may read all topics. `request-rules.ts` has checked a follower. */
  readonly #access: Access | undefined
  readonly #maxBytes: number
  readonly #minBytes: number
  #reads: PartitionRead[] = []
  /** Partitions whose records are only in the object store, and the bytes that are reserved for them. */
  #remote: { readonly targets: RemoteTarget[]; bytes: number } | undefined
  #bytes = 0
  /** Bytes that count for `minBytes`. */
  #available = 0
  #wake: (() => void) | undefined
  #isHurried = false
  /** The next batch of a partition did not fit into the response to a follower. */
  #isFull = false
  /** Records were left out because the follower is still receiving them. */
  #hasRepeats = false
  #onDone: (() => void)[] | undefined

  constructor(
    private readonly services: Services,
    private readonly request: Request,
    private readonly context: RequestContext,
    private readonly fetched: FetchContext,
    private readonly replicaId: BrokerId,
  ) {
    this.#isolation = request.isolationLevel === 1 ? "read_committed" : "read_uncommitted"
    this.#kind = replicaId < 0 ? "consumer" : "follower"
    const access = accessOf(services, context)
    this.#access = replicaId >= 0 || access.isUnrestricted ? undefined : access
    this.#maxBytes = Math.min(request.maxBytes, services.limits.fetchBytesMax)
    this.#minBytes = Math.min(request.minBytes, this.#maxBytes)
  }

  #locate(): void {
    const { session, number, partitions } = this.fetched
    if (session === undefined) {
      this.#targets = partitions.map((each) => this.#target(each, this.#targets.length === 0))
      return
    }
    if (this.#access !== undefined) session.followAcls(this.services.image().acls)
    this.#looked = session.takeChanged(number)
    this.#targets = this.#looked.map((each) => {
      const target = this.#target(each.request, each.isNamed)
      each.isNamed = false
      each.watch(target.partition)
      return target
    })
  }

  #target(request: FetchPartition, isNamed: boolean): Target {
    const byId = this.context.version >= 13
    const image = this.services.image()
    const topic = byId ? topicById(image, request.topicId) : image.topics.get(request.topic)
    const knownName = byId ? topic?.name : request.topic
    if (knownName !== undefined && this.#access?.may("read", "topic", knownName) === false)
      return { request, partition: undefined, errorCode: Errors.TOPIC_AUTHORIZATION_FAILED, isNamed }
    if (topic === undefined) {
      return {
        request,
        partition: undefined,
        errorCode: byId ? Errors.UNKNOWN_TOPIC_ID : Errors.UNKNOWN_TOPIC_OR_PARTITION,
        isNamed,
      }
    }
    const partition = this.services.replicas.partition(topic.name, request.partition)
    const errorCode =
      partition === undefined ? this.services.replicas.absenceOf(topic, request.partition).errorCode : Errors.NONE
    return { request, partition, errorCode, isNamed }
  }

  /** Like `run`, after the previous request of the session, which it ends. */
  runInTurn(): Response | Promise<Response> {
    const { session } = this.fetched
    if (session === undefined) return this.run()
    const before = session.round as FetchRound | undefined
    session.round = this
    if (before === undefined) return this.run()
    return before.hurry().then(() => this.run())
  }

  /** Ends the wait. Resolves when the response is complete. */
  hurry(): Promise<void> {
    this.#isHurried = true
    this.#wake?.()
    return new Promise((resolve) => {
      this.#onDone ??= []
      this.#onDone.push(resolve)
    })
  }

  run(): Response | Promise<Response> {
    this.#locate()
    const reading = this.#read()
    if (!(reading instanceof Promise) && this.#isSatisfied()) return this.#answer()
    return this.#finish(reading).catch((error: unknown) => {
      this.#dropReads()
      this.#done()
      throw error
    })
  }

  #done(): void {
    const { session } = this.fetched
    if (session?.round === this) session.round = undefined
    for (const resume of this.#onDone ?? []) resume()
  }

  async #finish(reading: void | Promise<void>): Promise<Response> {
    await reading
    if (!this.#isSatisfied()) {
      await this.#wait()
      this.#dropReads()
      // Topics may have been deleted or created in the meantime.
      this.#locate()
      await this.#read()
    }
    return this.#answer()
  }

  /** Reads every partition once. It is synchronous if all records are in memory. */
  #read(from = 0): void | Promise<void> {
    for (let index = from; index < this.#targets.length; index++) {
      const target = this.#targets[index]!
      const read = this.#readOne(target, index)
      if (read instanceof Promise) {
        return read.then((result) => {
          this.#took(result, target)
          return this.#read(index + 1)
        })
      }
      this.#took(read, target)
    }
    if (this.#remote !== undefined) return this.#readRemote(this.#remote.targets)
  }

  async #readRemote(targets: readonly RemoteTarget[]): Promise<void> {
    this.#remote = undefined
    for (const [index, read] of (await readRemote(this.services, targets, this.#isolation)).entries()) {
      this.#reads[targets[index]!.slot] = read
      this.#bytes += read.records?.bytes ?? 0
    }
    // These partitions have more records, so the next fetch can begin at once.
    this.#available = Math.max(this.#available, this.#minBytes)
  }

  #wanted(request: FetchPartition): ReadRequest {
    const used = this.#bytes + (this.#remote?.bytes ?? 0)
    return {
      fetchOffset: request.fetchOffset,
      maxBytes: Math.min(request.partitionMaxBytes, Math.max(0, this.#maxBytes - used)),
      minOneMessage: this.#bytes === 0,
      currentLeaderEpoch: request.currentLeaderEpoch,
      lastFetchedEpoch: request.lastFetchedEpoch,
    }
  }

  #readOne({ request, partition, errorCode, isNamed }: Target, index: number): PartitionRead | Promise<PartitionRead> {
    if (partition === undefined || errorCode !== Errors.NONE) return failedRead(errorCode)
    const wanted = this.#wanted(request)
    if (this.#kind === "consumer") {
      const preferred = this.#preferredReadReplica(partition, request)
      if (preferred !== undefined) return partition.redirect(preferred)
      // If the leadership may have moved, an offset after the end must not make a consumer lose its position.
      if (wanted.fetchOffset > partition.log.logEndOffset && this.services.isCutOff())
        return failedRead(Errors.NOT_LEADER_OR_FOLLOWER)
      return partition.read(wanted, this.#isolation, this.context.version < 11)
    }
    const reportedPosition = isNamed ? this.#position(request) : undefined
    // The partition stays in the session as one with more data, and is read again for the follower's next fetch.
    const isThrottled = this.services.replicas.isThrottled(partition, this.replicaId)
    // A follower can send a request before it has the previous response. It would discard the same records.
    const known = this.#looked[index]
    const isRepeat = known?.sentIn === this.fetched.number - 1 && known.sentOffset === request.fetchOffset
    this.#hasRepeats ||= isRepeat
    const limits = isThrottled || isRepeat ? { ...wanted, maxBytes: 0, minOneMessage: false } : wanted
    return partition.readAsFollower(limits, this.replicaId, reportedPosition)
  }

  #preferredReadReplica(
    partition: Partition,
    { fetchOffset, currentLeaderEpoch }: FetchPartition,
  ): BrokerId | undefined {
    const { rackId } = this.request
    if (rackId === "" || partition.checkLeader(currentLeaderEpoch) !== Errors.NONE) return undefined
    return this.services.replicas.preferredReadReplica(partition, rackId, fetchOffset)
  }

  #position({ safeOffset, logStartOffset, replicaDirectoryId: directoryId }: FetchPartition) {
    const { replicaEpoch } = this.request.replicaState
    return { replicaId: this.replicaId, brokerEpoch: replicaEpoch, safeOffset, logStartOffset, directoryId }
  }

  #took(read: PartitionRead, { request, partition }: Target): void {
    if (read.isRemote === true) {
      // A later local partition may still get its first batch, because this read can fail for a long time.
      const wanted = { ...this.#wanted(request), ...(this.#remote && { minOneMessage: false }) }
      this.#remote ??= { targets: [], bytes: 0 }
      this.#remote.targets.push({ slot: this.#reads.length, partition: partition!, request: wanted, frame: read })
      this.#remote.bytes += wanted.maxBytes
    }
    this.#reads.push(read)
    const bytes = read.records?.bytes ?? 0
    this.#bytes += bytes
    const hasNoRoom = read.records?.bytes === 0 && this.#maxBytes - this.#bytes < request.partitionMaxBytes
    if (hasNoRoom && this.#kind === "follower" && this.#bytes > 0 && !this.#isFull) this.#leaveOutBacklog()
    // A quota may hold back records of a follower.
    const hasMore = this.#kind === "consumer" && (read.records?.nextOffset ?? request.fetchOffset) < read.readableOffset
    this.#available += hasMore ? Math.max(bytes, request.partitionMaxBytes) : bytes
  }

  /** Otherwise each response to a follower that is behind would read a header of each partition. */
  #leaveOutBacklog(): void {
    this.#isFull = true
    const looked = this.#looked
    const stays = (_: unknown, index: number) => index < this.#reads.length || looked[index]?.isOnlyBehind !== true
    this.#targets = this.#targets.filter(stays)
    this.#looked = looked.filter(stays)
  }

  /** There is enough data, or nothing that waiting could change. */
  #isSatisfied(): boolean {
    const { session } = this.fetched
    return (
      this.request.maxWaitMs <= 0 ||
      this.#isHurried ||
      this.#hasRepeats ||
      (session === undefined && this.#targets.length === 0) ||
      this.#available >= this.#minBytes ||
      this.#reads.some(
        ({ errorCode, divergingEpoch, preferredReadReplica }) =>
          errorCode !== Errors.NONE || divergingEpoch !== undefined || preferredReadReplica !== undefined,
      )
    )
  }

  #wait(): Promise<void> {
    const { session } = this.fetched
    let timer: Timer | undefined
    let forget: (() => void) | undefined
    let stopListening: (() => void) | undefined
    const waiting = new Promise<void>((resolve) => {
      this.#wake = resolve
      timer = this.services.env.timers.after(this.request.maxWaitMs, resolve)
      forget = this.context.connection.onClosed(resolve)
      if (session === undefined) stopListening = this.#listen(resolve)
      else {
        session.waiting = this
        // Records that became visible while files were read caused no notification.
        if (session.isStirred) resolve()
      }
    })
    return waiting.then(() => {
      timer?.cancel()
      forget?.()
      stopListening?.()
      if (session?.waiting === this) session.waiting = undefined
    })
  }

  /** Without a session, this wait registers at every partition. */
  #listen(resolve: () => void): () => void {
    const listened = this.#targets.map(({ partition }) => partition!)
    const entries: BagEntry<AdvanceListener>[] = listened.map((partition) =>
      partition.addAdvanceListener(this, this.#kind),
    )
    // Records that became visible while files were read caused no notification.
    const end = ({ log, highWatermark }: Partition) => (this.#kind === "follower" ? log.writtenOffset : highWatermark)
    const seen = (read: PartitionRead) => (this.#kind === "follower" ? read.readableOffset : read.highWatermark)
    if (listened.some((partition, index) => end(partition) !== seen(this.#reads[index]!))) resolve()
    return () => {
      for (const [index, partition] of listened.entries()) partition.removeAdvanceListener(entries[index]!, this.#kind)
    }
  }

  advanced(bytes: number): void {
    this.#available += bytes
    if (bytes === 0 || this.#available >= this.#minBytes) this.#wake?.()
  }

  noted(): void {}

  #dropReads(): void {
    for (const { records } of this.#reads) records?.release()
    this.#reads = []
    this.#bytes = this.#available = 0
    this.#isFull = false
  }

  #results(): FetchedPartition[] {
    let used = 0
    return this.#reads.map((read, index) => {
      const { records, readableOffset } = read
      const { partitionMaxBytes } = this.#targets[index]!.request
      const recordBytes = records?.bytes ?? 0
      const hasOnlyRest = used > 0 && this.#maxBytes - used < partitionMaxBytes && recordBytes < partitionMaxBytes / 2
      used += recordBytes
      return {
        errorCode: read.errorCode,
        highWatermark: read.highWatermark,
        logStartOffset: read.logStartOffset,
        readableOffset,
        recordBytes,
        // Consumers get Kafka's order. Two partitions can almost fill each of the small responses to a follower.
        isCutShort:
          this.#kind === "follower" && hasOnlyRest && records !== undefined && records.nextOffset < readableOffset,
        isSentElsewhere: read.divergingEpoch !== undefined || read.preferredReadReplica !== undefined,
      }
    })
  }

  #answer(): Response {
    this.#reads.forEach(({ records }, index) => {
      if (records === undefined) return
      this.context.onSent(records.release)
      if (this.#kind === "follower") this.#replicated(index, records.bytes)
      else this.#targets[index]!.partition!.traffic.bytesOut += records.bytes
    })
    const results = this.#results()
    const { session } = this.fetched
    const included = session?.conclude(this.#looked, results)
    const sessionId = session?.id ?? this.fetched.begin(results)
    this.#done()
    const responses: { topic: string; topicId: string; partitions: PartitionAnswer[] }[] = []
    const leaders = new Set<number>()
    this.#targets.forEach(({ request, partition }, index) => {
      if (included?.[index] === false) return
      const { topic, topicId } = request
      let last = responses.at(-1)
      if (last === undefined || last.topic !== topic || last.topicId !== topicId)
        responses.push((last = { topic, topicId, partitions: [] }))
      const read = this.#reads[index]!
      const answer = this.#partitionAnswer(request.partition, read)
      if (
        this.context.version >= 12 &&
        partition !== undefined &&
        (read.errorCode === Errors.NOT_LEADER_OR_FOLLOWER || read.errorCode === Errors.FENCED_LEADER_EPOCH)
      ) {
        leaders.add(partition.leaderId)
        last.partitions.push({
          ...answer,
          currentLeader: { leaderId: partition.leaderId, leaderEpoch: partition.leaderEpoch },
        })
      } else last.partitions.push(answer)
    })
    const nodeEndpoints = this.context.version >= 16 ? this.#endpoints(leaders) : []
    const readsAhead = this.#kind === "follower"
    return { errorCode: Errors.NONE, sessionId, responses, nodeEndpoints, readsAhead }
  }

  #replicated(index: number, bytes: number): void {
    const { partition, request } = this.#targets[index]!
    this.services.replicas.replicated(partition!, bytes)
    const known = this.#looked[index]
    if (known === undefined || bytes === 0) return
    known.sentIn = this.fetched.number
    known.sentOffset = request.fetchOffset
  }

  #partitionAnswer(partitionIndex: number, read: PartitionRead): PartitionAnswer {
    return {
      partitionIndex,
      errorCode: read.errorCode,
      highWatermark: read.highWatermark,
      lastStableOffset: read.lastStableOffset,
      logStartOffset: read.logStartOffset,
      abortedTransactions:
        this.#isolation === "read_committed" || read.errorCode !== Errors.NONE ? abortedIn(read) : null,
      records: (read.records?.payloads as PartitionAnswer["records"]) ?? noRecords,
      ...(read.divergingEpoch !== undefined && { divergingEpoch: read.divergingEpoch }),
      ...(read.preferredReadReplica !== undefined && { preferredReadReplica: read.preferredReadReplica }),
    }
  }

  #endpoints(leaders: ReadonlySet<number>): NonNullable<Response["nodeEndpoints"]> {
    const image = this.services.image()
    return [...leaders].flatMap((nodeId) => {
      const endpoint = endpointFor(image, nodeId, this.context.listenerName)
      return endpoint === undefined
        ? []
        : [{ nodeId, host: endpoint.host, port: endpoint.port, rack: image.brokers.get(nodeId)!.rack }]
    })
  }
}

const noRecords: PartitionAnswer["records"] = []

/** In the order in which clients need them. */
const abortedIn = ({ aborted = [] }: PartitionRead): NonNullable<PartitionAnswer["abortedTransactions"]> =>
  aborted.length < 2 ? aborted : [...aborted].sort((a, b) => a.firstOffset - b.firstOffset)
