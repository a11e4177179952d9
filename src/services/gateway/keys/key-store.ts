/**
 * Brings the entries of a caller's idempotency keys to their coordinators. Apache Kafka has no SyncKey, so
 * there they go to a topic.
 */
import { createHash } from "node:crypto"
import { brokerCapabilities } from "../../../client/cluster/capabilities.js"
import type { Cluster, Lane } from "../../../client/cluster/cluster.js"
import { BrokerError } from "../../../client/errors.js"
import { coordinatorPartition } from "../../../core/base/coordinator-key.js"
import { keyLifeMs, type KeyRequest, type KeyResponse } from "../../../core/protocol/key-table.js"
import { checkKey, tooManyKeys } from "../../../core/http/idempotency.js"
import { Problem } from "../../../core/http/problem.js"
import { Errors } from "../../../core/protocol/errors.js"
import { syncKey } from "../../../core/protocol/messages/sync-key.js"
import { inDoubt, KeyHistory } from "./key-history.js"
import { type KeyLog, keyLogTopic } from "./key-log.js"
import type { KeyTopic } from "./key-topic.js"
import { askBroker, stepMsMax, withRetries } from "./retries.js"
import { askAgainMs, SyncKeySupport } from "./sync-key-support.js"

/** A key that only one gateway knows would let another one store the repeated request again. */
const keysRefused = (reason: string): Problem =>
  new Problem({
    status: 403,
    slug: "not-allowed",
    title: "The topic of idempotency keys cannot be used",
    field: "header Idempotency-Key",
    detail: `the topic ${keyLogTopic} cannot be used: ${reason}`,
    remedy: "create this topic, and allow the caller Read and Write on it",
    kafka: "TOPIC_AUTHORIZATION_FAILED",
  })

/** The keys of all callers, for brokers without SyncKey. */
export interface GatewayKeys {
  readonly log: KeyLog
  /** The monotonic time until which `log` may have keys. Infinite until the brokers are known to have SyncKey. */
  topicUsedUntilMs: number
}

type Sync = ConstructorParameters<typeof KeyHistory>[0]

async function historyOf(sync: Sync): Promise<KeyHistory> {
  const history = new KeyHistory(sync)
  await history.read()
  return history
}

export class KeyStore {
  readonly #lane: Lane
  readonly #syncKey: SyncKeySupport
  #leaders: readonly number[] = []

  constructor(
    private readonly cluster: Cluster,
    private readonly topic: KeyTopic,
    private readonly shared: GatewayKeys,
    /** Separates the callers in `shared`. Brokers use the principal. */
    private readonly identity: string,
  ) {
    this.#lane = cluster.ownLane()
    this.#syncKey = new SyncKeySupport(cluster.env.clock, async () => (await brokerCapabilities(cluster)).isOttla)
  }

  /** Reads what earlier requests with the key have done. Errors: Problem. */
  async open(path: string, given: string): Promise<KeyHistory> {
    checkKey(given)
    try {
      return await this.#open(digestOf(`${path} ${given}`))
    } catch (error) {
      const isRefused = error instanceof BrokerError || error instanceof Problem
      throw isRefused ? error : inDoubt(error)
    }
  }

  /** Chooses the place of a key, once for a request, and reads its history. A key stays where it has begun. */
  async #open(key: string): Promise<KeyHistory> {
    const { cluster, topic } = this
    const { log } = this.shared
    const ownKey = digestOf(`${this.identity} ${key}`)
    const inTopic: Sync = (request) => log.sync(topic, { ...request, key: ownKey })
    if (await withRetries(cluster, () => this.#syncKey.isPresent())) {
      const earlier = (await this.#mayBeInTopic(ownKey)) ? await historyOf(inTopic) : undefined
      if (earlier?.isEmpty === false) return earlier
      return historyOf((request) => withRetries(cluster, () => this.#sync({ ...request, key })))
    }
    this.shared.topicUsedUntilMs = Number.POSITIVE_INFINITY
    const reason = log.has(ownKey) ? undefined : await withRetries(cluster, () => topic.refusal())
    if (reason !== undefined) throw keysRefused(reason)
    return historyOf(inTopic)
  }

  /** After Ottla has taken the place of Apache Kafka, the topic has keys until they expire. */
  async #mayBeInTopic(key: string): Promise<boolean> {
    const { shared, cluster, topic } = this
    const nowMs = cluster.env.clock.monotonicMs()
    shared.topicUsedUntilMs = Math.min(shared.topicUsedUntilMs, nowMs + askAgainMs + keyLifeMs)
    if (nowMs >= shared.topicUsedUntilMs) return false
    if (await withRetries(cluster, () => topic.isReadable())) await shared.log.catchUp(topic.lookup)
    return shared.log.has(key)
  }

  async #sync(request: KeyRequest): Promise<KeyResponse> {
    const { cluster } = this
    const leader = this.#leaders[coordinatorPartition(request.key, this.#leaders.length)]
    const asked =
      leader === undefined
        ? cluster.askAny(syncKey, request, undefined, this.#lane)
        : askBroker(cluster, leader, this.#lane, syncKey, request)
    const response = await asked.catch((error: unknown) => {
      this.#leaders = []
      // Apache Kafka may have taken the place of the brokers.
      this.#syncKey.expireWithin(stepMsMax)
      throw error
    })
    if (response.errorCode === Errors.NONE) return response
    if (response.errorCode === Errors.THROTTLING_QUOTA_EXCEEDED)
      throw tooManyKeys("a broker (ottla.idempotency.keys.bytes.max)")
    // A broker that is cut off still names itself.
    const isStuck = response.leaders[coordinatorPartition(request.key, response.leaders.length)] === leader
    this.#leaders = isStuck ? [] : response.leaders
    throw new BrokerError(response.errorCode, "the Idempotency-Key")
  }
}

const digestOf = (text: string): string => createHash("sha256").update(text).digest("base64")
