/** Lists the brokers of a cluster, and finds out what they support and allow, without causing an error in their log. */
import { allows } from "../../../client/admin/diagnosis/inquirer.js"
import { type Capabilities, capabilitiesOf, noCapabilities } from "../../../client/cluster/capabilities.js"
import type { Cluster } from "../../../client/cluster/cluster.js"
import { accept } from "../../../client/cluster/routing.js"
import { BrokerError } from "../../../client/errors.js"
import { Errors } from "../../../core/protocol/errors.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { askAny } from "./ask.js"

export interface BrokerList {
  /** The running brokers, in ascending order. */
  readonly ids: readonly number[]
  readonly capabilities: Capabilities
  readonly mayDescribeCluster: boolean
}

/** Errors: ClientError. */
export async function listBrokers(cluster: Cluster): Promise<BrokerList> {
  const { brokers, capabilities, clusterAuthorizedOperations } = await described(cluster)
  cluster.learn(brokers)
  return {
    ids: brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b),
    capabilities,
    mayDescribeCluster: allows(clusterAuthorizedOperations, "describe"),
  }
}

async function described(cluster: Cluster) {
  try {
    const request = { includeClusterAuthorizedOperations: true, includeFencedBrokers: false, asksForLoad: true }
    const answer = await askAny(cluster, describeCluster, request)
    accept(answer.errorCode, "the brokers of the cluster", answer.errorMessage)
    return {
      ...answer,
      capabilities: capabilitiesOf(answer),
      brokers: answer.brokers.map((each) => ({ ...each, nodeId: each.brokerId })),
    }
  } catch (error) {
    if (!(error instanceof BrokerError) || error.errorCode !== Errors.UNSUPPORTED_VERSION) throw error
    // Brokers without KIP-700.
    const { brokers } = await askAny(cluster, metadata, metadata.request.create({ topics: [] }))
    return { brokers, capabilities: noCapabilities, clusterAuthorizedOperations: -1 }
  }
}
