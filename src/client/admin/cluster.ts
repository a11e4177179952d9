/** Admin requests about the whole cluster: brokers, the metadata quorum and features. */
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { addRaftVoter } from "../../core/protocol/messages/add-raft-voter.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { describeCluster as describeClusterApi } from "../../core/protocol/messages/describe-cluster.js"
import { describeQuorum as describeQuorumApi } from "../../core/protocol/messages/describe-quorum.js"
import { removeRaftVoter } from "../../core/protocol/messages/remove-raft-voter.js"
import { unregisterBroker as unregisterBrokerApi } from "../../core/protocol/messages/unregister-broker.js"
import { updateFeatures as updateFeaturesApi } from "../../core/protocol/messages/update-features.js"
import { BrokerError } from "../errors.js"
import { type CallOptions, outcome, type Result, results, type Routing } from "../cluster/routing.js"
import type { ValidateOptions } from "./topics.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"
import { refuseUnknownName } from "../options/wrong-values.js"

export interface BrokerDescription {
  readonly id: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
  /** The broker is registered but does not serve clients. */
  readonly isFenced: boolean
}

export interface ClusterDescription {
  readonly clusterId: string
  /** A broker that accepts requests for the controller. */
  readonly controllerId: number
  readonly brokers: readonly BrokerDescription[]
}

export interface QuorumMember {
  readonly id: number
  readonly directoryId: string
  readonly logEndOffset: bigint
  /** Time of the last fetch by the leader's clock. -1: never, or not known. */
  readonly lastFetchTimestamp: number
  readonly lastCaughtUpTimestamp: number
  /** Addresses of its controller listeners. */
  readonly endpoints: readonly { readonly name: string; readonly host: string; readonly port: number }[]
}

export interface QuorumDescription {
  /** -1: there is no leader. */
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly highWatermark: bigint
  readonly voters: readonly QuorumMember[]
  readonly observers: readonly QuorumMember[]
  /** How far the wall clock of each broker is ahead of the slowest one. Empty if the brokers are Apache Kafka's. */
  readonly clocks: readonly { readonly brokerId: number; readonly aheadMs: number }[]
}

export interface FeatureLevels {
  readonly name: string
  /** The level that is active in the cluster. 0: the feature is not active. */
  readonly level: number
  /** The levels that the responding broker supports. */
  readonly minVersion: number
  readonly maxVersion: number
}

const upgradeTypes = { upgrade: 1, "safe-downgrade": 2, "unsafe-downgrade": 3 } as const

export interface FeatureUpdate {
  readonly name: string
  /** 0: deactivates the feature. */
  readonly level: number
  /** Default: "upgrade". */
  readonly type?: keyof typeof upgradeTypes
}

export const metadataTopic = "__cluster_metadata"

export async function describeCluster(
  routing: Routing,
  { includeFenced = false, ...options }: CallOptions & { readonly includeFenced?: boolean } = {},
): Promise<ClusterDescription> {
  const call = routing.begin(options, "includeFenced")
  const asked = routing.one(call, async () => {
    const request = {
      includeClusterAuthorizedOperations: false,
      endpointType: 1,
      includeFencedBrokers: includeFenced,
    }
    const answer = await routing.any(describeClusterApi, request, call)
    return outcome(answer.errorCode, "the brokers of the cluster", answer, answer.errorMessage)
  })
  const { clusterId, controllerId, brokers } = await asked.catch(async (error: unknown) => {
    if (!(error instanceof BrokerError) || error.errorCode !== Errors.UNSUPPORTED_VERSION) throw error
    // Brokers without KIP-700 return this with the metadata of topics, without fenced brokers.
    const metadata = await routing.topics([], call)
    const serving = metadata.brokers.map(({ nodeId, ...each }) => ({ ...each, brokerId: nodeId, isFenced: false }))
    return { clusterId: metadata.clusterId ?? "", controllerId: metadata.controllerId, brokers: serving }
  })
  return {
    clusterId,
    controllerId,
    brokers: brokers.map(({ brokerId, ...each }) => ({ id: brokerId, ...each })).sort((a, b) => a.id - b.id),
  }
}

export async function describeQuorum(routing: Routing, options: CallOptions = {}): Promise<QuorumDescription> {
  const { nodes, clocks, ...quorum } = await routing.one(routing.begin(options), async (call) => {
    const request = { topics: [{ topicName: metadataTopic, partitions: [{ partitionIndex: 0 }] }] }
    const answer = await routing.any(describeQuorumApi, request, call)
    const partition = answer.topics[0]?.partitions[0]
    const { errorCode, errorMessage } = answer.errorCode !== Errors.NONE || partition === undefined ? answer : partition
    const refusal = partition === undefined && errorCode === Errors.NONE ? Errors.UNKNOWN_SERVER_ERROR : errorCode
    return outcome(
      refusal,
      "the metadata quorum",
      { ...partition!, nodes: answer.nodes, clocks: answer.clocks },
      errorMessage,
    )
  })
  const memberOf = (
    each: ResponseOf<typeof describeQuorumApi>["topics"][number]["partitions"][number]["observers"][number],
  ) => ({
    id: each.replicaId,
    directoryId: each.replicaDirectoryId,
    logEndOffset: BigInt(each.logEndOffset),
    lastFetchTimestamp: each.lastFetchTimestamp,
    lastCaughtUpTimestamp: each.lastCaughtUpTimestamp,
    endpoints: nodes.find(({ nodeId }) => nodeId === each.replicaId)?.listeners ?? [],
  })
  return {
    leaderId: quorum.leaderId,
    leaderEpoch: quorum.leaderEpoch,
    highWatermark: BigInt(quorum.highWatermark),
    voters: quorum.currentVoters.map(memberOf),
    observers: quorum.observers.map(memberOf),
    clocks: clocks ?? [],
  }
}

export async function describeFeatures(routing: Routing, options: CallOptions = {}): Promise<FeatureLevels[]> {
  const answer = await routing.one(routing.begin(options), async (call) => {
    const request = { clientSoftwareName: "ottla", clientSoftwareVersion: "1" }
    const versions = await routing.any(apiVersions, request, call)
    return outcome(versions.errorCode, "the features of the cluster", versions)
  })
  const names = new Set([...answer.supportedFeatures, ...answer.finalizedFeatures].map(({ name }) => name))
  return [...names].sort().map((name) => {
    const supported = answer.supportedFeatures.find((each) => each.name === name)
    return {
      name,
      level: answer.finalizedFeatures.find((each) => each.name === name)?.maxVersionLevel ?? 0,
      minVersion: supported?.minVersion ?? -1,
      maxVersion: supported?.maxVersion ?? -1,
    }
  })
}

/** Applies either all updates or none. */
export async function updateFeatures(
  routing: Routing,
  updates: readonly FeatureUpdate[],
  { validateOnly = false, ...options }: ValidateOptions = {},
): Promise<Result<{ readonly name: string }>[]> {
  for (const update of updates)
    refuseUnknownOptions("an update of a feature", update, { name: true, level: true, type: true }, [
      "minVersion",
      "maxVersion",
    ])
  for (const { type = "upgrade" } of updates) refuseUnknownName("type", type, upgradeTypes)
  const outcomes = await routing.each(updates, routing.begin(options, "validateOnly"), async (batch, call) => {
    const answer = await routing.controller(
      updateFeaturesApi,
      {
        timeoutMs: routing.leftMs(call),
        featureUpdates: batch.map(({ name, level, type = "upgrade" }) => ({
          feature: name,
          maxVersionLevel: level,
          allowDowngrade: false,
          upgradeType: upgradeTypes[type],
        })),
        validateOnly,
      },
      call,
    )
    return batch.map(({ name }) => {
      const own = answer.results.find(({ feature }) => feature === name)
      const { errorCode, errorMessage } = answer.errorCode !== Errors.NONE ? answer : (own ?? answer)
      return outcome(errorCode, `feature ${name}`, {}, errorMessage)
    })
  })
  return results(
    updates.map(({ name }) => ({ name })),
    outcomes,
  )
}

/** Removes a broker from the cluster's metadata. A running broker registers again. */
export async function unregisterBroker(routing: Routing, brokerId: number, options: CallOptions = {}): Promise<void> {
  await routing.one(routing.begin(options), async (call) => {
    const { errorCode, errorMessage } = await routing.any(unregisterBrokerApi, { brokerId }, call)
    return outcome(errorCode, `the removal of broker ${brokerId}`, {}, errorMessage)
  })
}

/**
 * Removes a stopped broker for good: the cluster refuses its directories, and that of the voter with this id. Resolves
 * with false if the controller can only unregister it, like those of Apache Kafka.
 */
export async function retireBroker(routing: Routing, brokerId: number, options: CallOptions = {}): Promise<boolean> {
  const { isRetired } = await routing.one(routing.begin(options), async (call) => {
    const answer = await routing.any(unregisterBrokerApi, { brokerId, retires: true }, call)
    const errorCode = answer.errorCode === Errors.BROKER_ID_NOT_REGISTERED ? Errors.NONE : answer.errorCode
    return outcome(errorCode, `the removal of broker ${brokerId}`, answer, answer.errorMessage)
  })
  return isRetired
}

export interface VoterName {
  readonly id: number
  /** Id of the metadata log directory on the voter's disk. */
  readonly directoryId: string
}

export async function addVoter(
  routing: Routing,
  {
    id,
    directoryId,
    endpoint,
  }: VoterName & { readonly endpoint: { readonly name: string; readonly host: string; readonly port: number } },
  options: CallOptions = {},
): Promise<void> {
  await routing.one(routing.begin(options), async (call) => {
    const request = {
      clusterId: null,
      timeoutMs: routing.leftMs(call),
      voterId: id,
      voterDirectoryId: directoryId,
      listeners: [{ ...endpoint }],
    }
    const { errorCode, errorMessage } = await routing.any(addRaftVoter, request, call)
    return outcome(errorCode, `the new voter ${id}`, {}, errorMessage)
  })
}

export async function removeVoter(
  routing: Routing,
  { id, directoryId }: VoterName,
  options: CallOptions = {},
): Promise<void> {
  await routing.one(routing.begin(options), async (call) => {
    const request = { clusterId: null, voterId: id, voterDirectoryId: directoryId }
    const { errorCode, errorMessage } = await routing.any(removeRaftVoter, request, call)
    return outcome(errorCode, `the removal of voter ${id}`, {}, errorMessage)
  })
}
