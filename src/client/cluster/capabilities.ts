/**
 * Finds out what the brokers of a cluster can do beyond Apache Kafka.
 *
 * Apache Kafka closes the connection after an unknown API key, so a feature asks here before it sends one. Brokers
 * answer with tagged fields of DescribeCluster.
 */
import { Errors } from "../../core/protocol/errors.js"
import { describeCluster } from "../../core/protocol/messages/describe-cluster.js"
import { type Call, outcome, type Routing } from "./routing.js"
import type { Cluster } from "./cluster.js"
import { BrokerError } from "../errors.js"

export interface Capabilities {
  /** The broker answers Ottla's own requests, and settings have the effects that Ottla documents. */
  readonly isOttla: boolean
  /** The broker passes requests of other nodes to its HTTP API. */
  readonly forwardsHttp: boolean
}

export const capabilityQuestion = {
  includeClusterAuthorizedOperations: false,
  includeFencedBrokers: false,
  asksForLoad: true,
}

/** For a caller that needs other fields of DescribeCluster too. Its request must set `asksForLoad`. */
export const capabilitiesOf = ({ isOttla, forwardsHttp }: Capabilities): Capabilities => ({ isOttla, forwardsHttp })

export const noCapabilities: Capabilities = { isOttla: false, forwardsHttp: false }

/** A broker without DescribeCluster has no capability. */
function noneIfUnsupported(error: unknown): Capabilities {
  if (!(error instanceof BrokerError) || error.errorCode !== Errors.UNSUPPORTED_VERSION) throw error
  return noCapabilities
}

/** Asks any broker, once. Errors: ClientError. */
export const brokerCapabilities = (cluster: Cluster): Promise<Capabilities> =>
  cluster.askAny(describeCluster, capabilityQuestion, undefined, "admin").then(capabilitiesOf, noneIfUnsupported)

/** Asks any broker, with retries. Errors: ClientError. */
export const clusterCapabilities = (routing: Routing, call: Call): Promise<Capabilities> =>
  routing
    .one(call, async () => {
      const answer = await routing.any(describeCluster, capabilityQuestion, call)
      return outcome(answer.errorCode, "the cluster", capabilitiesOf(answer), answer.errorMessage)
    })
    .catch(noneIfUnsupported)
