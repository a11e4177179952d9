/**
 * Moves replicas without an operator. By default it only makes missing copies: in place of a lost broker, and on new
 * machines for topics that had too few. If it is turned on, it also moves them to a new broker and off a full disk.
 *
 * The running broker with the lowest id does the work, as a client with the planner and the mover of the commands. It
 * stores no plan: the cluster completes the moves that have begun, and the next plan starts from the metadata. A wrong
 * or late plan loses no record, because the controller removes a replica only when all others are in sync.
 */
import type { MetadataImage } from "../../../broker/metadata/image.js"
import type { Admin } from "../../../client/admin/admin.js"
import type { ClusterState } from "../../../client/admin/cluster-state.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import { type Copy, copiesOf, moveReplicas, progressText } from "../../../client/admin/placement/mover.js"
import { nameOf } from "../../../client/admin/placement/read-state.js"
import { readUsage } from "../../../client/admin/placement/usage.js"
import { ClientCore } from "../../../client/core.js"
import { ClientError } from "../../../client/errors.js"
import { durationText } from "../../../core/base/format.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import { Pauses } from "../../../core/env/waiting.js"
import type { InternalErrors } from "../../../core/observe/internal-errors.js"
import type { PeerAddress } from "../../../core/net/peer.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import { Changes, type OwnMoves } from "./changes.js"
import { brokerInCharge, isRunning, stateOf } from "./image-state.js"
import { absentBrokers, type Obstacle, obstacleOf, type Status, UnknownDisksError, workOf } from "./rules.js"
import type { BalancerSettings } from "./settings.js"
import { growingPartitions, hasRoomForCopies, replacedBrokers, replacedSetting } from "./missing-copies.js"

const lookIntervalMs = 1000
/** While nothing changes, the disks are read and a plan is made once in this many delays. */
const delaysBetweenPlans = 5
const movesPerBroker = 4
/** After this time without progress, the balancer asks for a person. */
const stuckMs = 600_000
const callTimeoutMs = 30_000
/** Fewer failures in a row are usual while the controller changes. */
const failuresBeforeWarning = 3
/** A broker measures its free space at least this often. */
const measuredWithinMs = 10_000
/** The status names the last cancellation for this time. */
const cancellationShownMs = 3_600_000
const stuck: Status = {
  text: `waits for moves that have come no closer to their end for ${durationText(stuckMs)}`,
  remedy:
    "check the brokers that `ottla cluster reassign --list` shows. If the partitions grow faster than they are copied, raise ottla.balancer.throttle.bytes.per.second",
}

export interface BalancerOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly image: () => MetadataImage
  readonly settings: () => BalancerSettings | undefined
  /** Of this broker's listener for other brokers. */
  readonly address: () => PeerAddress
  readonly security: ConnectionSecurity | undefined
  /** Whether the metadata of this broker may be outdated. */
  readonly isCutOff: () => boolean
  readonly internalErrors: InternalErrors
  /** Monotonic times, of the brokers that are known to be absent at the start. */
  readonly absentSinceMs: ReadonlyMap<BrokerId, number>
}

export class Balancer {
  readonly #changes: Changes
  readonly #pauses: Pauses
  /** What has last kept the cluster from being calm, and when. */
  #disturbance: { readonly text: string; readonly atMs: number }
  #plannedMs = Number.NEGATIVE_INFINITY
  /** Until then, a disk still has the files of the replicas that have left it. */
  #freedMs = Number.NEGATIVE_INFINITY
  /** The last plan was for a nearly full disk, so the next one waits for `#freedMs`. */
  #awaitsSpace = false
  #round: AbortController | undefined
  #own: OwnMoves = new Map()
  #failures = 0
  /** The moves that were last cancelled, with the reason. */
  #cancellation: { readonly text: string; readonly atMs: number } | undefined
  #status: Status | undefined
  #seen: { readonly image: MetadataImage; readonly state: ClusterState } | undefined

  constructor(private readonly options: BalancerOptions) {
    const { env, image } = options
    this.#changes = new Changes(env.clock, image(), options.absentSinceMs)
    this.#pauses = new Pauses(env.timers)
    this.#disturbance = { text: "it has just started", atMs: env.clock.monotonicMs() }
    void this.#run()
  }

  /** Undefined: another broker does the work. */
  get status(): Pick<Status, "text" | "remedy"> | undefined {
    if (this.#status === undefined || !this.#isInCharge()) return undefined
    const { text, figures } = this.#status
    const doing = figures === undefined ? text : `${text} (${figures})`
    return { ...this.#status, text: doing + this.#cancellationText() }
  }

  #cancellationText(): string {
    if (this.#cancellation === undefined) return ""
    const { text, atMs } = this.#cancellation
    const ageMs = Math.ceil((this.options.env.clock.monotonicMs() - atMs) / 1000) * 1000
    return ageMs > cancellationShownMs ? "" : `; ${durationText(ageMs)} ago it cancelled ${text}`
  }

  onMetadata(): void {
    const change = this.#changes.follow(this.options.image(), this.#own)
    if (change !== undefined) this.#disturb(change)
  }

  stop(): void {
    this.#pauses.end()
    this.#round?.abort()
  }

  #disturb(text: string): void {
    this.#disturbance = { text, atMs: this.options.env.clock.monotonicMs() }
    this.#plannedMs = Number.NEGATIVE_INFINITY
    this.#round?.abort()
  }

  #isInCharge(): boolean {
    const { image, nodeId, isCutOff } = this.options
    return brokerInCharge(image()) === nodeId && !isCutOff()
  }

  async #run(): Promise<void> {
    for (; !this.#pauses.isOver; await this.#pauses.pause(lookIntervalMs)) {
      const settings = this.options.settings()
      if (settings !== undefined && this.#isInCharge()) await this.#look(settings).catch((error) => this.#fail(error))
      else this.#status = this.#seen = undefined
    }
  }

  async #look(settings: BalancerSettings): Promise<void> {
    const { evensLoad, absenceMs, delayMs } = settings
    const nowMs = this.options.env.clock.monotonicMs()
    if (nowMs - this.#plannedMs < delayMs * delaysBetweenPlans) return
    if (!evensLoad && !this.#lacksCopies(settings)) {
      this.#plannedMs = nowMs
      this.#status = undefined
      return
    }
    const obstacle = obstacleOf({ state: this.#state(), unchangedMs: (id) => this.#changes.unchangedMs(id), absenceMs })
    if (obstacle?.awaited !== undefined) return this.#withAdmin((admin, signal) => this.#await(admin, obstacle, signal))
    if (obstacle?.isActivity) this.#disturb("replicas were catching up")
    if (obstacle !== undefined) return this.#report(obstacle)
    if (this.#awaitsSpace && nowMs < this.#freedMs)
      return this.#report({ text: "waits until the files of moved replicas are deleted" })
    const leftMs = this.#disturbance.atMs + delayMs - nowMs
    if (leftMs <= 0) return this.#withAdmin((admin, signal) => this.#plan(admin, settings, signal))
    // The warning stays while the attempts fail.
    if (this.#failures >= failuresBeforeWarning) return
    const figures = `it plans in ${durationText(Math.ceil(leftMs / 1000) * 1000)}`
    this.#report({ text: `waits for a calm cluster, because ${this.#disturbance.text}`, figures })
  }

  #lacksCopies(settings: BalancerSettings): boolean {
    return absentBrokers(this.#state()).length > 0 || hasRoomForCopies(this.options.image(), settings)
  }

  #state(): ClusterState {
    const image = this.options.image()
    if (this.#seen?.image.topics !== image.topics || this.#seen.image.brokers !== image.brokers)
      this.#seen = { image, state: stateOf(image) }
    return this.#seen.state
  }

  /** A disturbance closes the client, so that it sends no further move. */
  async #withAdmin(work: (admin: Admin, signal: AbortSignal) => Promise<void>): Promise<void> {
    const { env, address, security } = this.options
    const { host, port } = address()
    const bootstrap = `${host.includes(":") ? `[${host}]` : host}:${port}`
    const settings = { bootstrap, clientId: "ottla-balancer", allowAutoTopicCreation: false }
    const client = new ClientCore(env, settings, undefined, security)
    const round = (this.#round = new AbortController())
    round.signal.addEventListener("abort", () => void client.close())
    try {
      await work(client.impatientAdmin({ timeout: callTimeoutMs }), round.signal)
      this.#failures = 0
    } catch (error) {
      if (!round.signal.aborted || !(error instanceof ClientError)) throw error
    } finally {
      round.abort()
      this.#round = undefined
    }
  }

  /** Makes one plan and carries it out. */
  async #plan(admin: Admin, { evensLoad, replicas }: BalancerSettings, signal: AbortSignal): Promise<void> {
    const { env } = this.options
    const usage = await readUsage(admin)
    if (signal.aborted) return
    const state = this.#state()
    const image = this.options.image()
    const replaced = replacedBrokers(image)
    const returned = replaced.filter((id) => isRunning(image.brokers.get(id)!))
    const work = workOf(state, usage, { evensLoad, growing: growingPartitions(image, replicas), returned })
    if (!("moves" in work)) {
      if (returned.length > 0)
        await noteReplaced(
          admin,
          replaced.filter((id) => !returned.includes(id)),
        )
      this.#plannedMs = env.clock.monotonicMs()
      return this.#report(work)
    }
    const { moves, reason, freesSpace = false, lost = [] } = work
    const unnoted = evensLoad ? [] : lost.filter((id) => image.brokers.has(id) && !replaced.includes(id))
    if (unnoted.length > 0) await noteReplaced(admin, [...replaced, ...unnoted])
    this.#awaitsSpace = freesSpace
    if (freesSpace && env.clock.monotonicMs() < this.#freedMs) return
    this.#own = new Map(moves.map((move) => [nameOf(move), move.replicas]))
    const text = `moves ${some(moves.length, "partition")}, because ${reason}`
    await this.#move(
      admin,
      copiesOf(state, moves, () => false),
      text,
      signal,
    )
    if (signal.aborted) return
    await admin.electLeaders(moves)
    this.#report({ text: `has moved ${some(moves.length, "partition")}` })
  }

  /** Follows reassignments that an operator or an earlier balancer has started. More may come after them. */
  async #await(admin: Admin, { text, awaited }: Obstacle, signal: AbortSignal): Promise<void> {
    await this.#move(
      admin,
      copiesOf(this.#state(), [], (each) => awaited!.has(nameOf(each))),
      text,
      signal,
    )
    if (!signal.aborted) this.#disturb("replicas were reassigned")
  }

  async #move(admin: Admin, copies: readonly Copy[], text: string, signal: AbortSignal): Promise<void> {
    const { env, image, settings } = this.options
    const freedWithinMs = (settings()?.removalMs ?? 0) + measuredWithinMs
    this.#report({ text })
    const { end, progress } = await moveReplicas(admin, env, this.#state(), copies, {
      concurrency: movesPerBroker * image().brokers.size,
      stuckMs: Number.POSITIVE_INFINITY,
      roomWaitMs: freedWithinMs,
      // The brokers apply the balancer's rate to each new replica.
      throttle: undefined,
      signal,
      report: (now) => this.#report({ ...(now.stalledMs > stuckMs ? stuck : { text }), figures: progressText(now) }),
      onCancel: (moves) => {
        this.#cancellation = { text: moves, atMs: env.clock.monotonicMs() }
        env.log.log("warn", `the balancer cancels ${moves}`)
      },
    }).finally(() => {
      this.#freedMs = env.clock.monotonicMs() + freedWithinMs
    })
    if (end === "stuck" || end === "cancelled") this.#disturb(progress.obstacle ?? "a disk has run out of room")
  }

  /** Not even a defect stops the broker, because the next broker would take over and stop too. */
  #fail(error: unknown): void {
    const isExpected = error instanceof ClientError || error instanceof UnknownDisksError
    if (!isExpected) this.options.internalErrors.report(error, { part: "balancer" })
    const problem = error instanceof Error ? error.message : String(error)
    this.#disturb(`an attempt has failed: ${problem}`)
    if (++this.#failures < failuresBeforeWarning) return
    const remedy = "check that the brokers can reach each other, and that their user may describe and alter the cluster"
    this.#report({ text: "fails repeatedly", figures: problem, remedy })
  }

  #report(status: Status): void {
    const { text, figures, remedy } = status
    if (text !== this.#status?.text)
      this.options.env.log.log(remedy === undefined ? "info" : "warn", `the balancer ${text}`, {
        ...(figures !== undefined && { detail: figures }),
        ...(remedy !== undefined && { remedy }),
      })
    this.#status = status
  }
}

/** Errors: ClientError. */
async function noteReplaced(admin: Admin, ids: readonly BrokerId[]): Promise<void> {
  const changes = [
    { name: replacedSetting, operation: ids.length === 0 ? "delete" : "set", value: ids.join() },
  ] as const
  const { error } = (await admin.incrementalAlterConfigs([{ type: "broker", name: "", changes }]))[0]!
  if (error !== undefined) throw error
}
