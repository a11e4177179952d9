/**
 * Finds out what the brokers of a cluster can do beyond Apache Kafka.
 *
 * Apache Kafka closes the connection after an unknown API key, so a feature asks here before it sends one. Brokers
 * answer with tagged fields of DescribeCluster. One field stands for all features that were released with it, and only
 * `capabilitiesOf` knows which these are.
 */
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { describeCluster } from "../../core/protocol/messages/describe-cluster.js"
import { type Call, outcome, type Routing } from "../admin/routing.js"
import type { Cluster } from "./cluster.js"
import { BrokerError } from "../errors.js"

export interface Capabilities {
  /** Settings have the effects that Ottla documents. False also for releases of Ottla before exact mirrors. */
  readonly isOttla: boolean
  /** The broker answers DescribeLoad. */
  readonly describesLoad: boolean
  /** The broker answers DescribeConditions. */
  readonly describesConditions: boolean
  /** The broker has exact mirrors and read-only topics. */
  readonly hasExactMirrors: boolean
  /** The broker reports the tiered storage of its partitions. */
  readonly describesRemoteLogs: boolean
  /** The broker stores the definitions of queues and counts their jobs. */
  readonly hasQueues: boolean
  /** The broker applies unique jobs, limits and pauses of queues. */
  readonly hasQueueRules: boolean
  /** The broker stores idempotency keys. */
  readonly hasSyncKey: boolean
  /** The broker passes requests of other nodes to its HTTP API. */
  readonly forwardsHttp: boolean
}

type Answer = Pick<
  ResponseOf<typeof describeCluster>,
  "describesLoad" | "describesConditions" | "hasQueues" | "hasQueueRules" | "forwardsHttp"
>

export const capabilityQuestion = {
  includeClusterAuthorizedOperations: false,
  includeFencedBrokers: false,
  asksForLoad: true,
}

/** For a caller that needs other fields of DescribeCluster too. Its request must set `asksForLoad`. */
export const capabilitiesOf = ({
  describesLoad,
  describesConditions,
  hasQueues,
  hasQueueRules,
  forwardsHttp,
}: Answer): Capabilities => ({
  isOttla: describesLoad,
  describesLoad,
  describesConditions,
  hasExactMirrors: describesLoad,
  describesRemoteLogs: describesLoad,
  hasQueues,
  hasQueueRules,
  hasSyncKey: hasQueues,
  forwardsHttp,
})

export const noCapabilities = capabilitiesOf({
  describesLoad: false,
  describesConditions: false,
  hasQueues: false,
  hasQueueRules: false,
  forwardsHttp: false,
})

const isUnsupported = (error: unknown): boolean =>
  error instanceof BrokerError && error.errorCode === Errors.UNSUPPORTED_VERSION

/** Asks any broker, with retries. A broker without DescribeCluster has no capability. Errors: ClientError. */
export const clusterCapabilities = (routing: Routing, call: Call): Promise<Capabilities> =>
  routing
    .one(call, async () => {
      const answer = await routing.any(describeCluster, capabilityQuestion, call)
      return outcome(answer.errorCode, "the cluster", capabilitiesOf(answer), answer.errorMessage)
    })
    .catch((error: unknown) => {
      if (isUnsupported(error)) return noCapabilities
      throw error
    })

/** Asks one broker, once. Without `nodeId`: any broker. Brokers differ during an upgrade. Errors: ClientError. */
export async function brokerCapabilities(routing: Routing, call: Call, nodeId?: number): Promise<Capabilities> {
  const asked =
    nodeId === undefined
      ? routing.any(describeCluster, capabilityQuestion, call)
      : routing.node(nodeId, describeCluster, capabilityQuestion, call)
  return capabilitiesOf(await asked)
}

/** Brokers without a capability are asked again after this time, because they may have been upgraded. */
export const askAgainMs = 10_000
const brokerAnswerMsMax = 2_000

/** Remembers whether all brokers have a capability, for a program that keeps running while they are upgraded. */
export class CapabilityWatch {
  #answer: Promise<boolean> | undefined
  #knownUntilMs = 0

  constructor(
    private readonly cluster: Cluster,
    private readonly capability: keyof Capabilities,
  ) {}

  /** Returns whether all brokers have it. Yes holds until `expireWithin`, no for `askAgainMs`. Errors: ClientError. */
  isEverywhere(): Promise<boolean> {
    const nowMs = this.cluster.env.clock.monotonicMs()
    if (this.#answer !== undefined && nowMs < this.#knownUntilMs) return this.#answer
    this.#knownUntilMs = Number.POSITIVE_INFINITY
    this.#answer = this.#askAll()
    this.#answer.then(
      (isEverywhere) => {
        if (!isEverywhere) this.#knownUntilMs = nowMs + askAgainMs
      },
      () => {
        this.#answer = undefined
      },
    )
    return this.#answer
  }

  /** Lets the answer hold for at most this time from now. */
  expireWithin(delayMs: number): void {
    this.#knownUntilMs = Math.min(this.#knownUntilMs, this.cluster.env.clock.monotonicMs() + delayMs)
  }

  /** Asks each broker. Only a response counts as no, because a broker that closes the connection may have crashed. */
  async #askAll(): Promise<boolean> {
    const { cluster, capability } = this
    const first = await cluster
      .askAny(describeCluster, capabilityQuestion, undefined, "admin")
      .catch((error: unknown) => {
        if (!isUnsupported(error)) throw error
        return undefined
      })
    if (first === undefined || !capabilitiesOf(first)[capability]) return false
    cluster.learn(first.brokers.map((broker) => ({ ...broker, nodeId: broker.brokerId })))
    const answers = await Promise.allSettled(
      first.brokers.map(({ brokerId }) =>
        cluster.ask(brokerId, describeCluster, capabilityQuestion, brokerAnswerMsMax, "admin"),
      ),
    )
    return answers.every((answer) => answer.status === "rejected" || capabilitiesOf(answer.value)[capability])
  }
}
