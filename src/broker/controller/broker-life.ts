/**
 * Handles the registration, heartbeats and removal of brokers, and fences brokers that send no heartbeats.
 *
 * `rules/` has the decisions and the sessions. Time in which this process was suspended does not count against a
 * broker. Unlike in Kafka, the controller checks at once whether a broker's process has ended if its connection breaks,
 * an unreachable broker is fenced before its session ends, and a stuck or slow broker hands over its roles.
 * Source: Kafka's QuorumController; KIP-631.
 */
import type { BrokerEpoch, BrokerId, Uuid } from "../../core/base/ids.js"
import { pause } from "../../core/env/waiting.js"
import { changesPerHeartbeat, fenceBroker, retireBroker, stepAside, unregisterBroker } from "./rules/broker-changes.js"
import { BrokerClocks } from "./rules/broker-clocks.js"
import { BrokerSessions } from "./rules/broker-sessions.js"
import type { ControllerView } from "./rules/controller-view.js"
import { type Handicap, Handicaps } from "./rules/handicaps.js"
import { brokerState, type HeartbeatRequest, type HeartbeatResult, onHeartbeat, staleEpoch } from "./rules/heartbeat.js"
import { type RegistrationRequest, registerBroker } from "./rules/registration.js"
import { ReturningLeaders } from "./rules/returning-leaders.js"
import { type Evidence, type Probation, SlowBrokers } from "./rules/slow-brokers.js"
import type { Env, Timer } from "../../core/env/env.js"
import type { SilentLeader } from "../raft/leading.js"
import { isDemotedByOperator } from "../metadata/demotions.js"
import { type BrokerRegistration, type Endpoint, isAlive, type MetadataImage } from "../metadata/image.js"
import { machinesIn } from "../metadata/machines.js"
import type { MetadataRecord } from "../metadata/records.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import type { brokerHeartbeat } from "../../core/protocol/messages/broker-heartbeat.js"
import type { brokerRegistration } from "../../core/protocol/messages/broker-registration.js"
import type { unregisterBroker as unregisterBrokerApi } from "../../core/protocol/messages/unregister-broker.js"
import { type Decisions, isRefused } from "./decisions.js"
import type { ProbeResult } from "./probe.js"
import { UnreachableBrokers } from "./unreachable-brokers.js"
import { HandOvers, leadersMoved, logMoves } from "./hand-overs.js"
import { demotionConditions, slowBrokerConditions } from "./broker-conditions.js"
import type { Condition } from "../../core/observe/conditions.js"

export interface BrokerLifeTiming {
  /** `broker.session.timeout.ms` */
  readonly sessionTimeoutMs: number
  /** `ottla.broker.unreachable.timeout.ms`. 0: an unreachable broker keeps its session. */
  readonly unreachableTimeoutMs: number
  /** A broker that was stuck for this time loses its leaderships. */
  readonly handOverStallMs: number
  /** After it was stuck, a broker leads only partitions without other candidates for this time. */
  readonly demotionMs: number
}

export interface BrokerLifeOptions {
  readonly env: Env
  readonly decisions: Decisions
  readonly nodeId: BrokerId
  readonly clusterId: string
  readonly timing: BrokerLifeTiming
  /** Runs the next step of long work. */
  readonly later: (run: () => void) => void
  /** Extra time for sessions, because this process is late itself. Absent: none. */
  readonly patienceMs?: () => number
  /** `ottla.broker.probation.enable` */
  readonly judgesSlowness: () => boolean
  /** `auto.leader.rebalance.enable` */
  readonly returnsLeaders: boolean
  readonly interBrokerListenerName: string
  /** The incarnation of the broker on this node, if there is one. An earlier one with the same id has ended. */
  readonly ownIncarnationId: Uuid | undefined
  /** Absent: broken connections have no effect, and only sessions count. */
  readonly probe?: (endpoint: Endpoint) => Promise<ProbeResult>
  /** Lets another voter become the active controller, if there is one. */
  readonly handOverQuorum?: () => void
  /** The other voters may have elected another controller. */
  readonly mayBeReplaced?: () => boolean
}

/**
 * Time between two refused connections that prove the end of a process. A process that restarts its listener has not
 * ended.
 */
export const probeIntervalMs = 20
/**
 * Number of checks of a broker that still accepts connections, with pauses that double up to this value: the kernel
 * closes the sockets of a killed process one by one, mostly connections before the listener.
 */
export const probesMax = 6
export const probePauseMsMax = 100
/** A timer that is later than this shows that the process was suspended. */
const lateTimerMs = 50
/** Partitions that change in one step of fencing a broker, and the number of steps before the rest is done at once. */
const changesPerFenceStep = 500
const fenceStepsMax = 100
/** Time between the end of a session and the fencing. */
const listenMs = 20
/** Shortest time between two checks for silent brokers, also if the log accepts no decisions. */
const sessionCheckMinMs = 50
/** A slow node gives up the quorum at most once in this time, because no other voter may be able to lead it. */
const quorumHandOverMsMin = 30_000

interface Probing {
  left: number
  pauseMs: number
}

const notController: { errorCode: ErrorCode } = { errorCode: Errors.NOT_CONTROLLER }

export class BrokerLife {
  readonly #env: Env
  readonly #decisions: Decisions
  /** Defined while this node is the active controller. */
  #sessions: BrokerSessions | undefined
  #unreachable: UnreachableBrokers | undefined
  #handicaps = new Handicaps()
  #slow = new SlowBrokers()
  #returning = new ReturningLeaders()
  #activeSinceMs = 0
  /** The last record of earlier controllers. Until it is committed here, the committed image may be outdated. */
  #inheritedOffset = -1
  #quorumHandedOverMs = Number.NEGATIVE_INFINITY
  #handOvers: HandOvers
  #timer: Timer | undefined
  readonly #probings = new Map<BrokerId, Probing>()
  readonly #clocks = new BrokerClocks()
  /** Brokers whose wall clocks differ from most others. */
  readonly #wrongClocks = new Set<BrokerId>()

  constructor(private readonly options: BrokerLifeOptions) {
    this.#env = options.env
    this.#decisions = options.decisions
    this.#handOvers = new HandOvers(options.env.log)
  }

  get demoted(): ReadonlySet<BrokerId> {
    return this.#sessions?.demoted(this.#nowMs()) ?? new Set()
  }

  /** Brokers whose disk hangs, or that others cannot reach. They leave in-sync sets that have enough other members. */
  get stuck(): ReadonlySet<BrokerId> {
    return new Set([...(this.#sessions?.stuck() ?? []), ...this.#handicaps.cutOff])
  }

  get handicaps(): ReadonlyMap<BrokerId, Handicap> {
    return this.#handicaps.byBroker
  }

  /** Brokers on probation. They leave in-sync sets that have at least two other members. */
  get slow(): ReadonlyMap<BrokerId, Probation> {
    return this.#slow.onProbation(this.#nowMs())
  }

  conditions(): Condition[] {
    const { head } = this.#decisions
    // A broken link is the better explanation.
    const slow = new Map([...this.slow].filter(([id, { evidence }]) => evidence && !this.#handicaps.cutOff.has(id)))
    return [
      ...slowBrokerConditions(head, slow, (id) => this.#slow.backlogOf(head, id), this.#nowMs()),
      ...demotionConditions(head),
      ...this.#handOvers.conditions(head, (id) => slow.has(id) || isDemotedByOperator(head, id)),
    ]
  }

  /** A client has requested these leaders, so earlier reports that they were stuck are ignored. New reports count. */
  pardon(brokerIds: ReadonlySet<BrokerId>): void {
    const { stuck } = this
    for (const brokerId of brokerIds) if (!stuck.has(brokerId)) this.#sessions?.pardon(brokerId)
  }

  /**
   * Gives every serving broker a full session, and checks all of them: a broker that died together with the last
   * controller has no other witness.
   */
  onLeadership(silent?: SilentLeader): void {
    const { head } = this.#decisions
    const sessions = new BrokerSessions(this.options.timing)
    this.#sessions = sessions
    this.#handicaps = new Handicaps()
    this.#slow = new SlowBrokers()
    this.#activeSinceMs = this.#nowMs()
    this.#inheritedOffset = head.offset
    this.#handOvers = new HandOvers(this.#env.log)
    sessions.begin(head, this.#nowMs())
    this.#returning = new ReturningLeaders()
    this.#returning.begin(this.#decisions.view(head), this.#nowMs())
    // The machine of the last leader has been silent for this time.
    if (silent !== undefined)
      for (const { brokerId } of machinesIn(head).beside(silent.id)) sessions.wasSilent(brokerId, silent.silentMs)
    this.#arm()
    this.#watchReachability(sessions)
    for (const { brokerId, brokerEpoch, fenced } of head.brokers.values())
      if (!fenced && brokerId !== this.options.nodeId) void this.#fenceIfGone(brokerId, brokerEpoch)
  }

  #watchReachability(sessions: BrokerSessions): void {
    const { env, nodeId, timing, probe } = this.options
    this.#unreachable?.stop()
    if (probe === undefined || timing.unreachableTimeoutMs === 0) return
    this.#unreachable = new UnreachableBrokers({
      env,
      nodeId,
      timeoutMs: timing.unreachableTimeoutMs,
      sessions,
      image: () => this.#decisions.head,
      probe: async (broker) => {
        const endpoint = this.#endpointOf(broker)
        return endpoint === undefined ? "refused" : probe(endpoint)
      },
      found: ({ brokerId, brokerEpoch }) => {
        const extraMs = Math.round(this.#patienceMs)
        if (extraMs > 0)
          env.log.log(
            "warn",
            "a broker does not respond, but keeps its session because this controller is overloaded",
            {
              brokerId,
              extraMs,
            },
          )
        else void this.#fence(brokerId, brokerEpoch, "it sends no heartbeat, and its address does not respond")
      },
    })
    this.#unreachable.watch()
  }

  #endpointOf({ endPoints }: BrokerRegistration): Endpoint | undefined {
    return endPoints.find(({ name }) => name === this.options.interBrokerListenerName) ?? endPoints[0]
  }

  onResigned(): void {
    this.#sessions = undefined
    this.#unreachable?.stop()
    this.#unreachable = undefined
    this.#disarm()
  }

  /** Differences between the wall clocks of brokers. */
  clocks(): ReturnType<BrokerClocks["differences"]> {
    return this.#clocks.differences(this.#nowMs())
  }

  async register(request: RegistrationRequest): Promise<ResponseInputOf<typeof brokerRegistration>> {
    const sessions = this.#sessions
    if (sessions === undefined) return { throttleTimeMs: 0, ...notController, brokerEpoch: -1 }
    const done = await this.#decisions.submitParts((view, nextOffset) => {
      const { records, result, warnings } = registerBroker(view, request, {
        clusterId: this.options.clusterId,
        hasValidSession: this.#hasValidSession(sessions, view, request.brokerId),
        isQuiet: sessions.isQuiet(request.brokerId, this.#nowMs()),
        nextOffset,
      })
      logMoves(this.#env.log, view.image, records, { brokerId: request.brokerId, reason: "a broker has started again" })
      if ("ok" in result) sessions.heard(request.brokerId, result.ok, this.#nowMs())
      return { records, response: { ...result, warnings } }
    })
    const failed = isRefused(done) ? done.refused : "failure" in done ? done.failure : undefined
    if (failed !== undefined) {
      this.#env.log.log("warn", "a broker cannot register", {
        brokerId: request.brokerId,
        incarnationId: request.incarnationId,
        reason: failed.errorMessage,
      })
      const reason = failed.errorCode === Errors.INVALID_CONFIG ? failed.errorMessage : null
      return { throttleTimeMs: 0, errorCode: failed.errorCode, brokerEpoch: -1, ...(reason && { warnings: [reason] }) }
    }
    const { ok: brokerEpoch, warnings } = done as { ok: BrokerEpoch; warnings: readonly string[] }
    for (const warning of warnings) this.#env.log.log("warn", warning, {})
    return { throttleTimeMs: 0, errorCode: Errors.NONE, brokerEpoch, ...(warnings.length > 0 && { warnings }) }
  }

  #hasValidSession(sessions: BrokerSessions, { image }: ControllerView, brokerId: BrokerId): boolean {
    const { nodeId, ownIncarnationId } = this.options
    const isEarlierOwn = brokerId === nodeId && image.brokers.get(brokerId)?.incarnationId !== ownIncarnationId
    return !isEarlierOwn && sessions.hasValidSession(image, brokerId, this.#nowMs())
  }

  async heartbeat(request: HeartbeatRequest): Promise<ResponseInputOf<typeof brokerHeartbeat>> {
    const sessions = this.#sessions
    if (sessions === undefined) return heartbeatFailure(Errors.NOT_CONTROLLER)
    const { brokerId, brokerEpoch } = request
    const clockAheadMs = this.#compareClock(request)
    const deciding = this.#decisions.submitParts<HeartbeatResult | { stale: ErrorCode }>((view, nextOffset) => {
      const stale = staleEpoch(view, brokerId, brokerEpoch)
      if (stale !== undefined) return { records: [], response: { stale: stale.errorCode } }
      return this.#heard(sessions, view, request, nextOffset)
    })
    sessions.waits(brokerId, brokerEpoch)
    const done = await deciding
    sessions.answered(brokerId, brokerEpoch, this.#nowMs())
    this.#arm()
    this.#unreachable?.watch()
    if (isRefused(done)) return heartbeatFailure(done.refused.errorCode)
    if ("stale" in done) return heartbeatFailure(done.stale)
    const { state, isCaughtUp } = done
    return {
      throttleTimeMs: 0,
      errorCode: Errors.NONE,
      isCaughtUp,
      isFenced: state === "fenced" || state === "shutdown-now",
      shouldShutDown: state === "shutdown-now",
      clockAheadMs,
      unreachableTimeoutMs: this.options.timing.unreachableTimeoutMs,
      metadataOffset: this.#decisions.committed.offset,
      mayBeReplaced: this.options.mayBeReplaced?.() === true,
      slowBrokers: [...new Set([...this.slow.keys(), ...this.stuck])],
    }
  }

  /** The difference of the broker's wall clock from most others. */
  #compareClock({ brokerId, wallMs }: HeartbeatRequest): number {
    const machine = machinesIn(this.#decisions.head).of(brokerId)
    const aheadMs = wallMs < 0 ? 0 : this.#clocks.reported(brokerId, wallMs, this.#nowMs(), machine)
    const isNew = aheadMs !== 0 && !this.#wrongClocks.has(brokerId)
    if (isNew)
      this.#env.log.log(
        "warn",
        "the clock of a broker differs from most others: check the time synchronization of all brokers",
        {
          brokerId,
          aheadMs,
        },
      )
    if (isNew) this.#wrongClocks.add(brokerId)
    else if (aheadMs === 0) this.#wrongClocks.delete(brokerId)
    return aheadMs
  }

  #heard(
    sessions: BrokerSessions,
    before: ControllerView,
    request: HeartbeatRequest,
    nextOffset: number,
  ): { records: MetadataRecord[]; response: HeartbeatResult; isSettled: boolean } {
    const { brokerId } = request
    const nowMs = this.#nowMs()
    const slowNow = this.#judge(sessions, before.image, request, nowMs)
    const view = this.#decisions.view(before.image)
    const shutdownOffset = sessions.shutdownOffset(brokerId)
    const { records, result } = onHeartbeat(view, request, {
      shutdownOffset,
      // It takes a visit to all brokers, and only a broker that stops needs it.
      lowestActiveOffset: shutdownOffset === undefined ? -1 : sessions.lowestActiveOffset(view.image),
    })
    if (result.state === "controlled-shutdown") sessions.shutsDown(brokerId, nextOffset + records.length - 1)
    this.#noteFault(view, brokerId)
    this.#logChange(view, request, result, records)
    if (records.length === changesPerHeartbeat) this.options.later(() => void this.#handOverMore(sessions, request))
    if (records.length === 0 && result.state === "unfenced") records.push(...this.#returnLeaders(view, brokerId))
    // The heartbeat of a slow broker may come much later. This node's broker is last: it gives up the quorum.
    const isOwn = (id: BrokerId): number => Number(id === this.options.nodeId)
    for (const id of slowNow.sort((a, b) => isOwn(a) - isOwn(b))) {
      this.#noteFault(view, id)
      const broker = view.image.brokers.get(id)!
      this.options.later(() => void this.#handOverMore(sessions, broker))
    }
    // A large change may be in progress, and a broker that waited for it would exceed its session.
    const { offset, brokers } = this.#decisions.committed
    const isKnown = offset >= this.#inheritedOffset && brokers.get(brokerId) === view.image.brokers.get(brokerId)
    const isSettled = isKnown && !request.wantShutDown && (result.state === "unfenced" || result.state === "fenced")
    return { records, response: result, isSettled }
  }

  #returnLeaders(view: ControllerView, brokerId: BrokerId): MetadataRecord[] {
    if (!this.options.returnsLeaders) return []
    const records = this.#returning.elect(view, view.image.brokers.get(brokerId)!, this.#nowMs())
    logMoves(this.#env.log, view.image, records, { brokerId, reason: "the fault of a broker has ended" })
    return records
  }

  /** Stores what the heartbeat reports about its broker and about others. Returns the newly slow brokers. */
  #judge(sessions: BrokerSessions, image: MetadataImage, request: HeartbeatRequest, nowMs: number): BrokerId[] {
    const { brokerId, brokerEpoch, syncMs } = request
    // A broker that was away itself has seen the others only through its own fault.
    const isOutdated = image.brokers.get(brokerId)!.fenced || sessions.wasAway(brokerId, nowMs)
    sessions.heard(brokerId, brokerEpoch, nowMs, request.currentMetadataOffset)
    // If this process is constantly late, the others are late too, and their heartbeats may be in flight.
    if (sessions.paceReported(image, brokerId, request, nowMs) && syncMs >= this.#patienceMs)
      sessions.demote(brokerId, nowMs)
    const commitWaits = request.commitWaits.filter((wait) => !isOutdated || wait.brokerId === brokerId)
    const isJudging = this.options.judgesSlowness()
    if (isJudging) this.#slow.reported(brokerId, commitWaits, request.backlogs)
    else this.#slow = new SlowBrokers()
    const machines = machinesIn(image)
    const patienceMs = (id: BrokerId): number =>
      machines.of(id) === machines.of(this.options.nodeId) ? 0 : this.#patienceMs
    const slowLinks = this.#slow.links(image, sessions, nowMs, patienceMs)
    const handicap = isOutdated ? { ...request, unreachableBrokers: [] } : request
    this.#handicaps.reported(image, brokerId, handicap, slowLinks, this.slow)
    for (const id of this.#handicaps.cutOff) sessions.demote(id, nowMs)
    if (!isJudging) return []
    const isNew = nowMs - this.#activeSinceMs < this.options.timing.sessionTimeoutMs
    // Each counts once. Brokers that name different ones would otherwise cause a relapse with each heartbeat.
    const isNews = (id: BrokerId): boolean => isAlive(image, id) && !this.#slow.knows(id)
    const inherited = isNew && !isOutdated ? request.slowBrokers.filter(isNews) : []
    return this.#slow.judged(image, new Set([...this.#handicaps.isolated, ...inherited]), nowMs)
  }

  /** The roles of an impaired broker that the last decision has not moved. The quorum comes last. */
  async #handOverMore(
    sessions: BrokerSessions,
    broker: { readonly brokerId: BrokerId; readonly brokerEpoch: BrokerEpoch },
  ): Promise<void> {
    if (this.#sessions !== sessions) return
    const { brokerId, brokerEpoch } = broker
    const done = await this.#decisions.submitParts((view) => {
      const isPresent = staleEpoch(view, brokerId, brokerEpoch) === undefined
      const records = isPresent ? stepAside(view, brokerId) : []
      this.#logStep(view, brokerId, records)
      const isLast = records.length < changesPerHeartbeat
      if (!isLast) this.options.later(() => void this.#handOverMore(sessions, broker))
      return { records, response: { isLast } }
    })
    const isOwn = brokerId === this.options.nodeId && this.#sessions === sessions && this.slow.has(brokerId)
    if (!isOwn || isRefused(done) || !done.isLast) return
    if (this.#nowMs() - this.#quorumHandedOverMs < quorumHandOverMsMin) return
    this.#quorumHandedOverMs = this.#nowMs()
    this.options.handOverQuorum?.()
  }

  #noteFault(view: ControllerView, brokerId: BrokerId): void {
    const evidence = this.slow.get(brokerId)?.evidence
    const { fullLogDirs = [], exhaustedLogDirs = [] } = this.handicaps.get(brokerId) ?? {}
    const { stalledMs, syncMs } = this.#sessions!.paceOf(brokerId)
    const broker = view.image.brokers.get(brokerId)!
    const isFull = fullLogDirs.length + exhaustedLogDirs.length > 0
    if (broker.fenced ? this.#returning.has(broker) : isFull) this.#returning.faulty(broker, this.#nowMs())
    else if (view.isDemoted(brokerId)) this.#returning.waits(broker)
    if (broker.fenced) this.#handOvers.forget(brokerId)
    if (this.#handicaps.cutOff.has(brokerId)) this.#handOvers.impaired(brokerId, "link", {})
    else if (view.stuck.has(brokerId)) this.#handOvers.impaired(brokerId, "stalled", { stalledMs, syncMs })
    else if (evidence !== undefined) this.#handOvers.impaired(brokerId, "slow", fieldsOf(evidence))
    else if (isFull) this.#handOvers.impaired(brokerId, "full", {})
    else if (isDemotedByOperator(view.image, brokerId)) this.#handOvers.impaired(brokerId, "demoted", {})
    else if (!view.isDemoted(brokerId)) this.#handOvers.recovered(view.image, brokerId)
  }

  #logStep({ image, index }: ControllerView, brokerId: BrokerId, records: readonly MetadataRecord[]): void {
    if (!records.some(({ type }) => type === "PartitionChangeRecord")) return
    // With a full step, the leaderships may follow in the next one.
    const isFollowed = records.length === changesPerHeartbeat && index.leads(brokerId).size > 0
    this.#handOvers.stepsAside(brokerId, isFollowed || leadersMoved(image, records) > 0)
  }

  #logChange(
    view: ControllerView,
    request: HeartbeatRequest,
    { state }: HeartbeatResult,
    records: readonly MetadataRecord[],
  ): void {
    if (records.length === 0) return
    const { brokerId, brokerEpoch, wantShutDown, offlineLogDirs } = request
    const broker = view.image.brokers.get(brokerId)!
    const line = (level: "info" | "warn", message: string, fields: Record<string, string>): void =>
      this.#env.log.log(level, message, {
        brokerId,
        brokerEpoch,
        ...fields,
        leaderships: leadersMoved(view.image, records),
      })
    if (state === "fenced" && !broker.fenced) {
      const isLost = broker.logDirs.every((id) => offlineLogDirs.includes(id))
      const other = isLost ? "all its log directories have failed" : "its version does not know mirrors"
      line("warn", "a broker is fenced", { reason: request.wantFence ? "it has asked for that" : other })
    } else if (state !== brokerState(broker))
      line("info", "the state of a broker has changed", { state, reason: wantShutDown ? "it stops" : "it is ready" })
    else if (records.some(({ type, value }) => type === "BrokerRegistrationChangeRecord" && value.logDirs.length > 0))
      line("warn", "a broker gives up the leaderships of a log directory", { reason: "the directory has failed" })
    else this.#logStep(view, brokerId, records)
  }

  async unregister(
    { brokerId, retires }: RequestOf<typeof unregisterBrokerApi>,
    voterDirectory?: Uuid,
  ): Promise<ResponseInputOf<typeof unregisterBrokerApi>> {
    const done = await this.#decisions.submitParts((view) => {
      const { records, result } = retires
        ? retireBroker(view, brokerId, voterDirectory)
        : unregisterBroker(view, brokerId)
      logMoves(this.#env.log, view.image, records, { brokerId, reason: "a broker is removed" })
      return { records, response: result }
    })
    if (isRefused(done)) return { throttleTimeMs: 0, ...done.refused }
    if ("failure" in done) return { throttleTimeMs: 0, ...done.failure }
    return { throttleTimeMs: 0, errorCode: Errors.NONE, errorMessage: null, isRetired: retires }
  }

  /**
   * The connection of the broker has broken. If its process has ended it is fenced now; otherwise its session or its
   * next process decides.
   */
  disconnected(brokerId: BrokerId, brokerEpoch: BrokerEpoch): Promise<void> {
    this.#sessions?.disconnected(brokerId, brokerEpoch)
    return this.#fenceIfGone(brokerId, brokerEpoch)
  }

  /** Fences the broker if its process has ended. */
  async #fenceIfGone(brokerId: BrokerId, brokerEpoch: BrokerEpoch): Promise<void> {
    const sessions = this.#sessions
    const { probe } = this.options
    const broker = this.#decisions.head.brokers.get(brokerId)
    if (sessions === undefined || probe === undefined) return
    if (broker === undefined || broker.brokerEpoch !== brokerEpoch || broker.fenced) return
    const underWay = this.#probings.get(brokerId)
    if (underWay !== undefined) {
      Object.assign(underWay, { left: probesMax, pauseMs: probeIntervalMs })
      return
    }
    const endpoint = this.#endpointOf(broker)
    if (endpoint === undefined) return
    const probing: Probing = { left: probesMax, pauseMs: probeIntervalMs }
    this.#probings.set(brokerId, probing)
    try {
      if (!(await this.#isGone(sessions, brokerId, probing, () => probe(endpoint)))) {
        this.#env.log.log("info", "a broker has disconnected, but its process may still run", {
          brokerId,
          brokerEpoch,
        })
        return
      }
    } finally {
      this.#probings.delete(brokerId)
    }
    // Another leadership has other sessions.
    if (this.#sessions === sessions) await this.#fence(brokerId, brokerEpoch, "its address has refused two connections")
  }

  /** Whether it refuses two connections without a heartbeat in between. */
  async #isGone(
    sessions: BrokerSessions,
    brokerId: BrokerId,
    probing: Probing,
    probe: () => Promise<ProbeResult>,
  ): Promise<boolean> {
    let lastContactMs: number | undefined
    for (;;) {
      const result = await probe()
      if (result === "unreachable") return false
      const contactMs = sessions.lastContactMs(brokerId)
      if (result === "refused") {
        if (lastContactMs !== undefined) return lastContactMs === contactMs
        // Not earlier, because messages from before its end may have been read just now.
        lastContactMs = contactMs
        probing.pauseMs = probeIntervalMs
      } else if (lastContactMs !== undefined || --probing.left === 0) return false
      await pause(this.#env.timers, probing.pauseMs)
      probing.pauseMs = Math.min(2 * probing.pauseMs, probePauseMsMax)
    }
  }

  async #fence(brokerId: BrokerId, brokerEpoch: BrokerEpoch, reason: string): Promise<void> {
    let changes = 0
    let isMore = true
    for (let step = 1; isMore && this.#sessions !== undefined; step++) {
      // It can return to in-sync sets between two steps, but not forever.
      const changesMax = step < fenceStepsMax ? changesPerFenceStep : Number.POSITIVE_INFINITY
      const deciding = this.#decisions.submitParts((view) => {
        const broker = view.image.brokers.get(brokerId)
        isMore = false
        if (broker?.brokerEpoch !== brokerEpoch) return { records: [], response: { isFenced: false } }
        this.#returning.faulty(broker, this.#nowMs())
        const records = fenceBroker(view, brokerId, changesMax)
        changes += records.length
        isMore = records.length === changesMax
        return { records, response: { isFenced: !isMore && records.length > 0 } }
      })
      // A controller that is cut off decides to fence all others, but cannot commit this.
      void deciding.then((done) => {
        if (!isRefused(done) && done.isFenced)
          this.#env.log.log("warn", "a broker is fenced", { brokerId, brokerEpoch, reason, changes: changes - 1 })
      })
      if (isMore) await new Promise<void>((resolve) => this.options.later(resolve))
    }
  }

  #nowMs(): number {
    return this.#env.clock.monotonicMs()
  }

  #disarm(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** Heartbeats only store the new end of a session. The timer checks it when the old end is reached. */
  #arm(): void {
    if (this.#sessions === undefined || this.#timer !== undefined) return
    const nowMs = this.#nowMs()
    const endMs = this.#sessions.nextExpiryMs(this.#decisions.head, nowMs)
    if (endMs === undefined || endMs === Number.POSITIVE_INFINITY) return
    const delayMs = Math.max(sessionCheckMinMs, Math.ceil(endMs + this.#patienceMs - nowMs) + 1)
    this.#timer = this.#env.timers.after(delayMs, () => this.#onTimer(nowMs + delayMs))
  }

  #onTimer(dueMs: number): void {
    this.#timer = undefined
    const sessions = this.#sessions
    if (sessions === undefined) return
    const nowMs = this.#nowMs()
    // This process was suspended. Brokers that waited for its responses could not send heartbeats.
    if (nowMs - dueMs > lateTimerMs) sessions.forgive(nowMs - dueMs, nowMs)
    if (this.#silent(sessions).length > 0) this.#listen(listenMs)
    else this.#arm()
  }

  get #patienceMs(): number {
    return this.options.patienceMs?.() ?? 0
  }

  #silent(sessions: BrokerSessions): BrokerId[] {
    return sessions.expired(this.#decisions.head, this.#nowMs(), this.#patienceMs)
  }

  /**
   * Reads waiting messages before a broker is fenced: after a long turn of the event loop, timers run before sockets
   * are read. The time starts again whenever this process was late.
   */
  #listen(ms: number): void {
    const dueMs = this.#nowMs() + ms
    this.#timer = this.#env.timers.after(ms, () => {
      const lateMs = this.#nowMs() - dueMs
      if (lateMs > lateTimerMs) this.#onTimer(dueMs)
      else this.#env.timers.soon(() => this.#fenceSilent())
    })
  }

  /** One by one, with other work in between, so that each decision knows the previous one and new heartbeats. */
  #fenceSilent(): void {
    this.#timer = undefined
    const sessions = this.#sessions
    if (sessions === undefined) return
    const [brokerId, ...more] = this.#silent(sessions)
    if (brokerId !== undefined) {
      const broker = this.#decisions.head.brokers.get(brokerId)!
      void this.#fence(brokerId, broker.brokerEpoch, "its session has expired")
    }
    if (more.length > 0) this.#listen(1)
    else this.#arm()
  }
}

const fieldsOf = ({ brokerId, leaderId, waitMs, syncMs }: Evidence): Record<string, number> => ({
  slowBrokerId: brokerId,
  leaderId,
  waitMs,
  syncMs,
})

const heartbeatFailure = (errorCode: ErrorCode): ResponseInputOf<typeof brokerHeartbeat> => ({
  throttleTimeMs: 0,
  errorCode,
  isCaughtUp: false,
  isFenced: true,
  shouldShutDown: false,
})
