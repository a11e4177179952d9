/**
 * Fetches records from the leaders of the partitions before the program asks for them, within a memory limit.
 *
 * At most one fetch is in flight to each broker, on a connection of its own. Invariant: the records of a partition are
 * returned in order and once after each seek, also if the leader changes, and all are of one topic, also if another one
 * gets its name. After `close` no request is in flight.
 */
import { groupBy } from "../../core/base/group-by.js"
import type { Env, Timer } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import { type PeerAddress, PeerError } from "../../core/net/peer.js"

import { Errors, errorByCode } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import type { Cluster } from "../cluster/cluster.js"
import { inBackground } from "../background.js"
import { firstRecordsSince } from "../cluster/record-times.js"
import { Routing } from "../cluster/routing.js"
import type { BrokerConnection } from "../connections/broker-connection.js"
import { brokerTimeoutMs } from "../connections/broker-timeout.js"
import { denialOf, denialPauseMs } from "../connections/denial.js"
import { BrokerError, type ClientError } from "../errors.js"
import { isCopy } from "./copied-topics.js"
import { FetchSession, type Terms } from "./fetch-session.js"
import { OpenBatches } from "../positions/open-batches.js"
import { type Jump, Position, type ReadingRules } from "../positions/position.js"
import type { Reset, Until } from "../options/options.js"
import { isParked, ReadAhead } from "./read-ahead.js"
import { type AskedBroker, RestingPartitions } from "./resting-partitions.js"
import { TopicLives } from "./topic-lives.js"
import type { TopicLife } from "../positions/topic-life.js"
import { PartitionTurns } from "../progress/partition-turns.js"
import type { Tracing } from "../tracing/tracing.js"

export interface FetcherOptions {
  readonly maxWaitMs: number
  readonly minBytes: number
  readonly maxBytes: number
  readonly partitionMaxBytes: number
  /** Memory for records that are read ahead, in total. */
  readonly bufferBytes: number
  readonly isReadCommitted: boolean
  readonly checkCrcs: boolean
  readonly rackId: string
  readonly requestTimeoutMs: number
  readonly retryBackoffMs: number
  /** Where reading continues if the position is after the end of the log. Undefined: a missing offset is an error. */
  readonly resetTo: "earliest" | "latest" | undefined
  /** `resetTo` also applies if the next record was deleted. Otherwise reading continues at the oldest one. */
  readonly resetsAsKafka?: boolean
  /** Where reading ends. Undefined: it does not end. */
  readonly until?: Until<number> | undefined
  /** With committed records, reading ends before the first open transaction. Otherwise it waits for that. */
  readonly endsAtOpenTransaction?: boolean
  /** A reader with a group leaves out what a redrive has appended for another one. */
  readonly groupId?: string | undefined
  readonly tracing?: Tracing | undefined
}

export interface FetcherEvents {
  /** The partition is read from now on. */
  added?(position: Position): void
  /** There may be records for the program, or a position is known. */
  arrived(): void
  /** The topic was created again. Its positions get no more records, and must be replaced by new ones. */
  recreated?(topic: string): void
  /** Reading starts at the end of these partitions, or in a topic that was created again. Their offsets are known. */
  foundStarts?(positions: readonly Position[]): void
  /** Records of this partition that are still in use keep a decompressed batch that is no longer counted. */
  closedBatch?(position: Position): void
  jumped?(jump: Jump): void
  /** A topic is now in another cluster, and the positions keep their offsets. */
  moved?(): void
  failed(error: ClientError): void
}

type ListedOffset = ResponseOf<typeof listOffsets>["topics"][number]["partitions"][number]
type FetchAnswer = ResponseOf<typeof fetch>
type PartitionAnswer = FetchAnswer["responses"][number]["partitions"][number]

interface Broker extends AskedBroker {
  /**
   * Used only for fetch requests. They wait for records at the broker, and other requests on this connection would wait
   * behind them.
   */
  peer: BrokerConnection | undefined
  isAsked: boolean
  /** The request in flight was ended by closing its connection. This is no failure. */
  isInterrupted: boolean
  /** How long the next request may wait for records if it does not contain all partitions. */
  partialWaitMs: number
  blockedUntilMs: number
  failures: number
}

/** How long a follower is preferred for reading. Kafka's `metadata.max.age.ms`. */
const preferredReplicaMs = 300_000
/**
 * Pause before records that the broker has reported as damaged are requested again. Another replica may be the leader
 * then, or the damage may be repaired.
 */
const damagedRetryMs = 1_000
/**
 * Partitions with enough records in memory are not in a request. When the program has read these records, it waits for
 * the end of the request. So this request waits for new records only briefly. The time doubles while there are fewer
 * than `minBytes`.
 */
const partialWaitMsMin = 2
const noRecords = Buffer.alloc(0)

export class Fetcher {
  readonly #positions = new Map<string, Position>()
  readonly #brokers = new Map<number, Broker>()
  readonly #openBatches: OpenBatches
  /** Runs while a partition waits for a place among them. */
  #turnTimer: Timer | undefined
  #turns: PartitionTurns
  #resting = new RestingPartitions()
  /** `Cluster.changes` when the partitions were last all awake. */
  #metadataChanges = -1
  readonly readAhead: ReadAhead
  /** Partitions that were in no request since they were added. */
  readonly #added = new WeakSet<Position>()
  /** They outlast `close`, for the last commits. An owner whose client stays open must end them. */
  readonly lives: TopicLives
  /** Shared by all positions. */
  readonly #rules: ReadingRules
  #isComing = false
  #timer: Timer | undefined
  #timerDueMs = Number.POSITIVE_INFINITY
  #isClosed = false
  /** Ends the searches for times. */
  readonly #closed = new AbortController()
  readonly #neededTopics = (): string[] => Array.from(this.positions, ({ topic }) => topic)

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly options: FetcherOptions,
    private readonly events: FetcherEvents,
  ) {
    const { isReadCommitted, checkCrcs, groupId, until } = options
    this.readAhead = new ReadAhead(options)
    this.lives = new TopicLives(cluster, {
      replaced: (topic) => this.#recreated(topic),
      isCopy: (life) =>
        isCopy(
          cluster,
          [...this.positions].filter((position) => position.life === life),
        ),
      moved: (topic) => this.#moved(topic),
    })
    this.#openBatches = new OpenBatches(this.readAhead, {
      closed: (position) => events.closedBatch?.(position),
      waitsUntil: (dueMs) => {
        this.#turnTimer ??= env.timers.after(Math.max(1, dueMs - env.clock.monotonicMs()), () => {
          this.#turnTimer = undefined
          events.arrived()
        })
      },
    })
    this.#turns = new PartitionTurns(this.#openBatches)
    const opened = this.#openBatches.changed
    const changed = (position: Position): void => this.#resting.wake(position)
    const jumped: ReadingRules["jumped"] = (jump) => events.jumped?.(jump)
    // A group's commit would pass the later records for good, so a group ends at the first of them.
    const beforeMs =
      groupId === undefined && typeof until === "object" && "timestamp" in until ? until.timestamp : undefined
    const { recordBytesMax } = env
    this.#rules = { isReadCommitted, checkCrcs, groupId, beforeMs, recordBytesMax, opened, changed, jumped }
    cluster.interest.add(this.#neededTopics)
  }

  get isReadCommitted(): boolean {
    return this.#rules.isReadCommitted
  }

  get positions(): Iterable<Position> {
    return this.#positions.values()
  }

  position(topic: string, partition: number): Position | undefined {
    return this.#positions.get(keyOf(topic, partition))
  }

  /**
   * Starts to read a partition at this position. If the partition is already read, reading continues at this position.
   * `life`: the topic for which the caller has requested the offset.
   */
  add(topic: string, partition: number, from: Reset | number, leaderEpoch = -1, life?: TopicLife): Position {
    const key = keyOf(topic, partition)
    const position = this.#positions.get(key) ?? this.#newPosition(topic, partition, life ?? this.lives.of(topic))
    this.#positions.set(key, position)
    if (typeof from === "number") position.seek(from, leaderEpoch)
    else position.resetTo(from)
    this.#added.add(position)
    this.stir()
    return position
  }

  #newPosition(topic: string, partition: number, life: TopicLife): Position {
    const position = new Position(topic, partition, this.#rules, life)
    this.#resting.awake.add(position)
    this.events.added?.(position)
    const { until } = this.options
    if (until === undefined) return position
    // The present end comes first. Otherwise records that arrive between the two requests would be read.
    position.unknownEnds.push("latest")
    if (until === "latest") return position
    if ("offset" in until) position.endOffset = Number(until.offset)
    else if (this.#rules.beforeMs === undefined) position.unknownEnds.push(until)
    return position
  }

  remove(topic: string, partition: number): void {
    const key = keyOf(topic, partition)
    const position = this.#positions.get(key)
    if (position === undefined) return
    this.#positions.delete(key)
    this.#turns.remove(position)
    position.closeBatch()
    this.#resting.wake(position)
    this.#resting.awake.delete(position)
    position.generation++
  }

  /** Something has changed: a seek, a pause, or records were returned. */
  stir(): void {
    if (this.#isComing || this.#isClosed) return
    this.#isComing = true
    this.env.timers.soon(() => {
      this.#isComing = false
      this.#pump()
    })
  }

  /** Returns the partition with records whose turn it is. */
  ready(nowMs: number = this.env.clock.monotonicMs()): Position | undefined {
    return this.#turns.next(nowMs)
  }

  /** The program has got this number of records of the partition that `ready` has returned. */
  took(records: number): void {
    this.#turns.took(records)
  }

  /** `ready` returns this partition next. */
  putFirst(position: Position): void {
    this.#turns.putFirst(position)
  }

  /** There are records for the program, but fewer than `wanted`, and further ones can be read ahead. */
  hasFewerThan(wanted: number): boolean {
    let offsets = 0
    for (const { bufferedOffsets, unreadBytes, isStuck } of this.#turns.ready()) {
      offsets += bufferedOffsets
      if (offsets >= wanted || unreadBytes >= this.options.partitionMaxBytes || isStuck) return false
    }
    if (offsets === 0 || this.readAhead.isFull) return false
    for (const { fetchOffset = -1, endOffset } of this.positions) if (fetchOffset < endOffset) return true
    return false
  }

  close(): void {
    this.#isClosed = true
    this.#closed.abort()
    this.#timer?.cancel()
    this.cluster.interest.remove(this.#neededTopics)
    this.#turnTimer?.cancel()
    for (const position of this.positions) position.closeBatch()
    this.#positions.clear()
    this.#turns = new PartitionTurns(this.#openBatches)
    this.#resting = new RestingPartitions()
    for (const { peer } of this.#brokers.values()) peer?.close()
    this.#brokers.clear()
  }

  #wakeAt(dueMs: number): void {
    if (dueMs >= this.#timerDueMs) return
    this.#timer?.cancel()
    this.#timerDueMs = dueMs
    this.#timer = this.env.timers.after(Math.max(1, dueMs - this.env.clock.monotonicMs()), () => {
      this.#timer = undefined
      this.#timerDueMs = Number.POSITIVE_INFINITY
      this.#pump()
    })
  }

  #pump(): void {
    if (this.#isClosed) return
    const nowMs = this.env.clock.monotonicMs()
    const resting = this.#resting
    const wasFull = this.readAhead.isFull
    this.readAhead.measure(resting.awake, !resting.isEmpty, nowMs)
    if (this.readAhead.isFull && !wasFull) this.events.arrived()
    if (!resting.isEmpty) this.cluster.refreshIfOld()
    if (this.readAhead.isFull || nowMs >= resting.untilMs || this.#metadataChanges !== this.cluster.changes)
      resting.wakeAll()
    this.#metadataChanges = this.cluster.changes
    this.#wakeAt(this.readAhead.reserveDueMs)
    const wanted = new Map<number, Position[]>()
    const isPartial = new Set<number>()
    const resets = new Map<number, Position[]>()
    for (const [nodeId, broker] of this.#brokers) if (broker.resting.size > 0) wanted.set(nodeId, [])
    for (const position of resting.awake) {
      if (position.isAsked || position.isStuck || position.life.isOver || position.life.isInDoubt) continue
      const isKnown = position.unknown === undefined
      // The start of a paused partition is looked up at once. A later end would skip the records of the pause.
      if (isKnown && isParked(position)) {
        // It may be resumed soon, so the request for the other partitions waits only briefly at first.
        const nodeId = this.#nodeFor(position, nowMs)
        if (nodeId !== undefined) isPartial.add(nodeId)
        continue
      }
      if (isKnown && position.fetchOffset! >= position.endOffset && position.isInLog) continue
      if (position.blockedUntilMs > nowMs) {
        this.#wakeAt(position.blockedUntilMs)
        continue
      }
      const nodeId = this.#nodeFor(position, nowMs)
      if (isKnown && !this.readAhead.admits(position)) {
        if (nodeId !== undefined) isPartial.add(nodeId)
        continue
      }
      const lacksLeader = nodeId === undefined || this.cluster.addressOf(nodeId) === undefined
      if (lacksLeader || position.life.topicId === undefined) {
        // The id of the topic is requested already, unless that has failed.
        if (lacksLeader || this.cluster.failure !== undefined) this.cluster.refresh()
        this.cluster.onRefreshed(() => {
          const refusal = this.cluster.refusalOf(position.topic)
          if (refusal !== undefined) this.events.failed(refusal)
          this.stir()
        })
        continue
      }
      // A fetch of the other partitions must not keep this one waiting.
      if (!isKnown) isPartial.add(nodeId)
      const group = isKnown ? wanted : resets
      const known = group.get(nodeId)
      if (known === undefined) group.set(nodeId, [position])
      else known.push(position)
    }
    for (const [nodeId, all] of resets)
      for (const [isStable, positions] of groupBy(all, (position) => this.#needsStable(position)))
        inBackground(this.env, "requesting the offsets where reading starts", this.#lookUp(nodeId, positions, isStable))
    for (const [nodeId, positions] of wanted) this.#ask(nodeId, positions, isPartial.has(nodeId), nowMs)
  }

  #nodeFor(position: Position, nowMs: number): number | undefined {
    const { topic, partition, preferredReplica, unknown } = position
    if (unknown === undefined && preferredReplica !== undefined && nowMs < preferredReplica.untilMs) {
      if (this.cluster.addressOf(preferredReplica.nodeId) !== undefined) return preferredReplica.nodeId
      // The follower has left the cluster. The leader names another one if there is one.
      position.preferredReplica = undefined
      this.cluster.refresh()
    }
    const leaderId = this.cluster.topic(topic)?.partitions[partition]?.leaderId ?? -1
    return leaderId < 0 ? undefined : leaderId
  }

  /**
   * Whether the unknown offset must not be after the first open transaction. A start at "latest" gets that transaction.
   * An end, and the search for a time, also cover the acknowledged records behind it.
   */
  #needsStable({ unknownEnds, reset, search }: Position): boolean {
    if (!this.#rules.isReadCommitted) return false
    if (unknownEnds.length > 0) return this.options.endsAtOpenTransaction === true
    return reset === "latest" && search === undefined
  }

  /** Requests the offsets where reading starts or ends. */
  async #lookUp(nodeId: number, positions: readonly Position[], isStable: boolean): Promise<void> {
    const { requestTimeoutMs } = this.options
    const asked = positions.map((position) => ({ position, generation: position.generation, reset: position.unknown! }))
    for (const position of positions) position.isAsked = true
    const byTopic = new Map<string, { partitionIndex: number; currentLeaderEpoch: number; timestamp: number }[]>()
    for (const { position, reset } of asked) {
      const { topic, partition } = position
      const currentLeaderEpoch = this.cluster.topic(topic)?.partitions[partition]?.leaderEpoch ?? -1
      const wanted = { partitionIndex: partition, currentLeaderEpoch, timestamp: timestampOf(reset) }
      const known = byTopic.get(topic)
      if (known === undefined) byTopic.set(topic, [wanted])
      else known.push(wanted)
    }
    try {
      const { response, release } = await this.cluster.broker(nodeId)!.request(
        listOffsets,
        {
          replicaId: -1,
          isolationLevel: isStable ? 1 : 0,
          topics: [...byTopic].map(([name, partitions]) => ({ name, partitions })),
          timeoutMs: brokerTimeoutMs(requestTimeoutMs),
        },
        { timeoutMs: requestTimeoutMs, hasMoved: () => this.cluster.hasOtherLeader(nodeId, positions) },
      )
      const starts: Position[] = []
      const answers = new Map(
        response.topics.flatMap(({ name, partitions }) =>
          partitions.map((answer) => [keyOf(name, answer.partitionIndex), answer] as const),
        ),
      )
      release()
      if (asked.some(({ reset }) => typeof reset === "object")) await this.#passMarkers(asked, answers, isStable)
      for (const { position, generation, reset } of asked) {
        const answer = answers.get(keyOf(position.topic, position.partition))
        if (position.generation !== generation) continue
        if (answer?.errorCode === Errors.NONE) position.foundOffset = Math.max(position.foundOffset, answer.offset)
        if (answer === undefined) this.#block(position)
        else if (answer.errorCode !== Errors.NONE) this.#failed(position, answer.errorCode, "its offsets")
        else if (position.unknownEnds.shift() !== undefined) {
          if (answer.offset >= 0) position.endOffset = Math.min(position.endOffset, answer.offset)
        } else if (this.#lookedUp(position, reset, answer.offset)) starts.push(position)
      }
      if (starts.length > 0 && !this.#isClosed) this.events.foundStarts?.(starts)
      this.events.arrived()
    } catch (error) {
      for (const { position } of asked) this.#block(position, denialOf(error) && denialPauseMs)
      this.#reportIfFinal(error)
      this.cluster.refresh()
    } finally {
      for (const position of positions) position.isAsked = false
      this.stir()
    }
  }

  /** Replaces the answers for times by those of records. An answer is missing afterwards if its search has failed. */
  async #passMarkers(
    asked: readonly { readonly position: Position; readonly reset: Reset }[],
    answers: Map<string, ListedOffset>,
    readCommitted: boolean,
  ): Promise<void> {
    const searches = asked.flatMap(({ position: { topic, partition }, reset }) => {
      const listed = answers.get(keyOf(topic, partition))
      const isFound = typeof reset === "object" && listed?.errorCode === Errors.NONE
      return isFound ? { topic, partition, sinceMs: reset.timestamp, listed } : []
    })
    const routing = new Routing(this.env, this.cluster, this.options.requestTimeoutMs, true)
    const [passesAborted, { signal }] = [this.#rules.isReadCommitted, this.#closed]
    const outcomes = await firstRecordsSince(routing, searches, { readCommitted, passesAborted, signal })
    for (const [index, { topic, partition, listed }] of searches.entries()) {
      const { value } = outcomes[index]!
      if (value === undefined) answers.delete(keyOf(topic, partition))
      else answers.set(keyOf(topic, partition), { ...listed, ...value })
    }
  }

  /** Takes the offset for a reset. Returns true if it is one of `foundStarts`. */
  #lookedUp(position: Position, reset: Reset, offset: number): boolean {
    const { search } = position
    const hasNoRecord = offset < 0 && typeof reset === "object"
    if (hasNoRecord && search === undefined) {
      position.resetTo("latest")
      position.search = { time: reset }
    } else if (reset === "latest" && search !== undefined) {
      position.resetTo(search.time)
      position.search = { ...search, endOffset: offset }
    } else {
      this.#found(position, Math.max(0, hasNoRecord ? search!.endOffset! : offset))
      // The other resets give the same offset again, so only these need a commit.
      return search !== undefined || reset === "latest" || position.life.isSuccessor
    }
    return false
  }

  /** Ends the reset of a position, and logs it unless the program has asked for it. */
  #found(position: Position, newOffset: number): void {
    const { topic, partition, reset, missingOffset: offset = newOffset } = position
    const { resetTo } = this.options
    // No deletion is the reason: the position is after the end of the log.
    if (newOffset < offset && reset !== resetTo) return void position.resetTo(resetTo!, offset)
    const from = position.missingOffset ?? (reset === "earliest" ? 0 : newOffset)
    position.seek(newOffset)
    if (newOffset !== from)
      this.events.jumped?.({ partition, from, to: newOffset, why: newOffset > from ? "deleted" : "lost" })
    if (newOffset === offset) return
    const why =
      newOffset > offset
        ? "was deleted before it was read"
        : "is after the end, so the topic was created again or has lost records"
    const where = reset === "earliest" ? "the oldest record" : "the end, and skips the stored records before it"
    const line = `offset ${offset} of ${topic}-${partition} ${why}. Reading continues at offset ${newOffset}, ${where}`
    this.env.log.log("warn", line, { topic, partition, offset, newOffset })
  }

  #block(position: Position, delayMs = this.options.retryBackoffMs): void {
    position.blockedUntilMs = this.env.clock.monotonicMs() + delayMs
  }

  #broker(nodeId: number): Broker {
    let broker = this.#brokers.get(nodeId)
    if (broker === undefined) {
      broker = {
        ...{ session: new FetchSession(), peer: undefined, isAsked: false, isInterrupted: false },
        ...{ partialWaitMs: partialWaitMsMin, blockedUntilMs: 0, failures: 0, resting: new Map(), asked: new Map() },
      }
      this.#brokers.set(nodeId, broker)
    }
    return broker
  }

  #peer(broker: Broker, { host, port }: PeerAddress): BrokerConnection {
    const known = broker.peer
    if (known !== undefined && known.address.host === host && known.address.port === port) return known
    known?.close()
    // The broker at the new address does not have the session.
    broker.session.lost()
    broker.peer = this.cluster.connect({ host, port })
    return broker.peer
  }

  #ask(nodeId: number, positions: readonly Position[], isPartial: boolean, nowMs: number): void {
    const broker = this.#broker(nodeId)
    if (broker.isAsked) {
      // The request in flight may wait for `maxWaitMs`. Only closing its connection ends it earlier.
      if (broker.isInterrupted || !positions.some((position) => this.#added.has(position))) return
      broker.isInterrupted = true
      broker.peer?.close()
      broker.peer = undefined
      return
    }
    if (broker.blockedUntilMs > nowMs) {
      this.#wakeAt(broker.blockedUntilMs)
      return
    }
    const { minBytes, partitionMaxBytes, rackId } = this.options
    const { reserveBytes } = this.readAhead
    const maxBytes = Math.min(this.options.maxBytes, reserveBytes || Number.POSITIVE_INFINITY)
    // A fetch for the reserve must not keep the next regular one waiting.
    if (reserveBytes > 0) broker.partialWaitMs = partialWaitMsMin
    const maxWaitMs =
      isPartial || reserveBytes > 0 ? Math.min(broker.partialWaitMs, this.options.maxWaitMs) : this.options.maxWaitMs
    const terms = positions.map(({ topic, partition, fetchOffset, lastEpoch, life }): Terms => {
      const view = this.cluster.topic(topic)
      return {
        topic,
        partition,
        topicId: life.topicId!,
        fetchOffset: fetchOffset!,
        currentLeaderEpoch: view?.partitions[partition]?.leaderEpoch ?? -1,
        lastFetchedEpoch: lastEpoch,
      }
    })
    const peer = this.#peer(broker, this.cluster.addressOf(nodeId)!)
    for (const position of positions)
      if (this.#added.has(position) && position.highWatermark < 0) broker.session.needsReport(position)
    const { sessionId, sessionEpoch, named, forgotten } = broker.session.ask(terms)
    const request = {
      maxWaitMs,
      minBytes,
      maxBytes,
      isolationLevel: this.#rules.isReadCommitted ? 1 : 0,
      sessionId,
      sessionEpoch,
      rackId,
      topics: requestTopics(named, ({ partition, fetchOffset, currentLeaderEpoch, lastFetchedEpoch }) => ({
        partition,
        fetchOffset,
        currentLeaderEpoch,
        lastFetchedEpoch,
        partitionMaxBytes,
      })),
      forgottenTopicsData: requestTopics(forgotten, ({ partition }) => partition),
    }
    broker.isAsked = true
    for (const position of positions) this.#added.delete(position)
    for (const position of positions) this.#resting.ask(position, broker, nowMs)
    const all = (): Position[] => [...broker.resting.keys(), ...broker.asked.keys()]
    const lost = (error: unknown) => {
      if (this.#isClosed) return
      for (const position of broker.resting.keys()) this.#resting.wake(position)
      broker.session.lost()
      if (broker.isInterrupted) return
      this.#reportIfFinal(error)
      broker.failures++
      const delayMs = backoffMs(broker.failures, this.options.retryBackoffMs, this.cluster.options.retryBackoffMaxMs)
      broker.blockedUntilMs = this.env.clock.monotonicMs() + delayMs
      for (const position of [...positions, ...all()]) position.preferredReplica = undefined
      this.cluster.refresh()
    }
    const fetched = this.cluster.observer.fetching?.(nodeId)
    // A follower that is read instead of the leader keeps its request as long as it runs.
    const hasMoved = () =>
      all().some(({ preferredReplica }) => preferredReplica?.nodeId === nodeId)
        ? this.cluster.hasLeft(nodeId)
        : this.cluster.hasOtherLeader(nodeId, all())
    const over = peer
      .request(fetch, request, { timeoutMs: this.options.requestTimeoutMs + maxWaitMs, hasMoved })
      // The memory of the response is kept, because the records refer to it.
      .then(({ response }) => {
        if (this.#isClosed) return
        fetched?.()
        const hasWaited = this.env.clock.monotonicMs() - nowMs >= maxWaitMs
        if (broker.session.answered(response.errorCode, response.sessionId)) {
          const hasArrived = this.#answered(nodeId, broker, response)
          broker.partialWaitMs =
            !isPartial || (hasArrived && !hasWaited)
              ? partialWaitMsMin
              : Math.min(broker.partialWaitMs * 2, this.options.maxWaitMs)
        }
        broker.failures = 0
      }, lost)
      .finally(() => {
        broker.isAsked = false
        broker.isInterrupted = false
        for (const position of broker.asked.keys()) position.isAsked = false
        broker.asked.clear()
        this.stir()
      })
    // A response that cannot be processed counts as missing. The request is repeated with growing pauses.
    inBackground(this.env, "handling the response to a fetch request", over, lost)
  }

  #moved(topic: string): void {
    if (this.#isClosed) return
    this.events.moved?.()
    const line = `the topic ${topic} is now in another cluster, with the same records. This reader keeps its offsets`
    this.env.log.log("warn", line, { topic })
    this.stir()
  }

  #recreated(topic: string): void {
    if (this.#isClosed || this.events.recreated === undefined) return
    this.env.log.log("warn", `the topic ${topic} was created again. Reading continues at its start`, { topic })
    this.events.recreated(topic)
  }

  /** Retrying does not help. */
  #reportIfFinal(error: unknown): void {
    const denial = denialOf(error)
    if (denial !== undefined) this.events.failed(denial)
    if (error instanceof PeerError && error.code === "unsupported")
      this.events.failed(new BrokerError(Errors.UNSUPPORTED_VERSION, "records cannot be read", error.message))
  }

  /** Returns true if there are records or errors for the program. */
  #answered(nodeId: number, broker: Broker, { responses, nodeEndpoints }: FetchAnswer): boolean {
    let hasArrived = false
    for (const { topic, topicId, partitions } of responses)
      for (const answer of partitions) {
        const position = this.position(topic || (broker.session.topicOf(topicId) ?? ""), answer.partitionIndex)
        if (position === undefined) continue
        this.#resting.wake(position)
        const generation = broker.asked.get(position)
        if (generation === undefined) continue
        const { leaderId = -1, leaderEpoch = -1 } = answer.currentLeader ?? {}
        const endpoint = nodeEndpoints.find((each) => each.nodeId === leaderId)
        this.cluster.leaderMoved(position.topic, position.partition, { leaderId, leaderEpoch }, endpoint)
        if (position.generation === generation) hasArrived = this.#take(nodeId, position, answer) || hasArrived
      }
    if (hasArrived) this.events.arrived()
    return hasArrived
  }

  /** Returns true if there are records or errors for the program. */
  #take(nodeId: number, position: Position, answer: PartitionAnswer): boolean {
    const { errorCode, highWatermark, lastStableOffset, logStartOffset, preferredReadReplica, divergingEpoch } = answer
    if (errorCode !== Errors.NONE) {
      if (errorCode === Errors.OFFSET_OUT_OF_RANGE) this.#outOfRange(nodeId, position)
      else if (errorCode === Errors.CORRUPT_MESSAGE) {
        position.refused("the broker reports that the record batch there is damaged")
        position.preferredReplica = undefined
        this.#block(position, damagedRetryMs)
        this.#turns.add(position)
        return true
      } else this.#failed(position, errorCode, "its records")
      return false
    }
    if (preferredReadReplica >= 0) {
      const untilMs = this.env.clock.monotonicMs() + preferredReplicaMs
      position.preferredReplica = { nodeId: preferredReadReplica, untilMs }
      return false
    }
    // The leader's log does not contain records that were already read, after an unclean election or a power failure.
    if (divergingEpoch.endOffset >= 0) {
      const { topic, partition, offset } = position
      const { epoch, endOffset } = divergingEpoch
      if (position.truncate(epoch, endOffset)) return false
      const line = "records that this consumer has read are lost; it continues with those that replace them"
      this.env.log.log("warn", line, { topic, partition, offset, endOffset })
      this.events.jumped?.({ partition, from: offset, to: endOffset, why: "lost" })
      return false
    }
    position.highWatermark = highWatermark
    position.lastStableOffset = lastStableOffset
    position.logStartOffset = logStartOffset
    const { records, abortedTransactions } = answer
    if (position.add((records as Buffer | null) ?? noRecords, abortedTransactions ?? []) > 0) {
      this.#turns.arrived(position)
      return true
    }
    // The log may have lost its end. The leader's response to ListOffsets tells.
    if (this.options.until !== undefined && highWatermark < position.endOffset) position.unknownEnds.push("latest")
    return position.isAtEnd || position.waitsForTransaction
  }

  #outOfRange(nodeId: number, position: Position): void {
    // The follower may be behind, so the leader is asked.
    if (position.preferredReplica?.nodeId === nodeId) {
      position.preferredReplica = undefined
      return
    }
    const { resetTo, resetsAsKafka } = this.options
    if (resetTo !== undefined) {
      // The records that were read before are returned first.
      if (!position.hasBuffered) position.resetTo(resetsAsKafka ? resetTo : "earliest", position.fetchOffset)
      else this.#block(position)
      return
    }
    this.#block(position, 1_000)
    const { topic, partition, fetchOffset } = position
    this.events.failed(
      new BrokerError(
        Errors.OFFSET_OUT_OF_RANGE,
        `${topic}-${partition}`,
        `offset ${fetchOffset} does not exist, and the option from is not set: seek to another offset`,
      ),
    )
  }

  #failed(position: Position, errorCode: number, what: string): void {
    const { topic, partition } = position
    const info = errorByCode(errorCode)
    position.preferredReplica = undefined
    this.#block(position)
    if (
      info?.invalidMetadata === true ||
      errorCode === Errors.UNKNOWN_LEADER_EPOCH ||
      errorCode === Errors.FENCED_LEADER_EPOCH
    )
      this.cluster.refresh()
    // Like Kafka's consumer: the next attempt may succeed.
    else if (errorCode === Errors.UNKNOWN_SERVER_ERROR)
      this.env.log.log("warn", `${topic}-${partition}: the broker does not return ${what}: ${info!.message}`, {
        topic,
        partition,
      })
    else if (info?.retriable !== true)
      this.events.failed(new BrokerError(errorCode, `${topic}-${partition}: the broker does not return ${what}`))
  }
}

const keyOf = (topic: string, partition: number): string => `${topic}/${partition}`

/** Kafka's numbers for the start (-2) and the end (-1) of a partition. */
const timestampOf = (reset: Reset): number => (reset === "earliest" ? -2 : reset === "latest" ? -1 : reset.timestamp)

function requestTopics<T>(
  all: readonly Terms[],
  each: (terms: Terms) => T,
): { topic: string; topicId: string; partitions: T[] }[] {
  const topics = groupBy(all, ({ topic, topicId }) => `${topic}/${topicId}`).values()
  return [...topics].map((terms) => ({
    topic: terms[0]!.topic,
    topicId: terms[0]!.topicId,
    partitions: terms.map(each),
  }))
}
