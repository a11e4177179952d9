/**
 * Sends SettleJobs requests: finds the leaders, combines the jobs of one turn of the event loop, and retries.
 *
 * Only Ottla's brokers have this request. Others close the connection, so a call ends with its time limit. Calls for
 * one job can pass each other: wait for the first one if their order matters.
 */
import { groupBy } from "../../core/base/group-by.js"
import type { Uuid } from "../../core/base/ids.js"
import type { Timer } from "../../core/env/env.js"
import { PeerError } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { jobActions, jobOutcomes, settleJobs } from "../../core/protocol/messages/queue-jobs.js"
import { inBackground } from "../background.js"
import type { Cluster, Lane } from "../cluster/cluster.js"
import { denialOf } from "../connections/denial.js"
import { BrokerError, type ClientError, ClosedError, ConnectionError, TimeoutError } from "../errors.js"
import type { Report } from "./lock.js"

export type JobAction = keyof typeof jobActions
export type JobOutcome = keyof typeof jobOutcomes

/** Take the place and the count from the `lock` of a delivery. After a redrive, its `record` names another place. */
export interface JobOrder {
  readonly groupId: string
  /** `renew` gives the lock to this member. */
  readonly memberId: string
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly offset: number
  /** As in ShareFetch, with the uncounted deliveries. */
  readonly deliveryCount: number
  readonly action: JobAction
  /** Only for `release` and `giveBack`. */
  readonly delayMs?: number
  /** Only for `accept` and `reject`. */
  readonly report?: Report | undefined
  /** Many more will follow at once, so it can wait for them. */
  readonly mayLinger?: boolean
}

export interface Settled {
  /** If a response was lost, it can be the effect of this same call, such as `finished` for `accept`. */
  readonly outcome: JobOutcome
  /** Monotonic time. A renewed lock lasts at least until then. */
  readonly lockEndMs: number
}

interface Call {
  readonly order: JobOrder
  readonly beganMs: number
  readonly endMs: number
  /** The broker that has the request in flight. */
  sentTo: number | undefined
  sentMs: number
  failure: ClientError | undefined
  resolve(settled: Settled): void
  reject(error: unknown): void
}

const jobsPerRequestMax = 1_000
/** A request takes no further job after so many bytes of results. */
const reportBytesMax = 4 << 20
/** Each request with results costs its leader two writes. */
const lingerMs = 5
/** After this time without a response, the partition may have another leader. */
const slowMs = 500
/** Brokers learn of a new topic at different times. After this time, an unknown topic counts as deleted. */
const unknownTopicMs = 2_000

const outcomeNames = new Map<number | undefined, JobOutcome>(
  Object.entries(jobOutcomes).map(([name, code]) => [code, name as JobOutcome]),
)

/** Kafka does not call these errors retriable, but a broker returns them while it loads or stores the group's state. */
export const passingErrors: ReadonlySet<string> = new Set(["UNKNOWN_SERVER_ERROR", "FENCED_STATE_EPOCH"])

export class JobSettler {
  readonly #calls = new Set<Call>()
  readonly #lane: Lane
  #fresh: Call[] = []
  /** The fresh calls go in this turn of the event loop. */
  #isSending = false
  #lingering: Timer | undefined
  #timer: Timer | undefined
  #isClosed = false

  constructor(private readonly cluster: Cluster) {
    this.#lane = cluster.ownLane()
  }

  /**
   * Errors: TimeoutError after `withinMs`, when the action may have had its effect; BrokerError, with the code
   * `UNKNOWN_TOPIC_ID` if the topic is deleted; AuthenticationError; ClosedError.
   */
  settle(order: JobOrder, withinMs: number): Promise<Settled> {
    if (this.#isClosed) return Promise.reject(new ClosedError("the queue"))
    const { clock, timers } = this.cluster.env
    return new Promise((resolve, reject) => {
      const beganMs = clock.monotonicMs()
      const endMs = beganMs + withinMs
      const call: Call = { order, beganMs, endMs, sentTo: undefined, sentMs: 0, failure: undefined, resolve, reject }
      this.#calls.add(call)
      this.#fresh.push(call)
      if (order.mayLinger === true) this.#lingering ??= timers.after(lingerMs, this.#sendFresh)
      else if (!this.#isSending) timers.soon(this.#sendFresh)
      this.#isSending ||= order.mayLinger !== true
    })
  }

  readonly #sendFresh = (): void => {
    this.#lingering?.cancel()
    this.#lingering = undefined
    this.#isSending = false
    this.#send(this.#fresh.splice(0))
  }

  /** Sends the calls that their present leader does not have yet. */
  #send(calls: readonly Call[]): void {
    if (this.#isClosed) return
    const { env, options } = this.cluster
    const nowMs = env.clock.monotonicMs()
    const due: Call[] = []
    for (const call of calls) {
      if (!this.#calls.has(call)) continue
      const leaderId = this.#leaderOf(call.order)
      const failure = this.#finalFailure(call, nowMs)
      if (failure !== undefined) this.#fail(call, failure)
      else if (leaderId !== undefined && leaderId !== call.sentTo) {
        call.sentTo = leaderId
        call.sentMs = nowMs
        due.push(call)
      } else if (leaderId === undefined || nowMs - call.sentMs >= slowMs) this.cluster.refresh()
    }
    for (const all of groupBy(due, ({ sentTo, order }) => `${sentTo} ${order.memberId} ${order.groupId}`).values())
      for (let [from, to] = [0, 0]; from < all.length; from = to) {
        for (let bytes = 0; to < Math.min(all.length, from + jobsPerRequestMax) && bytes < reportBytesMax; to++)
          bytes += all[to]!.order.report?.length ?? 0
        inBackground(env, "settling jobs", this.#request(all.slice(from, to), nowMs))
      }
    if (this.#calls.size === 0) return
    this.#timer ??= env.timers.after(Math.min(options.retryBackoffMs, slowMs), () => {
      this.#timer = undefined
      this.#send([...this.#calls])
    })
  }

  #leaderOf({ topic, partition }: JobOrder): number | undefined {
    const leaderId = this.cluster.topic(topic)?.partitions[partition]?.leaderId ?? -1
    return this.cluster.addressOf(leaderId) === undefined ? undefined : leaderId
  }

  #finalFailure({ order, beganMs, endMs, failure }: Call, nowMs: number): ClientError | undefined {
    const { topic, topicId, partition } = order
    const view = nowMs - beganMs >= unknownTopicMs ? this.cluster.topic(topic) : undefined
    if (view?.errorCode === Errors.TOPIC_AUTHORIZATION_FAILED) return new BrokerError(view.errorCode, `topic ${topic}`)
    const isReplaced = view?.errorCode === Errors.NONE && view.topicId !== topicId
    if (isReplaced || view?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION)
      return new BrokerError(Errors.UNKNOWN_TOPIC_ID, `topic ${topic}`, "it is deleted")
    if (nowMs < endMs) return undefined
    const why = failure === undefined ? "" : `: ${failure.message}`
    const late = new TimeoutError(`no leader of ${topic}-${partition} has confirmed in time${why}`, failure)
    return denialOf(this.cluster.failure) ?? late
  }

  /** All calls have the same broker, group and member. */
  async #request(calls: readonly Call[], sentMs: number): Promise<void> {
    const nodeId = calls[0]!.sentTo!
    const { groupId, memberId } = calls[0]!.order
    // A group can forbid renewals, and the broker then refuses their whole part.
    const parts = [...groupBy(calls, ({ order }) => `${order.topicId} ${order.partition} ${order.action}`).values()]
    const partitions = parts.map((part) => ({
      topicId: part[0]!.order.topicId,
      partition: part[0]!.order.partition,
      jobs: part.map(({ order: { offset, deliveryCount, action, delayMs = 0, report } }) => {
        const isCause = typeof report === "string"
        return {
          offset,
          deliveryCount,
          action: jobActions[action],
          delayMs: Math.ceil(delayMs),
          isReported: report !== undefined && !isCause,
          report: isCause ? Buffer.from(report) : (report ?? null),
        }
      }),
    }))
    let response: ResponseOf<typeof settleJobs>
    try {
      const connection = this.cluster.broker(nodeId, this.#lane)!
      const timeoutMs = this.cluster.options.requestTimeoutMs
      const hasMoved = () =>
        this.cluster.hasOtherLeader(
          nodeId,
          parts.map((part) => part[0]!.order),
        )
      const answer = await connection.request(settleJobs, { groupId, memberId, partitions }, { timeoutMs, hasMoved })
      response = answer.response
      answer.release()
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return this.#refused(calls, nodeId, denialOf(error) ?? new ConnectionError(error.message, error))
    }
    if (response.errorCode !== Errors.NONE)
      return this.#refused(calls, nodeId, new BrokerError(response.errorCode, `group ${groupId}`))
    const lockEndMs = sentMs + response.lockMs
    for (const [index, part] of parts.entries()) {
      const { errorCode, outcomes } = response.partitions[index] ?? { errorCode: Errors.UNKNOWN_SERVER_ERROR }
      const { topic, partition } = part[0]!.order
      if (errorCode !== Errors.NONE) this.#refused(part, nodeId, new BrokerError(errorCode, `${topic}-${partition}`))
      else
        for (const [at, call] of part.entries()) {
          this.#calls.delete(call)
          call.resolve({ outcome: outcomeNames.get(outcomes?.[at]) ?? "lost", lockEndMs })
        }
    }
  }

  #refused(calls: readonly Call[], nodeId: number, error: ClientError): void {
    if (this.#isClosed) return
    for (const call of calls) {
      if (call.sentTo !== nodeId) continue
      call.sentTo = undefined
      call.failure = error
      if (!error.retriable && !passingErrors.has(error.code)) this.#fail(call, error)
    }
    this.cluster.refresh()
  }

  #fail(call: Call, error: ClientError): void {
    this.#calls.delete(call)
    call.reject(error)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#lingering?.cancel()
    for (const call of this.#calls) this.#fail(call, new ClosedError("the queue"))
    this.cluster.closeLane(this.#lane)
  }
}
