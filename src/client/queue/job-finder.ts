/**
 * Sends FindJobs requests for all waiters of a client. A broker has one request of a group at a time, and the questions
 * that come meanwhile share the next one.
 */
import { partitionOfKey } from "../../core/base/murmur2.js"
import { PeerError } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import { findJobs, type JobStateName, jobStates } from "../../core/protocol/messages/queue-jobs.js"
import type { Cluster, Lane } from "../cluster/cluster.js"
import { denialOf } from "../connections/denial.js"
import { BrokerError, ClientError, ClosedError, ConnectionError } from "../errors.js"
import { refuseOtherBrokers } from "./rules.js"

/** Where a waiter has asked, and what FindJobs needs from the earlier responses. */
export interface JobPlace {
  readonly topicId: string
  readonly partition: number
  readonly logEnd: number
  readonly awaited: number
}

export interface JobQuestion {
  readonly group: string
  readonly topic: string
  readonly key: Uint8Array
  readonly place: JobPlace | undefined
}

export interface FoundJob {
  readonly state: JobStateName
  readonly value: Buffer | null
  /** -1 or absent: unknown. */
  readonly attempts?: number
  readonly notBeforeMs?: number
  readonly isFromOutbox?: boolean
  readonly isDeclined?: boolean
  /** What holds up the answer or the job. */
  readonly obstacle: string | null
  /** For the next question of this waiter. */
  readonly place: JobPlace | undefined
}

interface Call extends JobQuestion, Pick<PromiseWithResolvers<FoundJob>, "resolve" | "reject"> {
  readonly place: JobPlace
}

const jobsPerRequestMax = 1_000
const stateNames = Object.keys(jobStates) as JobStateName[]

export class JobFinder {
  readonly #closed = new AbortController()
  readonly #lane: Lane
  /** By broker and group, while a request is in flight. */
  readonly #waiting = new Map<string, Call[]>()
  #isOttla: Promise<void> | undefined

  constructor(readonly cluster: Cluster) {
    this.#lane = cluster.ownLane()
  }

  get closed(): AbortSignal {
    return this.#closed.signal
  }

  /** Asks once. Errors: ClientError, which is retriable if the question should be repeated. */
  async ask(question: JobQuestion): Promise<FoundJob> {
    const { cluster } = this
    const { group, topic, key } = question
    this.closed.throwIfAborted()
    await (this.#isOttla ??= refuseOtherBrokers(cluster, "the states and results of jobs").catch((error: unknown) => {
      this.#isOttla = undefined
      throw error
    }))
    const view = cluster.topic(topic)
    if (view?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION)
      return { state: "unknown", value: null, obstacle: `there is no topic ${topic}`, place: undefined }
    if (view === undefined || view.errorCode !== Errors.NONE || view.partitions.length === 0)
      throw (
        denialOf(cluster.failure) ?? new BrokerError(view?.errorCode || Errors.LEADER_NOT_AVAILABLE, `topic ${topic}`)
      )
    const { topicId } = view
    // A waiter stays with its job when the topic gets more partitions.
    const place =
      question.place?.topicId === topicId
        ? question.place
        : { topicId, partition: partitionOfKey(key, view.partitions.length), logEnd: -1, awaited: -1 }
    const leaderId = view.partitions[place.partition]?.leaderId ?? -1
    if (cluster.addressOf(leaderId) === undefined) {
      cluster.refresh()
      throw new BrokerError(Errors.LEADER_NOT_AVAILABLE, `${topic}-${place.partition}`)
    }
    const { promise, resolve, reject } = Promise.withResolvers<FoundJob>()
    const calls = this.#waiting.getOrInsertComputed(`${leaderId} ${group}`, (name) => {
      cluster.env.timers.soon(() => void this.#sendAll(leaderId, name))
      return []
    })
    calls.push({ group, topic, key, place, resolve, reject })
    return promise
  }

  async #sendAll(nodeId: number, name: string): Promise<void> {
    for (const waiting = this.#waiting.get(name)!; waiting.length > 0;) {
      const calls = waiting.splice(0, jobsPerRequestMax)
      await this.#request(nodeId, calls).catch((error: unknown) => {
        const failure =
          error instanceof PeerError ? (denialOf(error) ?? new ConnectionError(error.message, error)) : error
        // The others were meant for the same broker, which may no longer be their leader.
        this.#refuse([...calls, ...waiting.splice(0)], failure)
      })
    }
    this.#waiting.delete(name)
  }

  async #request(nodeId: number, calls: readonly Call[]): Promise<void> {
    const { cluster } = this
    const { group } = calls[0]!
    this.closed.throwIfAborted()
    const parts = [...Map.groupBy(calls, ({ place }) => `${place.topicId} ${place.partition}`).values()]
    const places = parts.map(([first]) => ({ topic: first!.topic, ...first!.place }))
    const partitions = parts.map((part, at) => ({
      ...places[at]!,
      jobs: part.map(({ key, place }) => ({ key, ...place })),
    }))
    const limits = {
      timeoutMs: cluster.options.requestTimeoutMs,
      hasMoved: () => cluster.hasOtherLeader(nodeId, places),
    }
    const connection = cluster.broker(nodeId, this.#lane)
    if (connection === undefined) throw new ConnectionError(`broker ${nodeId} has left the cluster`)
    const answer = await connection.request(findJobs, { groupId: group, partitions }, limits)
    const { errorCode, errorMessage, partitions: found } = answer.response
    for (const [index, part] of parts.entries()) {
      const own = found[index] ?? { errorCode: errorCode || Errors.UNKNOWN_SERVER_ERROR, errorMessage }
      if (!("jobs" in own) || own.jobs.length !== part.length) {
        this.#refuse(part, new BrokerError(own.errorCode, `the queue ${group}`, own.errorMessage))
        continue
      }
      for (const [at, { place, resolve }] of part.entries()) {
        const { state, offset, value, ...details } = own.jobs[at]!
        const logEnd = place.logEnd < 0 ? own.logEnd : place.logEnd
        const next = { ...place, logEnd, awaited: place.awaited < 0 ? offset : place.awaited }
        resolve({
          ...details,
          state: stateNames[state] ?? "again",
          value: value && Buffer.from(value),
          obstacle: own.obstacle,
          place: next,
        })
      }
    }
    answer.release()
  }

  #refuse(calls: readonly Call[], error: unknown): void {
    if (error instanceof ClientError && error.retriable) this.cluster.refresh()
    for (const { reject } of calls) reject(this.closed.reason ?? error)
  }

  close(): void {
    this.#closed.abort(new ClosedError("the client"))
    this.cluster.closeLane(this.#lane)
  }
}
