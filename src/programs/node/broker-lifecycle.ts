/**
 * Registers this broker with the controller and sends its heartbeats. In them it asks to be unfenced, and to shut down.
 *
 * Keeps the broker epoch of this process. The controller decides whether the broker is fenced, and when it may shut
 * down. Source: Kafka's BrokerLifecycleManager; KIP-631.
 */
import type { BrokerId, Uuid } from "../../core/base/ids.js"
import { probingShare } from "../../core/config/timing-checks.js"
import type { Env, Timer } from "../../core/env/env.js"
import { pause, resultWithin } from "../../core/env/waiting.js"
import { PeerError } from "../../core/net/peer.js"
import { errorByCode, Errors } from "../../core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { brokerHeartbeat } from "../../core/protocol/messages/broker-heartbeat.js"
import { brokerRegistration } from "../../core/protocol/messages/broker-registration.js"
import type { ControllerChannel } from "../../broker/requests/controller-channel.js"
import type { BrokerFaults } from "./broker-faults.js"
import type { GivenSetting } from "../../broker/metadata/remembered-settings.js"

/** The controller refuses this broker, and repeating the request would not help. */
export class RegistrationRefused extends Error {
  override name = "RegistrationRefused"
}

export interface BrokerLifecycleOptions {
  readonly env: Env
  readonly channel: Pick<ControllerChannel, "request">
  /** `broker.heartbeat.interval.ms`, `broker.session.timeout.ms`, `initial.broker.registration.timeout.ms`. */
  readonly heartbeatIntervalMs: number
  readonly sessionTimeoutMs: number
  readonly registrationTimeoutMs: number
  /** How long this node has not heard from a majority, if it is the active controller. Otherwise 0. */
  readonly majoritySilenceMs: () => number
  /** See `NodeOptions.skippedMs`. */
  readonly skippedMs: () => number
  /** Offset of the newest metadata that this broker has applied. */
  readonly metadataOffset: () => number
  readonly offlineDirectories: () => readonly Uuid[]
  /** Null: the controller does not support them, or the metadata does not show that yet. */
  readonly cordonedDirectories: () => readonly Uuid[] | null
  /** Settings of the file that the cluster must remember. Empty: it does already. */
  readonly givenSettings?: () => GivenSetting[]
  readonly faults: BrokerFaults
  /** The controller has registered this process. The broker epoch is not used before this resolves. */
  readonly onRegistered: (brokerEpoch: number) => Promise<void>
  /** The difference of this broker's wall clock from most others, reported by the controller. 0 if they agree. */
  readonly onClockAhead: (ms: number) => void
  readonly onSlowBrokers: (brokerIds: readonly BrokerId[]) => void
  /** The controller has answered a heartbeat. */
  readonly onAnswered: () => void
  /** The controller does not know this process any more, so the node must stop. */
  readonly onDisowned: (reason: string) => void
}

/** Pause before another attempt to register. */
const registrationRetryMs = 100

type Heartbeat = ResponseOf<typeof brokerHeartbeat>

export class BrokerLifecycle {
  #brokerId = -1
  #brokerEpoch = -1
  #wantsFence = true
  #wantsShutDown = false
  #stopped = false
  #timer: Timer | undefined
  #beating: Promise<void> | undefined
  #isFenced = true
  /** When the last answered heartbeat was sent. */
  #standingSinceMs = Number.NEGATIVE_INFINITY
  /** `majoritySilenceMs` at that time. It is above 0 if this node has answered the heartbeat itself. */
  #silenceThenMs = 0
  /** As the controller has reported it. Its settings can differ from those of this node. */
  #unreachableTimeoutMs = 0
  /** The metadata up to this offset shows whether the broker was fenced during its last silence. */
  #afterSilenceOffset = -1
  /** When the last answer has arrived, and the offset in the first answer after an absence. */
  #answeredMs = Number.NEGATIVE_INFINITY
  #afterAbsenceOffset = -1
  /** The last answer of a controller with a majority: what it had committed, and `#clusterMs` of the heartbeat. */
  #committed = { offset: -1, askedMs: Number.NEGATIVE_INFINITY }
  /** The cordoned directories in the last heartbeat. */
  #reportedCordons = ""
  #onBeat: ((heartbeat: Heartbeat) => void)[] = []

  constructor(private readonly options: BrokerLifecycleOptions) {}

  /** -1: not registered yet. */
  get brokerEpoch(): number {
    return this.#brokerEpoch
  }

  get isFenced(): boolean {
    return this.#isFenced
  }

  /** No heartbeat was answered for a session. */
  get isCutOff(): boolean {
    return this.#unconfirmedMs > this.options.sessionTimeoutMs
  }

  /** The controller may have moved leaderships that this broker still has in its metadata. */
  get mayBeFenced(): boolean {
    return this.#isSilent || this.options.metadataOffset() < this.#afterSilenceOffset
  }

  /**
   * Like `mayBeFenced`, but not while answers arrive regularly and late. The controller's own link may be the slow one,
   * and only the reports of the other brokers show that.
   */
  get wasAway(): boolean {
    return this.#isAway || this.options.metadataOffset() < this.#afterAbsenceOffset
  }

  /** Why the controller may have committed settings that this broker lacks. Undefined: its metadata is current. */
  get metadataDoubt(): string | undefined {
    const { sessionTimeoutMs, metadataOffset } = this.options
    if (this.#brokerEpoch === -1) return "it has not registered with a controller yet"
    if (this.#clusterMs - this.#committed.askedMs > sessionTimeoutMs)
      return "it has no contact with a majority of controllers"
    const isBehind = metadataOffset() < Math.max(this.#brokerEpoch, this.#committed.offset)
    return isBehind ? "it has not applied all committed metadata yet" : undefined
  }

  /** A monotonic clock of the time in which the cluster can have changed. */
  get #clusterMs(): number {
    return this.options.env.clock.monotonicMs() - this.options.skippedMs()
  }

  get #isSilent(): boolean {
    return this.#isTooLongAgo(this.#standingSinceMs)
  }

  get #isAway(): boolean {
    return this.#isTooLongAgo(this.#answeredMs)
  }

  /** Whether the controller may fence a broker whose last heartbeat was at this time. */
  #isTooLongAgo(atMs: number): boolean {
    const passedMs = this.options.env.clock.monotonicMs() - atMs
    return this.isCutOff || (this.#unreachableTimeoutMs > 0 && passedMs > this.#unreachableTimeoutMs)
  }

  /** Time since the last answered heartbeat was sent. */
  get #unconfirmedMs(): number {
    return this.options.env.clock.monotonicMs() - this.#standingSinceMs
  }

  /** Time since this node has last heard from a majority of the controllers, or from one that had a majority. */
  get withoutMajorityMs(): number {
    return this.options.majoritySilenceMs() || this.#unconfirmedMs + this.#silenceThenMs
  }

  /**
   * Registers this process and starts heartbeats. Resolves when the broker has its epoch.
   *
   * Errors: RegistrationRefused with the reason; PeerError if no controller was reached within `registrationTimeoutMs`.
   */
  async register(request: RequestInputOf<typeof brokerRegistration>): Promise<void> {
    const { env, channel, registrationTimeoutMs } = this.options
    const deadlineMs = env.clock.monotonicMs() + registrationTimeoutMs
    this.#brokerId = request.brokerId
    let hasWarned = false
    for (;;) {
      const leftMs = deadlineMs - env.clock.monotonicMs()
      const { errorCode, brokerEpoch, warnings } = await channel.request(brokerRegistration, request, {
        timeoutMs: Math.max(1, leftMs),
      })
      if (this.#stopped) throw new PeerError("closed", "this node stops")
      if (errorCode === Errors.NONE) {
        for (const warning of warnings ?? []) env.log.log("warn", warning, {})
        await this.options.onRegistered(brokerEpoch)
        if (this.#stopped) throw new PeerError("closed", "this node stops")
        this.#brokerEpoch = brokerEpoch
        this.#standingSinceMs = env.clock.monotonicMs()
        this.#schedule(0)
        return
      }
      const isTaken = errorCode === Errors.DUPLICATE_BROKER_REGISTRATION
      if (!isTaken || leftMs <= 0) throw new RegistrationRefused(warnings?.[0] ?? refusalText(errorCode, request))
      // An earlier process may only seem to run. Its session ends soon.
      if (!hasWarned)
        env.log.log(
          "warn",
          "another process with this broker id is still registered: waiting for its session to end",
          {},
        )
      hasWarned = true
      await pause(env.timers, registrationRetryMs)
    }
  }

  /** Asks the controller to unfence the broker. Resolves when it is unfenced. */
  async unfence(): Promise<void> {
    this.#wantsFence = false
    await this.#until(({ isFenced }) => !isFenced)
  }

  /**
   * Moves the leaderships to other brokers. Resolves when the controller has no more work for this broker, or after
   * `timeoutMs`.
   */
  async leave(timeoutMs: number): Promise<void> {
    if (this.#brokerEpoch === -1 || this.#stopped) return
    this.#wantsShutDown = true
    const allowed = this.#until(({ shouldShutDown }) => shouldShutDown)
    await resultWithin(this.options.env.timers, timeoutMs, allowed)
    this.stop()
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  /** Sends a heartbeat at once, because there is a change to report or a new controller. */
  beatNow(): void {
    if (this.#brokerEpoch !== -1) this.#schedule(0)
  }

  /** New metadata is applied. The controller learns at once if it has changed the cordoned directories. */
  onMetadata(): void {
    if ((this.options.cordonedDirectories()?.join() ?? "") !== this.#reportedCordons) this.beatNow()
  }

  #until(condition: (heartbeat: Heartbeat) => boolean): Promise<void> {
    return new Promise((resolve) => {
      const check = (heartbeat: Heartbeat) => {
        if (!condition(heartbeat)) return
        this.#onBeat = this.#onBeat.filter((each) => each !== check)
        resolve()
      }
      this.#onBeat.push(check)
      this.beatNow()
    })
  }

  #schedule(delayMs: number): void {
    if (this.#stopped) return
    const { env } = this.options
    this.#timer?.cancel()
    const run = () => {
      this.#beating ??= this.#beat().finally(() => {
        this.#beating = undefined
      })
    }
    if (delayMs === 0) {
      this.#timer = undefined
      // A heartbeat in flight may be older than the change.
      void Promise.resolve(this.#beating).then(run)
    } else this.#timer = env.timers.after(delayMs, run)
  }

  /** Shorter than the setting if the controller would otherwise suspect this broker between two heartbeats. */
  get #intervalMs(): number {
    const [ownMs, limitMs] = [this.options.heartbeatIntervalMs, this.#unreachableTimeoutMs]
    return limitMs === 0 || ownMs < limitMs * (1 - probingShare) ? ownMs : limitMs / 2
  }

  async #beat(): Promise<void> {
    const { env, channel, sessionTimeoutMs } = this.options
    const sentMs = env.clock.monotonicMs()
    const askedMs = this.#clusterMs
    let heartbeat: Heartbeat | undefined
    try {
      heartbeat = await channel.request(brokerHeartbeat, this.#request(), {
        timeoutMs: sessionTimeoutMs,
      })
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      if (!this.#stopped)
        env.log.log("warn", "no controller accepts the heartbeats of this broker", { reason: error.message })
    }
    if (this.#stopped) return
    let delayMs = Math.max(0, this.#intervalMs - (env.clock.monotonicMs() - sentMs))
    if (heartbeat !== undefined && heartbeat.errorCode === Errors.NONE) {
      this.#isFenced = heartbeat.isFenced
      if (this.#isSilent) this.#afterSilenceOffset = heartbeat.metadataOffset
      if (this.#isAway) this.#afterAbsenceOffset = heartbeat.metadataOffset
      if (!heartbeat.mayBeReplaced) this.#committed = { offset: heartbeat.metadataOffset, askedMs }
      this.#standingSinceMs = sentMs
      this.#answeredMs = env.clock.monotonicMs()
      this.#unreachableTimeoutMs = heartbeat.unreachableTimeoutMs
      this.#silenceThenMs = this.options.majoritySilenceMs()
      this.options.faults.onCommitted(heartbeat.metadataOffset)
      this.options.onClockAhead(heartbeat.clockAheadMs)
      this.options.onSlowBrokers(heartbeat.slowBrokers)
      this.options.onAnswered()
      // While a request is not granted, heartbeats are sent more often, because the result depends on others.
      const isWaiting = (!this.#wantsFence && heartbeat.isFenced) || this.#wantsShutDown
      if (isWaiting) delayMs = Math.min(delayMs, 20)
      for (const check of [...this.#onBeat]) check(heartbeat)
    } else if (heartbeat?.errorCode === Errors.STALE_BROKER_EPOCH) {
      this.stop()
      this.options.onDisowned(
        `broker ${this.#brokerId} is no longer registered with the controller: another process uses its node.id, or the broker was removed`,
      )
      return
    } else if (heartbeat !== undefined)
      env.log.log("warn", "the controller refused a heartbeat", { error: errorName(heartbeat.errorCode) })
    this.#schedule(Math.max(1, delayMs))
  }

  #request(): RequestInputOf<typeof brokerHeartbeat> {
    const { metadataOffset, offlineDirectories, faults } = this.options
    const report = faults.report()
    // What a broker without a controller has seen of others may be its own fault.
    const commitWaits = report.commitWaits.filter(({ brokerId }) => brokerId === this.#brokerId || !this.wasAway)
    const unreachableBrokers = this.mayBeFenced ? [] : report.unreachableBrokers
    const cordoned = this.options.cordonedDirectories()
    this.#reportedCordons = cordoned?.join() ?? ""
    return {
      brokerId: this.#brokerId,
      brokerEpoch: this.#brokerEpoch,
      currentMetadataOffset: metadataOffset(),
      wantFence: this.#wantsFence,
      wantShutDown: this.#wantsShutDown,
      offlineLogDirs: [...offlineDirectories()],
      cordonedLogDirs: cordoned && [...cordoned],
      givenSettings: this.options.givenSettings?.() ?? [],
      ...report,
      commitWaits,
      unreachableBrokers,
      wallMs: this.options.env.clock.wallMs(),
    }
  }
}

const errorName = (code: number): string => errorByCode(code)?.name ?? `error ${code}`

function refusalText(code: number, request: RequestInputOf<typeof brokerRegistration>): string {
  switch (code) {
    case Errors.INCONSISTENT_CLUSTER_ID:
      return `the controllers belong to another cluster than the directories of this node (${request.clusterId}): check that controller.quorum.voters is the same on all nodes, and that log.dirs belongs to this cluster`
    case Errors.DUPLICATE_BROKER_REGISTRATION:
      return `another running broker has node.id=${request.brokerId}: give this broker a different node.id`
    case Errors.UNSUPPORTED_VERSION:
      return "the cluster uses features that this version of Ottla does not have. If Apache Kafka 4.4 or later has formatted its directories, start Kafka on them again, and copy its topics to a new cluster with a mirror (ottla mirror create). For a new cluster, use empty directories: Ottla needs no formatting"
    case Errors.INVALID_REGISTRATION:
      return `the controller refused listeners or directories of node ${request.brokerId}; the controller's log has the details`
    default:
      return `the controller refused the registration: ${errorName(code)}`
  }
}
