/**
 * Tells Ottla's brokers that a share group is a queue, so that they keep its jobs and store its dead letters.
 *
 * The definition also makes a new queue start at its first job. Without one, as with Apache Kafka, a setting of the
 * group does that. A worker sends the definition again from time to time, which changes nothing if the brokers have it.
 */
import { pause } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { describeCluster } from "../../core/protocol/messages/describe-cluster.js"
import { defineQueue as defineApi, queueAttemptsMax } from "../../core/protocol/messages/queue-definitions.js"
import type { Admin } from "../admin/admin.js"
import { outcome, Routing } from "../cluster/routing.js"
import { inBackground } from "../background.js"
import { capabilityQuestion } from "../cluster/capabilities.js"
import type { Cluster } from "../cluster/cluster.js"
import { BrokerError, ClientError, ConnectionError } from "../errors.js"
import { hasOwn, resetSetting, startAtFirstJob } from "./new-queue.js"

export interface QueueDefinition {
  readonly group: string
  readonly topics: readonly string[]
  /** Further topics, which are read from their start whatever the group's setting is. They need not exist. */
  readonly retryTopics?: readonly string[] | undefined
  /** Undefined: the one that the queue has, at first `GROUP.dead-letters`. */
  readonly deadLetterTopic?: string | undefined
  /** A function of the worker chooses the topics of dead letters. */
  readonly choosesLetterTopics?: boolean | undefined
  /** The brokers allow the highest number that a worker has named, and one more delivery. */
  readonly attempts?: number | undefined
  /** The program has chosen an isolation level. Otherwise a new queue becomes `read_committed`. */
  readonly keepsIsolation?: boolean | undefined
}

export interface DefinedQueue {
  /** The group was no queue before. */
  readonly isNew: boolean
}

const callTimeoutMs = 20_000
/** How long a worker waits until the other brokers know a changed definition. */
const spreadMsMax = 2500
const repeatMs = 60_000
/** The member reports these when it joins. */
const memberErrors: readonly number[] = [
  Errors.GROUP_ID_NOT_FOUND,
  Errors.GROUP_AUTHORIZATION_FAILED,
  Errors.TOPIC_AUTHORIZATION_FAILED,
]

/**
 * Returns the reason if the brokers have not stored the definition. With `fromStart`, the topics that the queue has not
 * named before are read from their start. Errors: retriable ones of the admin client.
 */
async function defineQueue(
  cluster: Cluster,
  definition: QueueDefinition,
  { fromStart, isRepeated }: { readonly fromStart: boolean; readonly isRepeated: boolean },
  signal: AbortSignal,
): Promise<DefinedQueue | BrokerError> {
  const { group: groupId, topics, retryTopics = [], deadLetterTopic = "", attempts = 0, keepsIsolation } = definition
  const isFromStart = (name: string): boolean => fromStart || retryTopics.includes(name)
  const routing = new Routing(cluster.env, cluster, callTimeoutMs)
  const call = routing.begin({ signal })
  const request = {
    groupId,
    topics: [...new Set([...topics, ...retryTopics])].map((name) => ({ name, fromStart: isFromStart(name) })),
    deadLetterTopic,
    choosesLetterTopics: definition.choosesLetterTopics === true,
    isRepeated,
    attempts: Math.min(attempts, queueAttemptsMax),
    keepsIsolation: keepsIsolation === true,
  }
  const what = `the queue ${groupId}`
  const [result] = await routing.byCoordinator([{ groupId }], call, async (nodeId) => {
    // Other brokers close the connection after an unknown API key.
    const { isOttla } = await routing.node(nodeId, describeCluster, capabilityQuestion, call)
    if (!isOttla) throw new BrokerError(Errors.UNSUPPORTED_VERSION, what)
    const answer: ResponseOf<typeof defineApi> = await routing.node(nodeId, defineApi, request, call).catch(asStopped)
    return [outcome(answer.errorCode, what, { ...answer, nodeId })]
  })
  const { error, value } = result!
  if (error !== undefined) {
    if (!(error instanceof BrokerError) || (error.retriable && error.errorCode !== Errors.REQUEST_TIMED_OUT))
      throw error
    const line = "the brokers have not stored the definition of a queue. Until they do, they can give up its jobs"
    if (error.errorCode !== Errors.UNSUPPORTED_VERSION && !memberErrors.includes(error.errorCode))
      cluster.env.log.log("warn", line, { groupId, error: error.message })
    return error
  }
  // A leader that does not know the definition yet would deliver aborted records.
  const others = value.metadataOffset < 0 ? [] : cluster.brokerIds.filter((nodeId) => nodeId !== value.nodeId)
  const awaiting = { ...request, topics: [], awaitedOffset: value.metadataOffset }
  await Promise.allSettled(others.map((nodeId) => cluster.ask(nodeId, defineApi, awaiting, spreadMsMax)))
  return { isNew: value.isNew }
}

/** The broker is known to have the API, so a closed connection means that it has stopped. */
function asStopped(error: unknown): never {
  throw error instanceof BrokerError ? new ConnectionError(error.message) : error
}

/** Keeps the definition of one member's queue at the brokers, until `signal` aborts. */
export class QueueDefiner {
  #definition: QueueDefinition
  #isRepeating = false
  /** Then it does not replace the dead-letter topic that a later worker has named. */
  #wasStored = false
  /** Neither the program nor the group's own setting has chosen a start, so the queue starts at the first job. */
  #fromStart = false
  /** The brokers know where the queue starts. */
  #hasStart = false
  #keepsStart = false
  /** The brokers have stored the definition before. If they lack it now, they have lost their data. */
  #hasBegun = false

  constructor(
    private readonly cluster: Cluster,
    private readonly admin: Admin,
    definition: QueueDefinition,
    private readonly signal: AbortSignal,
  ) {
    this.#definition = definition
  }

  /** The program has chosen a start. Call it before `define`. */
  keepStart(): void {
    this.#keepsStart = true
  }

  /**
   * Adds `more` to the definition, also for later calls. Undefined: the brokers have not stored it. Errors: retriable
   * ones of the admin client; ClientError if the brokers cannot be made to start at the first job.
   */
  async define(more: Partial<QueueDefinition> = {}): Promise<DefinedQueue | undefined> {
    this.#definition = { ...this.#definition, ...more }
    const defined = await this.#send(false)
    this.#wasStored = defined !== undefined
    if (!this.#isRepeating) inBackground(this.cluster.env, "it defined a queue", this.#repeat())
    return defined
  }

  /** Defines the queue with its start again, for brokers that may have lost their data. Errors: as `define`. */
  async restore(): Promise<void> {
    this.#hasStart = false
    await this.#send(this.#wasStored)
  }

  async #send(isRepeated: boolean): Promise<DefinedQueue | undefined> {
    const { cluster, admin, signal } = this
    const { group } = this.#definition
    if (!this.#hasStart) this.#fromStart = !this.#keepsStart && !(await hasOwn(admin, group, resetSetting, signal))
    const how = { fromStart: this.#fromStart || this.#hasBegun, isRepeated }
    const result = await defineQueue(cluster, this.#definition, how, signal)
    const isStored = !(result instanceof BrokerError)
    this.#hasBegun ||= isStored
    if (!isStored && memberErrors.includes(result.errorCode)) return undefined
    if (!isStored && !this.#hasStart && this.#fromStart) await startAtFirstJob(cluster, admin, group, signal)
    this.#hasStart = true
    return isStored ? result : undefined
  }

  async #repeat(): Promise<void> {
    const { cluster, signal } = this
    this.#isRepeating = true
    for (;;) {
      await pause(cluster.env.timers, repeatMs, signal)
      if (signal.aborted) return
      const defined = await this.#send(this.#wasStored).catch((error: unknown) => {
        if (!(error instanceof ClientError) && !signal.aborted) throw error
      })
      this.#wasStored ||= defined !== undefined
    }
  }
}
