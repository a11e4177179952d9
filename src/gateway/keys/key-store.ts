/**
 * Brings the entries of a caller's idempotency keys to their coordinators. While a broker of the cluster has no
 * SyncKey, they stay in the memory of this gateway.
 */
import { createHash } from "node:crypto"
import type { Cluster, Lane } from "../../client/cluster.js"
import { BrokerError } from "../../client/errors.js"
import { coordinatorPartition } from "../../coordinator/coordinator-key.js"
import type { KeyRequest, KeyResponse, KeyTable } from "../../coordinator/keys/key-table.js"
import { checkKey, tooManyKeys } from "../../http/idempotency.js"
import { Errors } from "../../protocol/errors.js"
import { describeCluster } from "../../protocol/messages/describe-cluster.js"
import { syncKey } from "../../protocol/messages/sync-key.js"
import { inDoubt, KeyHistory } from "./key-history.js"
import { askBroker, stepMsMax, withRetries } from "./retries.js"

/** For the keys of all callers in the memory of a gateway. */
const localBytesMax = 256 << 20
/** Brokers without SyncKey are asked again after this time, because they may have been upgraded. */
const unsupportedMs = 10_000
const supportTimeoutMs = 2_000
const localWarning =
  "the brokers cannot store idempotency keys, so a key holds only at this gateway and until its restart. Send a " +
  "repeated request to the same gateway"

export class KeyStore {
  readonly #lane: Lane
  #leaders: readonly number[] = []
  #isSupported: Promise<boolean> | undefined
  #supportKnownUntilMs = 0

  constructor(
    private readonly cluster: Cluster,
    private readonly local: KeyTable,
    /** Separates the callers in `local`. Brokers use the principal. */
    private readonly owner: string,
  ) {
    this.#lane = cluster.ownLane()
  }

  /** Reads what earlier requests with the key have done. Errors: Problem. */
  async open(path: string, given: string): Promise<KeyHistory> {
    checkKey(given)
    const key = digestOf(`${path} ${given}`)
    const localKey = digestOf(`${this.owner} ${key}`)
    for (const record of this.local.expired()) this.local.replay(record)
    try {
      const isLocal = this.local.has(localKey) || !(await withRetries(this.cluster, () => this.#support()))
      if (isLocal && this.local.bytes === 0) this.cluster.env.log.log("warn", localWarning, {})
      const history = new KeyHistory((request) =>
        isLocal
          ? this.#syncHere({ ...request, key: localKey })
          : withRetries(this.cluster, () => this.#sync({ ...request, key })),
      )
      await history.read()
      return history
    } catch (error) {
      const isRefused = error instanceof BrokerError
      throw isRefused ? error : inDoubt(error)
    }
  }

  async #syncHere(request: KeyRequest): Promise<KeyResponse> {
    const { records, response } = this.local.decide(request, this.local.bytes / localBytesMax)
    if (response.errorCode !== Errors.NONE) throw tooManyKeys("this gateway")
    for (const record of records) this.local.replay(record)
    return response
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
      // The broker may have returned to an older version.
      this.#supportKnownUntilMs = Math.min(this.#supportKnownUntilMs, cluster.env.clock.monotonicMs() + stepMsMax)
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

  #support(): Promise<boolean> {
    const nowMs = this.cluster.env.clock.monotonicMs()
    if (this.#isSupported !== undefined && nowMs < this.#supportKnownUntilMs) return this.#isSupported
    this.#supportKnownUntilMs = Number.POSITIVE_INFINITY
    this.#isSupported = this.#askSupport()
    this.#isSupported.then(
      (isSupported) => {
        if (!isSupported) this.#supportKnownUntilMs = nowMs + unsupportedMs
      },
      () => {
        this.#isSupported = undefined
      },
    )
    return this.#isSupported
  }

  /** Only a response counts as no. A broker that closes the connection may have crashed. */
  async #askSupport(): Promise<boolean> {
    const { cluster } = this
    const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false, asksForLoad: true }
    const first = await cluster.askAny(describeCluster, request, undefined, "admin").catch((error: unknown) => {
      if (!(error instanceof BrokerError) || error.errorCode !== Errors.UNSUPPORTED_VERSION) throw error
    })
    // Every broker that has queues has SyncKey.
    if (first?.hasQueues !== true) return false
    cluster.learn(first.brokers.map((broker) => ({ ...broker, nodeId: broker.brokerId })))
    const answers = await Promise.allSettled(
      first.brokers.map(({ brokerId }) => cluster.ask(brokerId, describeCluster, request, supportTimeoutMs, "admin")),
    )
    return answers.every((answer) => answer.status === "rejected" || answer.value.hasQueues)
  }
}

const digestOf = (text: string): string => createHash("sha256").update(text).digest("base64")
