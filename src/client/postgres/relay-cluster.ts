/** Asks which cluster a relay would send to, and decides whether the outbox belongs to it. */
import { Errors } from "../../core/protocol/errors.js"
import { describeCluster } from "../../core/protocol/messages/describe-cluster.js"
import { capabilityQuestion } from "../cluster/capabilities.js"
import type { ClientCore } from "../core.js"
import { BrokerError } from "../errors.js"

export interface ClusterIdentity {
  readonly clusterId: string
  /** It is `ottla dev` or a test broker. */
  readonly isTemporary: boolean
}

const answerMsMax = 5000

/** The result is not remembered, because another cluster can get the same address. Errors: ClientError. */
export async function clusterOf(client: ClientCore): Promise<ClusterIdentity> {
  try {
    const answer = await client.cluster.askAny(describeCluster, capabilityQuestion, answerMsMax, "admin")
    if (answer.errorCode !== Errors.NONE) throw new BrokerError(answer.errorCode, "the cluster")
    return answer
  } catch (error) {
    if (!(error instanceof BrokerError) || error.errorCode !== Errors.UNSUPPORTED_VERSION) throw error
    return { ...(await client.impatientAdmin({ timeout: answerMsMax }).describeCluster()), isTemporary: false }
  }
}

/** Undefined: the relay may send. */
export const refusalOf = (owner: string | undefined, { clusterId }: ClusterIdentity): string | undefined =>
  owner === undefined || owner === clusterId
    ? undefined
    : `the outbox belongs to the cluster ${owner}, but this client uses ${clusterId}. The rows wait, so that they do not reach the wrong cluster. If the service has moved, or the brokers have lost their data, call store.moveRelay() once`
