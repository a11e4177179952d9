/**
 * Tells Ottla's brokers that a share group is a queue, so that they keep its jobs and store its dead letters.
 *
 * A worker also runs without the definition: with Apache Kafka, and while there is no controller. It sends the
 * definition again from time to time, which changes nothing if the brokers have it.
 */
import { pause } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { describeCluster } from "../../core/protocol/messages/describe-cluster.js"
import { defineQueue as defineApi, queueAttemptsMax } from "../../core/protocol/messages/queue-definitions.js"
import { outcome, Routing } from "../admin/routing.js"
import { inBackground } from "../background.js"
import { capabilityQuestion } from "../cluster/capabilities.js"
import type { Cluster } from "../cluster/cluster.js"
import { BrokerError, ClientError, ConnectionError } from "../errors.js"

export interface QueueDefinition {
  readonly group: string
  readonly topics: readonly string[]
  /** Further topics, which are read from their start whatever the group's setting is. They need not exist. */
  readonly retryTopics?: readonly string[] | undefined
  /** Undefined: the one that the queue has, at first `GROUP.dead-letters`. */
  readonly deadLetterTopic?: string | undefined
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
/** The member reports these when it joins, or they mean that the brokers have no queues. */
const silentErrors: readonly number[] = [
  Errors.UNSUPPORTED_VERSION,
  Errors.GROUP_ID_NOT_FOUND,
  Errors.GROUP_AUTHORIZATION_FAILED,
  Errors.TOPIC_AUTHORIZATION_FAILED,
]

/** Undefined: the brokers have not stored the definition. Errors: retriable ones of the admin client. */
export async function defineQueue(
  cluster: Cluster,
  { group: groupId, topics, retryTopics = [], deadLetterTopic = "", attempts = 0, keepsIsolation }: QueueDefinition,
  signal: AbortSignal,
  isRepeated = false,
): Promise<DefinedQueue | undefined> {
  const routing = new Routing(cluster.env, cluster, callTimeoutMs)
  const call = routing.begin({ signal })
  const request = {
    groupId,
    topics: [...new Set([...topics, ...retryTopics])].map((name) => ({ name, fromStart: retryTopics.includes(name) })),
    deadLetterTopic,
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
    if (!silentErrors.includes(error.errorCode)) cluster.env.log.log("warn", line, { groupId, error: error.message })
    return undefined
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

  constructor(
    private readonly cluster: Cluster,
    definition: QueueDefinition,
    private readonly signal: AbortSignal,
  ) {
    this.#definition = definition
  }

  /** Adds `more` to the definition, also for later calls. Result and errors: as `defineQueue`. */
  async define(more: Partial<QueueDefinition> = {}): Promise<DefinedQueue | undefined> {
    this.#definition = { ...this.#definition, ...more }
    const defined = await defineQueue(this.cluster, this.#definition, this.signal)
    this.#wasStored = defined !== undefined
    if (!this.#isRepeating) inBackground(this.cluster.env, "it defined a queue", this.#repeat())
    return defined
  }

  async #repeat(): Promise<void> {
    const { cluster, signal } = this
    this.#isRepeating = true
    for (;;) {
      await pause(cluster.env.timers, repeatMs, signal)
      if (signal.aborted) return
      const defined = await defineQueue(cluster, this.#definition, signal, this.#wasStored).catch((error: unknown) => {
        if (!(error instanceof ClientError) && !signal.aborted) throw error
      })
      this.#wasStored ||= defined !== undefined
    }
  }
}
