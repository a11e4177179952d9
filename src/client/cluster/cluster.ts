/**
 * The metadata of the cluster and the connections to its brokers, shared by the producers, consumers and admin clients
 * of one client.
 *
 * Keeps the addresses of the brokers and the leaders of the topics in use. This metadata can be outdated: it is
 * requested again when it is too old or has proved wrong, by one request at a time, with a growing pause after
 * failures.
 */
import type { Env, Logger, Timer } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import { type PeerAddress, type PeerAnswer, PeerError } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import { inBackground } from "../background.js"
import { type BrokerConnection, onlyReads, silentMsMin } from "../connections/broker-connection.js"
import { Connections } from "../connections/connections.js"
import { denialOf } from "../connections/denial.js"
import { AuthenticationError, BrokerError, type ClientError, ClosedError, ConnectionError } from "../errors.js"
import { type Observer, unobserved } from "../tracing/observer.js"
import { Reachability } from "../connections/reachability.js"
import { TopicInterest, topicIdleMsMax } from "./topic-interest.js"
import { AwaitedTopics } from "./awaited-topics.js"
import { askInTurn, hostsInTurn } from "./ask-in-turn.js"
import { describeError, placeOf, UnreachableAddresses } from "../connections/unreachable-addresses.js"
import { DeletedTopics } from "./deleted-topics.js"

export interface ClusterOptions {
  readonly bootstrap: readonly PeerAddress[]
  readonly clientId: string
  readonly requestTimeoutMs: number
  readonly metadataMaxAgeMs: number
  readonly retryBackoffMs: number
  readonly retryBackoffMaxMs: number
  readonly allowAutoTopicCreation: boolean
  /** Also creates a topic that it has seen deleted, as Kafka's clients do. */
  readonly recreatesTopics?: boolean
  readonly security?: ConnectionSecurity | undefined
}

export interface PartitionView {
  readonly leaderId: number
  readonly leaderEpoch: number
}

export interface TopicView {
  readonly topicId: string
  /** Of the cluster that has described the topic. */
  readonly clusterId?: string | null | undefined
  readonly errorCode: number
  /** By index. */
  readonly partitions: readonly PartitionView[]
  /** The partitions as the last response has described them, with their replicas. */
  readonly described: ResponseOf<typeof metadata>["topics"][number]["partitions"]
}

const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"
const noLeaderEpoch = -1
/**
 * In older versions a broker may return the epoch of a former leader, or of a deleted topic.
 * Source: `MetadataResponse.hasReliableLeaderEpochs`.
 */
const reliableEpochsVersion = 9
/** A broker that had the newest metadata can fall behind too. */
const preferredMs = 30_000

/**
 * Selects one of the shared connections to a broker. A broker responds to the requests of a connection in order, so a
 * slow request delays the requests behind it. 0: the general connection. Other numbers: further connections of
 * producers with many requests. "admin": requests of admin clients, which neither wait for produce requests nor delay
 * them. "health": requests that test whether a broker responds. "own": connections of one producer (`ownLane`).
 */
export type Lane = number | "admin" | "health" | `own ${number}`

const connectionName = (broker: string, lane: Lane): string => (lane === 0 ? broker : `${broker} lane ${lane}`)

export class Cluster {
  readonly interest = new TopicInterest()
  /** They get the known topics after each metadata response, before anything else can use it. */
  readonly watchers: Set<(topics: ReadonlyMap<string, TopicView>) => void> = new Set()
  readonly #brokers = new Map<number, PeerAddress>()
  readonly #connections: Connections
  readonly #topics = new Map<string, TopicView>()
  /** Missing topics that the broker was asked to create, each with the number of `views` at that time. */
  readonly #created = new Map<string, number>()
  readonly #deleted = new DeletedTopics()
  /** Of the last metadata response. */
  #clusterId: string | null | undefined
  readonly #waiting = new Set<() => void>()
  #refreshing = false
  #isWanted = false
  #failures = 0
  #failure: unknown
  /** The functions of `onRefreshed` are running. */
  #isFresh = false
  #refreshedMs = Number.NEGATIVE_INFINITY
  #views = 0
  #changes = 0
  #ownLanes = 0
  #hasSeveralBrokers = false
  #preferred = { name: "", untilMs: 0 }
  #timer: Timer | undefined
  #isClosed = false
  readonly #reachability: Reachability | undefined
  readonly #unreachable: UnreachableAddresses
  readonly #awaited: AwaitedTopics

  constructor(
    readonly env: Env,
    readonly options: ClusterOptions,
    readonly observer: Observer = unobserved,
    /** Receives warnings of unreachable brokers and missing topics. Undefined: no warnings. */
    log?: Logger,
  ) {
    if (log !== undefined) this.#reachability = new Reachability(env, log, () => this.#connections.mustBeQuiet)
    const { bootstrap, clientId, requestTimeoutMs, security } = options
    this.#unreachable = new UnreachableAddresses(env.clock, bootstrap, this.#brokers, log)
    this.#awaited = new AwaitedTopics(env.clock, log)
    this.#connections = new Connections(env, clientId, requestTimeoutMs, observer, this.#unreachable, security)
  }

  /** What keeps a reader of these topics waiting: unreachable brokers or a missing topic. Undefined: nothing. */
  problemOf(topics: readonly string[]): string | undefined {
    return this.#unreachable.outage ?? this.#awaited.problemOf(topics)
  }

  /** For a topic that is missing: whether this client has seen it before. */
  wasDeleted(topic: string): boolean {
    return this.#deleted.has(topic, this.#clusterId)
  }

  /** Says that the topic is missing, if it has been so for some time. */
  missingOf(topic: string): string | undefined {
    return this.#awaited.problemOf([topic])
  }

  /** The last known metadata of a topic. The topic is part of the metadata requests as long as `interest` has it. */
  topic(name: string): TopicView | undefined {
    const nowMs = this.env.clock.monotonicMs()
    const isNew = this.interest.read(name, nowMs)
    const view = this.#topics.get(name)
    const isMissing = view !== undefined && view.errorCode !== Errors.NONE && !this.#refreshing
    if (isNew || isMissing) this.refresh()
    else this.refreshIfOld(nowMs)
    return view
  }

  refreshIfOld(nowMs: number = this.env.clock.monotonicMs()): void {
    if (nowMs - this.#refreshedMs > this.options.metadataMaxAgeMs) this.refresh()
  }

  /** Removes a topic that is no longer in use from the metadata requests. */
  forget(name: string): void {
    this.interest.forget(name)
    this.#noteExistence(name)
    this.#topics.delete(name)
    this.#changes++
    this.#created.delete(name)
  }

  /** Whether the topic was missing in a response after this number of `views`. It is true for only one call. */
  takeCreation(name: string, sinceViews: number): boolean {
    return (this.#created.get(name) ?? -1) >= sinceViews && this.#created.delete(name)
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Number of metadata responses so far. */
  get views(): number {
    return this.#views
  }

  /** Increases whenever the known leaders may have changed. */
  get changes(): number {
    return this.#changes
  }

  /** Error of the last metadata request. Undefined: it succeeded. */
  get failure(): unknown {
    return this.#failure
  }

  /**
   * Why the client may not use the topic: its login is refused, or it has no permission. Both can change at any time.
   * So there is a result only during the calls of `onRefreshed`.
   */
  refusalOf(name: string): ClientError | undefined {
    if (!this.#isFresh) return undefined
    if (this.#failure !== undefined) return denialOf(this.#failure)
    const errorCode = this.#topics.get(name)?.errorCode
    return errorCode === Errors.TOPIC_AUTHORIZATION_FAILED ? new BrokerError(errorCode, `topic ${name}`) : undefined
  }

  /** Calls `run` once, after the next metadata request has succeeded or failed. */
  onRefreshed(run: () => void): void {
    this.#waiting.add(run)
    if (this.#failure instanceof AuthenticationError) this.refresh()
  }

  /** Requests the metadata again: immediately, or after a pause if the last requests have failed. */
  refresh(): void {
    if (this.#isClosed) return
    this.#isWanted = true
    if (this.#refreshing || this.#timer !== undefined) return
    const { retryBackoffMs } = this.options
    const sinceMs = this.env.clock.monotonicMs() - this.#refreshedMs
    const delayMs = this.#failures > 0 ? this.#backoffMs() : Math.max(0, retryBackoffMs - sinceMs)
    if (delayMs === 0) this.#refreshNow()
    else
      this.#timer = this.env.timers.after(delayMs, () => {
        this.#timer = undefined
        this.#refreshNow()
      })
  }

  /** Like `refresh`, but it pauses only after a request without a response. One that is in flight is not repeated. */
  refreshAtOnce(): void {
    if (this.#isClosed || this.#refreshing) return
    if (this.#failure !== undefined) return void this.refresh()
    this.#timer?.cancel()
    this.#timer = undefined
    this.#refreshNow()
  }

  /**
   * Requests the metadata again, from a broker that is not silent if there is one. Resolves with whether one of the
   * partitions has another leader than this broker.
   */
  async hasOtherLeader(
    nodeId: number,
    partitions: Iterable<{ readonly topic: string; readonly partition: number }>,
  ): Promise<boolean> {
    const hasOther = (): boolean =>
      [...partitions].some(({ topic, partition }) => {
        const leaderId = this.#topics.get(topic)?.partitions[partition]?.leaderId ?? -1
        return leaderId >= 0 && leaderId !== nodeId
      })
    if (!hasOther()) await this.#askOthers()
    return hasOther()
  }

  /** Like `hasOtherLeader`. Resolves with whether the broker is no longer one of the running brokers. */
  async hasLeft(nodeId: number): Promise<boolean> {
    await this.#askOthers()
    return !this.#brokers.has(nodeId)
  }

  /** By the last metadata. Undefined: there was none yet. */
  get clusterId(): string | null | undefined {
    return this.#clusterId
  }

  /** The metadata has always had only one broker, so no other one can take over its work. */
  get hasOneBroker(): boolean {
    return this.#views > 0 && !this.#hasSeveralBrokers
  }

  async #askOthers(): Promise<void> {
    if (this.#isClosed || !this.#hasSeveralBrokers) return
    // A request that is in flight is not repeated.
    if (!this.#refreshing) this.refresh()
    await new Promise<void>((resolve) => this.onRefreshed(resolve))
  }

  #refreshNow(): void {
    inBackground(this.env, "requesting metadata", this.#refresh())
  }

  #backoffMs(): number {
    const { retryBackoffMs, retryBackoffMaxMs } = this.options
    return backoffMs(this.#failures, retryBackoffMs, retryBackoffMaxMs, this.env.random)
  }

  async #refresh(): Promise<void> {
    this.#refreshing = true
    this.#isWanted = false
    for (const name of this.interest.unusedSince(this.env.clock.monotonicMs() - topicIdleMsMax)) this.forget(name)
    const names = this.interest.names()
    try {
      const { response, version } = await this.#describe(names)
      this.#take(response, version >= reliableEpochsVersion)
      this.#failure = undefined
      const unknown = names.filter((name) => this.#topics.get(name)?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION)
      const needed = unknown.length === 0 ? undefined : this.interest.needed()
      this.#awaited.update(
        unknown.filter((name) => needed!.has(name)),
        (name) => this.wasDeleted(name),
      )
      // A topic without a leader is requested again after a pause, as long as it is in use.
      const unused = this.interest.unusedSince(this.#refreshedMs)
      const isComplete = names.every((name) => unused.has(name) || this.#topics.get(name)?.errorCode === Errors.NONE)
      this.#failures = isComplete ? 0 : this.#failures + 1
      if (!isComplete) this.#isWanted = true
    } catch (error) {
      this.#failure = error
      this.#failures++
      if (this.#waiting.size > 0) this.#isWanted = true
    }
    this.#refreshing = false
    this.#refreshedMs = this.env.clock.monotonicMs()
    const asked = new Set(names)
    if (this.interest.names().some((name) => !asked.has(name))) this.#isWanted = true
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    if (this.#failure === undefined) for (const watcher of this.watchers) watcher(this.#topics)
    this.#isFresh = true
    for (const run of waiting) run()
    this.#isFresh = false
    if (this.#isWanted) this.refresh()
  }

  /** A request allows the creation of all its topics or of none. So those that are missing and needed get their own. */
  async #describe(names: readonly string[]): Promise<PeerAnswer<typeof metadata>> {
    const ask = (topics: readonly string[], allowAutoTopicCreation: boolean) =>
      this.#askAny(metadata, {
        topics: topics.map((name) => ({ topicId: noTopicId, name })),
        allowAutoTopicCreation,
        includeClusterAuthorizedOperations: false,
        includeTopicAuthorizedOperations: false,
      })
    const first = await ask(names, false)
    const { topics } = first.response
    const unknown = topics.filter(({ errorCode }) => errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION)
    for (const { name } of unknown) this.#noteExistence(name ?? "")
    if (unknown.length === 0 || !this.options.allowAutoTopicCreation) return first
    const needed = this.interest.needed()
    const { clusterId } = first.response
    const wanted = unknown.flatMap(({ name }) =>
      name !== null && needed.has(name) && this.#mayCreate(name, clusterId) ? [name] : [],
    )
    if (wanted.length === 0) return first
    for (const name of wanted) this.#created.set(name, this.#views)
    const second = await ask(wanted, true)
    return { ...second, response: { ...second.response, topics: [...topics, ...second.response.topics] } }
  }

  /** Call it before the view of a topic is replaced or dropped. If the topic is missing later, it was deleted. */
  #noteExistence(name: string): void {
    const view = this.#topics.get(name)
    if (view?.errorCode === Errors.NONE) this.#deleted.add(name, view.clusterId)
  }

  #mayCreate(name: string, clusterId: string | null): boolean {
    return (
      this.options.recreatesTopics === true || !this.#deleted.has(name, clusterId) || this.interest.isRecreated(name)
    )
  }

  #take({ brokers, topics, clusterId }: ResponseOf<typeof metadata>, hasReliableEpochs: boolean): void {
    this.#views++
    this.#changes++
    this.#clusterId = clusterId
    this.#brokers.clear()
    this.learn(brokers)
    for (const { errorCode, name, topicId, partitions } of topics) {
      if (name === null || !this.interest.has(name)) continue
      if (errorCode === Errors.NONE) this.#deleted.remove(name)
      const before = this.#topics.get(name)
      const views: PartitionView[] = []
      for (const { partitionIndex, leaderId, ...each } of partitions) {
        const leaderEpoch = hasReliableEpochs ? each.leaderEpoch : noLeaderEpoch
        const known = before?.topicId === topicId ? before.partitions[partitionIndex] : undefined
        // Metadata of a broker that is behind does not replace newer metadata.
        views[partitionIndex] =
          known !== undefined && known.leaderEpoch > leaderEpoch ? known : { leaderId, leaderEpoch }
      }
      this.#topics.set(name, { topicId, clusterId, errorCode, partitions: views, described: partitions })
    }
  }

  /**
   * Stores the new leader that a broker returned with an error (KIP-951). False: the leader is not newer than the known
   * one.
   */
  leaderMoved(name: string, partition: number, leader: PartitionView, endpoint?: PeerAddress): boolean {
    const topic = this.#topics.get(name)
    const known = topic?.partitions[partition]
    if (topic === undefined || known === undefined || leader.leaderId < 0 || leader.leaderEpoch <= known.leaderEpoch)
      return false
    if (endpoint !== undefined) this.#brokers.set(leader.leaderId, endpoint)
    if (!this.#brokers.has(leader.leaderId)) return false
    this.#topics.set(name, { ...topic, partitions: topic.partitions.with(partition, leader) })
    this.#changes++
    return true
  }

  /** Undefined: the broker is not known. */
  addressOf(nodeId: number): PeerAddress | undefined {
    return this.#brokers.get(nodeId)
  }

  /** A connection that all parts of the client share. Undefined: the broker is not known. */
  broker(nodeId: number, lane: Lane = 0): BrokerConnection | undefined {
    const address = this.addressOf(nodeId)
    return address === undefined ? undefined : this.#shared(`${nodeId}`, lane, address)
  }

  #shared(broker: string, lane: Lane, address: PeerAddress): BrokerConnection {
    return this.#connections.shared(connectionName(broker, lane), address, lane === "admin")
  }

  /** Connections that one part of the client has for itself, until it calls `closeLane`. */
  ownLane(): Lane {
    return `own ${this.#ownLanes++}`
  }

  closeLane(lane: Lane): void {
    this.#connections.closeShared(connectionName("", lane))
  }

  /**
   * The connection for requests without a response. A broker that refuses such a request closes the connection, and
   * other requests must not fail because of that. Undefined: the broker is not known.
   */
  unanswering(nodeId: number): BrokerConnection | undefined {
    const address = this.addressOf(nodeId)
    return address === undefined ? undefined : this.#connections.shared(`${nodeId} unanswering`, address)
  }

  /** Opens a connection that is not shared, for requests that the broker answers late. The caller closes it. */
  connect(address: PeerAddress): BrokerConnection {
    return this.#connections.connect(address)
  }

  /**
   * Sends a request to the known brokers, one after the other, and then to the bootstrap servers, until one responds.
   * If the request only reads, a silent broker does not keep the next one from being asked.
   * The memory of the response is not reused.
   * Errors: ConnectionError, which names every address with its error; BrokerError if the broker does not support the
   * API; AuthenticationError.
   */
  async askAny<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    timeoutMs = this.options.requestTimeoutMs,
    lane: Lane = 0,
  ): Promise<ResponseOf<A>> {
    return (await this.#askAny(api, request, timeoutMs, lane)).response
  }

  async #askAny<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    timeoutMs = this.options.requestTimeoutMs,
    lane: Lane = 0,
  ): Promise<PeerAnswer<A>> {
    this.#reachability?.asked()
    let answeredBy: string | undefined
    try {
      return await this.#askEach(api, request, timeoutMs, lane, (address) => (answeredBy = address))
    } finally {
      this.#reachability?.ended(answeredBy)
    }
  }

  async #askEach<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    timeoutMs: number,
    lane: Lane,
    answers: (address: string) => void,
  ): Promise<PeerAnswer<A>> {
    const problems: string[] = []
    const denials = new Map<string, AuthenticationError>()
    const known = [...this.#brokers].map(([nodeId, address]) => [`${nodeId}`, address] as const)
    for (let left = known.length; left > 0; left--) {
      const at = this.env.random.int(left)
      ;[known[at], known[left - 1]] = [known[left - 1]!, known[at]!]
    }
    if (lane === "admin" && this.env.clock.monotonicMs() < this.#preferred.untilMs)
      known.sort(([a], [b]) => Number(b === this.#preferred.name) - Number(a === this.#preferred.name))
    const bootstrap = this.options.bootstrap.map((address) => [`${address.host}:${address.port}`, address] as const)
    const all: (readonly [string, PeerAddress])[] = [...known, ...bootstrap]
    const silent = this.#connections.silentPlaces()
    const isSilent = ([, address]: (typeof all)[number]) => silent.has(placeOf(address))
    const mayAnswer = (each: (typeof all)[number]) => !isSilent(each)
    const ordered = [
      ...hostsInTurn(known.filter(mayAnswer), ([, { host }]) => host),
      ...bootstrap.filter(mayAnswer),
      ...all.filter(isSilent),
    ]
    const turns = { timers: this.env.timers, patienceMs: onlyReads(api) ? silentMsMin : undefined }
    const found = await askInTurn(
      turns,
      ordered,
      ([, address]) => placeOf(address),
      async ([name, address], isOver) => {
        if (this.#isClosed) throw new ClosedError("the client")
        const place = `${address.host}:${address.port}`
        if (denials.has(place)) return undefined
        this.#reachability?.tries(place)
        try {
          const connection = this.#shared(name, lane, address)
          const answer = await connection.request(api, request, { timeoutMs }).catch(async (error: unknown) => {
            if (connection.mayNeedLogin) await connection.reach(timeoutMs)
            throw error
          })
          answers(place)
          return answer
        } catch (error) {
          if (!(error instanceof PeerError)) throw error
          if (error.code === "unsupported") {
            answers(place)
            throw unsupported(api, error)
          }
          if (isOver()) return undefined
          const denial = denialOf(error)
          if (denial !== undefined) denials.set(place, denial)
          const problem = describeError(error, address)
          this.#reachability?.failed(place, problem)
          problems.push(problem)
          return undefined
        }
      },
    )
    if (found !== undefined) return found
    const [denial] = denials.values()
    if (denial !== undefined) this.#reachability?.denied()
    throw denial ?? new ConnectionError(`no broker responds to ${api.name}. ${problems.join("; ")}`)
  }

  /**
   * Sends a request to one broker. The memory of the response is not reused. An API that ApiVersions does not list has
   * a connection of its own, because brokers that do not know the API close the connection.
   * Errors: ConnectionError, also if the broker is not known; BrokerError if the broker does not support the API.
   */
  async ask<A extends Api>(
    nodeId: number,
    api: A,
    request: RequestInputOf<A>,
    timeoutMs = this.options.requestTimeoutMs,
    lane: Lane = 0,
  ): Promise<ResponseOf<A>> {
    if (this.#isClosed) throw new ClosedError("the client")
    const address = this.addressOf(nodeId)
    if (address === undefined) throw new ConnectionError(`broker ${nodeId} is not known`)
    const peer = api.isUnlisted ? this.connect(address) : this.broker(nodeId, lane)!
    try {
      const hasMoved = onlyReads(api) || api.name === "OffsetCommit" ? () => this.hasLeft(nodeId) : undefined
      return (await peer.request(api, request, { timeoutMs, hasMoved })).response
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      if (error.code === "unsupported") throw unsupported(api, error)
      if (api.isUnlisted && error.code === "closed" && !error.isUnsent && !this.#isClosed) {
        const where = `broker ${nodeId} at ${address.host}:${address.port}`
        const detail = `${where} closed the connection: only Ottla's brokers answer this request. If it is one, it has stopped`
        throw new BrokerError(Errors.UNSUPPORTED_VERSION, api.name, detail)
      }
      throw (
        denialOf(error) ??
        new ConnectionError(`broker ${nodeId} does not respond to ${api.name}. ${describeError(error, address)}`)
      )
    } finally {
      if (api.isUnlisted) peer.close()
    }
  }

  /** For a while, `askAny` sends the requests of admin clients to this broker first. */
  prefer(nodeId: number): void {
    this.#preferred = { name: `${nodeId}`, untilMs: this.env.clock.monotonicMs() + preferredMs }
  }

  /** Ids of the known brokers in ascending order. Empty before the first metadata response. */
  get brokerIds(): number[] {
    return [...this.#brokers.keys()].sort((a, b) => a - b)
  }

  /** Stores the addresses of brokers that a response contained. */
  learn(brokers: readonly (PeerAddress & { readonly nodeId: number })[]): void {
    for (const { nodeId, host, port } of brokers) this.#brokers.set(nodeId, { host, port })
    this.#hasSeveralBrokers ||= this.#brokers.size > 1
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#reachability?.close()
    this.#connections.close()
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const run of waiting) run()
  }
}

function unsupported({ name }: Api, error: PeerError): BrokerError {
  return new BrokerError(Errors.UNSUPPORTED_VERSION, name, error.message)
}
