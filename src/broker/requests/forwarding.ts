/**
 * Forwards requests that only the active controller can answer.
 *
 * A request is sent in an Envelope, without the changes of settings that `config-request-check.ts` answers. The
 * response waits until this broker knows the metadata that it depends on. Source: KIP-590; Kafka's ForwardingManager.
 */
import type { BrokerId } from "../../core/base/ids.js"
import { MalformedError } from "../../core/base/reader.js"
import type { Env } from "../../core/env/env.js"
import { PeerError } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import { addRaftVoter } from "../../core/protocol/messages/add-raft-voter.js"
import { alterClientQuotas } from "../../core/protocol/messages/alter-client-quotas.js"
import { alterConfigs } from "../../core/protocol/messages/alter-configs.js"
import { alterMirror } from "../../core/protocol/messages/alter-mirror.js"
import { alterPartitionReassignments } from "../../core/protocol/messages/alter-partition-reassignments.js"
import { createAcls } from "../../core/protocol/messages/create-acls.js"
import { createPartitions } from "../../core/protocol/messages/create-partitions.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { deleteAcls } from "../../core/protocol/messages/delete-acls.js"
import { createDelegationToken } from "../../core/protocol/messages/create-delegation-token.js"
import { renewDelegationToken } from "../../core/protocol/messages/renew-delegation-token.js"
import { expireDelegationToken } from "../../core/protocol/messages/expire-delegation-token.js"
import { alterUserScramCredentials } from "../../core/protocol/messages/alter-user-scram-credentials.js"
import { deleteTopics } from "../../core/protocol/messages/delete-topics.js"
import { describeQuorum } from "../../core/protocol/messages/describe-quorum.js"
import { electLeaders } from "../../core/protocol/messages/elect-leaders.js"
import { envelope } from "../../core/protocol/messages/envelope.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { listPartitionReassignments } from "../../core/protocol/messages/list-partition-reassignments.js"
import { removeRaftVoter } from "../../core/protocol/messages/remove-raft-voter.js"
import { unregisterBroker } from "../../core/protocol/messages/unregister-broker.js"
import { updateFeatures } from "../../core/protocol/messages/update-features.js"
import type { Sender } from "./access/access.js"
import { machinesIn } from "../metadata/machines.js"
import type { ControllerChannel } from "./controller-channel.js"
import { checkConfigRequest } from "./config-request-check.js"
import { encodeSender } from "./envelope-sender.js"
import type { AlterRequest, LoggerAnswers } from "./log-level-changes.js"
import type { PublishedMetadata } from "./published-metadata.js"
import type { Forwarding } from "./request-dispatch.js"
import type { RequestConnection } from "./services.js"
import type { Identity } from "../../core/security/identity.js"

export const forwardedApis = [
  createTopics,
  deleteTopics,
  createAcls,
  deleteAcls,
  alterConfigs,
  createPartitions,
  createDelegationToken,
  renewDelegationToken,
  expireDelegationToken,
  alterUserScramCredentials,
  electLeaders,
  incrementalAlterConfigs,
  alterPartitionReassignments,
  listPartitionReassignments,
  alterClientQuotas,
  describeQuorum,
  updateFeatures,
  unregisterBroker,
  addRaftVoter,
  removeRaftVoter,
  alterMirror,
] as const

export interface ForwardingOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly channel: Pick<ControllerChannel, "request">
  readonly metadata: PublishedMetadata
  /** Resolves when this broker has applied all published metadata. */
  readonly applied: () => Promise<void>
  /** Why this broker cannot use these changes of its settings. */
  settingsProblem(changes: ReadonlyMap<string, string | null>, sender: Identity): Promise<string | undefined>
  changeLogLevel(request: AlterRequest, sender: Omit<Sender, "api">): Promise<LoggerAnswers>
  /** `controller.socket.timeout.ms` */
  readonly timeoutMs: number
  readonly withoutControllerMs: () => number
}

/** How long a response waits until this broker has its metadata. */
export const metadataWaitMs = 2000
/** Longer than an election. After it, the client should try a broker that may still reach the controller. */
const cutOffWaitMs = 6000

export function forwarding(options: ForwardingOptions): Forwarding {
  const { env, nodeId, channel, metadata, applied, timeoutMs } = options
  const givesUp = (waitedMs: number): boolean =>
    machinesIn(metadata.image).count > 1 && Math.min(waitedMs, options.withoutControllerMs()) > cutOffWaitMs
  const forward = async (request: Buffer, connection: RequestConnection): Promise<Buffer | undefined> => {
    // With this id the controller recognizes a repeated request.
    const requestId = env.random.uuid()
    try {
      const { errorCode, responseData, metadataOffset } = await channel.request(
        envelope,
        {
          requestData: request,
          ...encodeSender(connection.identity),
          requestId,
        },
        { timeoutMs, givesUp },
      )
      if (errorCode === Errors.CLUSTER_AUTHORIZATION_FAILED)
        env.log.log("warn", "the controller refuses forwarded requests; the principal of this node needs ClusterAction")
      if (errorCode !== Errors.NONE || responseData === null) return undefined
      // R7: a confirmed change is visible in every later request to this broker.
      await metadata.until((image) => image.offset >= metadataOffset, metadataWaitMs)
      await applied()
      return responseData
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      env.log.log("warn", "a request could not be forwarded to the controller", { reason: error.message })
      return undefined
    }
  }
  return {
    apis: forwardedApis,
    forward: async (request, connection) => {
      const { identity } = connection
      const checked = await checkConfigRequest(
        request,
        nodeId,
        (changes) => options.settingsProblem(changes, identity),
        (asked) => options.changeLogLevel(asked, { identity, clientId: request.header.clientId }),
      ).catch((error: unknown) => {
        // A malformed request is forwarded, and the controller refuses it.
        if (error instanceof MalformedError) return undefined
        throw error
      })
      if (checked === undefined) return forward(request.bytes, connection)
      const answer = checked.request && (await forward(checked.request, connection))
      return checked.request !== undefined && answer === undefined ? undefined : checked.complete(answer)
    },
  }
}
