/**
 * Lists for each API the permission that a whole request needs, and the response without it.
 *
 * Handlers check the resources that succeed or fail separately, such as the topics of a request.
 * Source: Kafka's KafkaApis and ControllerApis.
 */
import type { Failure } from "../../controller/rules/outcome.js"
import { batchHeaderBytes, isTransactionalBatch } from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { Api, RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { addOffsetsToTxn } from "../../../core/protocol/messages/add-offsets-to-txn.js"
import { addPartitionsToTxn } from "../../../core/protocol/messages/add-partitions-to-txn.js"
import { addRaftVoter } from "../../../core/protocol/messages/add-raft-voter.js"
import { allocateProducerIds } from "../../../core/protocol/messages/allocate-producer-ids.js"
import { alterClientQuotas } from "../../../core/protocol/messages/alter-client-quotas.js"
import { alterConfigs } from "../../../core/protocol/messages/alter-configs.js"
import { alterMirror } from "../../../core/protocol/messages/alter-mirror.js"
import { alterMirrorPartitions } from "../../../core/protocol/messages/alter-mirror-partitions.js"
import { alterPartitionReassignments } from "../../../core/protocol/messages/alter-partition-reassignments.js"
import { alterPartition } from "../../../core/protocol/messages/alter-partition.js"
import { alterReplicaLogDirs } from "../../../core/protocol/messages/alter-replica-log-dirs.js"
import { alterUserScramCredentials } from "../../../core/protocol/messages/alter-user-scram-credentials.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { assignReplicasToDirs } from "../../../core/protocol/messages/assign-replicas-to-dirs.js"
import { beginQuorumEpoch } from "../../../core/protocol/messages/begin-quorum-epoch.js"
import { brokerHeartbeat } from "../../../core/protocol/messages/broker-heartbeat.js"
import { brokerRegistration } from "../../../core/protocol/messages/broker-registration.js"
import { consumerGroupDescribe } from "../../../core/protocol/messages/consumer-group-describe.js"
import { consumerGroupHeartbeat } from "../../../core/protocol/messages/consumer-group-heartbeat.js"
import { controllerRegistration } from "../../../core/protocol/messages/controller-registration.js"
import { createAcls } from "../../../core/protocol/messages/create-acls.js"
import { createDelegationToken } from "../../../core/protocol/messages/create-delegation-token.js"
import { createPartitions } from "../../../core/protocol/messages/create-partitions.js"
import { createTopics } from "../../../core/protocol/messages/create-topics.js"
import { deleteAcls } from "../../../core/protocol/messages/delete-acls.js"
import { deleteGroups } from "../../../core/protocol/messages/delete-groups.js"
import { deleteRecords } from "../../../core/protocol/messages/delete-records.js"
import { deleteTopics } from "../../../core/protocol/messages/delete-topics.js"
import { describeAcls } from "../../../core/protocol/messages/describe-acls.js"
import { describeClientQuotas } from "../../../core/protocol/messages/describe-client-quotas.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { describeConditions } from "../../../core/protocol/messages/describe-conditions.js"
import { describeConfigs } from "../../../core/protocol/messages/describe-configs.js"
import { describeDelegationToken } from "../../../core/protocol/messages/describe-delegation-token.js"
import { describeDeliveries } from "../../../core/protocol/messages/describe-deliveries.js"
import { describeGroups } from "../../../core/protocol/messages/describe-groups.js"
import { describeLeaderships } from "../../../core/protocol/messages/describe-leaderships.js"
import { describeLoad } from "../../../core/protocol/messages/describe-load.js"
import { describeLogDirs } from "../../../core/protocol/messages/describe-log-dirs.js"
import { describeMirrors } from "../../../core/protocol/messages/describe-mirrors.js"
import { describePositions } from "../../../core/protocol/messages/describe-positions.js"
import { describeProducers } from "../../../core/protocol/messages/describe-producers.js"
import { describeQuorum } from "../../../core/protocol/messages/describe-quorum.js"
import { describeRemoteLogs } from "../../../core/protocol/messages/describe-remote-logs.js"
import { describeReplicaLogs } from "../../../core/protocol/messages/describe-replica-logs.js"
import { describeTopicPartitions } from "../../../core/protocol/messages/describe-topic-partitions.js"
import { describeTransactions } from "../../../core/protocol/messages/describe-transactions.js"
import { describeUserScramCredentials } from "../../../core/protocol/messages/describe-user-scram-credentials.js"
import { electLeaders } from "../../../core/protocol/messages/elect-leaders.js"
import { endQuorumEpoch } from "../../../core/protocol/messages/end-quorum-epoch.js"
import { endTxn } from "../../../core/protocol/messages/end-txn.js"
import { envelope } from "../../../core/protocol/messages/envelope.js"
import { expireDelegationToken } from "../../../core/protocol/messages/expire-delegation-token.js"
import { explainGroup } from "../../../core/protocol/messages/explain-group.js"
import { fetchSnapshot } from "../../../core/protocol/messages/fetch-snapshot.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { findCoordinator } from "../../../core/protocol/messages/find-coordinator.js"
import { heartbeat } from "../../../core/protocol/messages/heartbeat.js"
import { incrementalAlterConfigs } from "../../../core/protocol/messages/incremental-alter-configs.js"
import { initProducerId } from "../../../core/protocol/messages/init-producer-id.js"
import { introduceNode } from "../../../core/protocol/messages/introduce-node.js"
import { joinGroup } from "../../../core/protocol/messages/join-group.js"
import { leaveGroup } from "../../../core/protocol/messages/leave-group.js"
import { listConfigResources } from "../../../core/protocol/messages/list-config-resources.js"
import { listGroups } from "../../../core/protocol/messages/list-groups.js"
import { listOffsets } from "../../../core/protocol/messages/list-offsets.js"
import { listPartitionReassignments } from "../../../core/protocol/messages/list-partition-reassignments.js"
import { listThrottledClients } from "../../../core/protocol/messages/list-throttled-clients.js"
import { listTransactions } from "../../../core/protocol/messages/list-transactions.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { offsetCommit } from "../../../core/protocol/messages/offset-commit.js"
import { offsetDelete } from "../../../core/protocol/messages/offset-delete.js"
import { offsetFetch } from "../../../core/protocol/messages/offset-fetch.js"
import { offsetForLeaderEpoch } from "../../../core/protocol/messages/offset-for-leader-epoch.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { readClusterMetadata } from "../../../core/protocol/messages/read-cluster-metadata.js"
import { readIntactBatches } from "../../../core/protocol/messages/read-intact-batches.js"
import { readLocalStart } from "../../../core/protocol/messages/read-local-start.js"
import { relayClient } from "../../../core/protocol/messages/relay-client.js"
import { removeRaftVoter } from "../../../core/protocol/messages/remove-raft-voter.js"
import { renewDelegationToken } from "../../../core/protocol/messages/renew-delegation-token.js"
import { saslAuthenticate } from "../../../core/protocol/messages/sasl-authenticate.js"
import { saslHandshake } from "../../../core/protocol/messages/sasl-handshake.js"
import { shareAcknowledge } from "../../../core/protocol/messages/share-acknowledge.js"
import { describeJobs, findJobs, settleJobs } from "../../../core/protocol/messages/queue-jobs.js"
import { shareFetch } from "../../../core/protocol/messages/share-fetch.js"
import { streamsGroupDescribe } from "../../../core/protocol/messages/streams-group-describe.js"
import { streamsGroupHeartbeat } from "../../../core/protocol/messages/streams-group-heartbeat.js"
import { shareGroupDescribe } from "../../../core/protocol/messages/share-group-describe.js"
import { shareGroupHeartbeat } from "../../../core/protocol/messages/share-group-heartbeat.js"
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
} from "../../../core/protocol/messages/share-group-offsets.js"
import { shareStateApis } from "../../../core/protocol/messages/share-state.js"
import {
  alterQueue,
  defineQueue,
  findOutcomes,
  storeLetters,
} from "../../../core/protocol/messages/queue-definitions.js"
import { syncGroup } from "../../../core/protocol/messages/sync-group.js"
import { forwardHttp } from "../../../core/protocol/messages/forward-http.js"
import { syncKey } from "../../../core/protocol/messages/sync-key.js"
import { syncMirror } from "../../../core/protocol/messages/sync-mirror.js"
import { syncRemoteSegments } from "../../../core/protocol/messages/sync-remote-segments.js"
import { txnOffsetCommit } from "../../../core/protocol/messages/txn-offset-commit.js"
import { unregisterBroker } from "../../../core/protocol/messages/unregister-broker.js"
import { updateFeatures } from "../../../core/protocol/messages/update-features.js"
import { updateRaftVoter } from "../../../core/protocol/messages/update-raft-voter.js"
import { vote } from "../../../core/protocol/messages/vote.js"
import { writeTxnMarkers } from "../../../core/protocol/messages/write-txn-markers.js"
import type { OperationName } from "../../../core/security/acl.js"
import type { RequestContext } from "../services.js"
import type { Access } from "./access.js"
import type { RequestRule } from "./guard.js"
import { refusals } from "./refusals.js"
import { copyLogs, cutLogs, endBackup, recoverFromStore } from "../../../core/protocol/messages/store-backup.js"
import { recordAudit } from "../../../core/protocol/messages/record-audit.js"

/** Returns the error if the sender lacks a permission. */
type Need<Request = unknown> = (access: Access, request: Request, context: RequestContext) => Failure | undefined
type Entry = readonly [Api, RequestRule]

/** `respond` returns the fields of the refusal that differ from their defaults. Without it, the error is at the top. */
function rule<A extends Api>(
  api: A,
  need: Need<RequestOf<A>>,
  respond?: (request: RequestOf<A>, failure: Failure, version: number) => Partial<ResponseInputOf<A>> | "close",
): Entry {
  const check: RequestRule = (access, request, context) => {
    const failure = need(access, request as RequestOf<A>, context)
    if (failure === undefined) return undefined
    const fields = respond?.(request as RequestOf<A>, failure, context.version) ?? failure
    if (fields === "close") context.unsentErrors = [failure.errorCode]
    return fields === "close" ? "close" : api.response.create(fields as object)
  }
  return [api, check]
}

const rules = (apis: readonly Api[], need: Need): Entry[] => apis.map((api) => rule(api, need))

const nothing: Need = () => undefined

const cluster =
  (operation: OperationName): Need =>
  (access, _, { api }) => {
    if (access.mayCluster(operation)) return undefined
    const permission = operation.replace(/[A-Z]/g, "_$&").toUpperCase()
    return { ...refusals.cluster, errorMessage: `Request ${api.name} needs ${permission} permission.` }
  }

const clusterAction = cluster("clusterAction")

/** For requests that nodes send to join the quorum or to restore the metadata. */
const nodeOr =
  (need: Need): Need =>
  (access, request, context) =>
    context.identity.isNode ? undefined : need(access, request, context)

const group =
  (operation: OperationName): Need<{ groupId: string }> =>
  (access, { groupId }) =>
    access.may(operation, "group", groupId) ? undefined : refusals.group

/** The handlers refuse a request without a group. */
const shareMember: Need<{ groupId: string | null }> = (access, { groupId }, context) =>
  groupId === null ? undefined : group("read")(access, { groupId }, context)

const transaction = (access: Access, { transactionalId }: { transactionalId: string | null }): Failure | undefined =>
  transactionalId !== null && access.may("write", "transactionalId", transactionalId)
    ? undefined
    : refusals.transactionalId

const transactionAndGroup: Need<{ transactionalId: string; groupId: string }> = (access, request, context) =>
  transaction(access, request) ?? group("read")(access, request, context)

const hasTransactionalRecords = ({ topicData }: RequestOf<typeof produce>): boolean =>
  topicData.some(({ partitionData }) =>
    partitionData.some(
      ({ records }) => records !== null && records.length >= batchHeaderBytes && isTransactionalBatch(records),
    ),
  )

const subscriber: Need<{ groupId: string; subscribedTopicNames: readonly string[] | null }> = (
  access,
  request,
  context,
) =>
  group("read")(access, request, context) ??
  (request.subscribedTopicNames?.some((name) => !access.may("describe", "topic", name)) ? refusals.topic : undefined)

const onlyCode = (_: unknown, { errorCode }: Failure) => ({ errorCode })

const failedCommit = <Topic extends { partitions: readonly { partitionIndex: number }[] }>(
  { topics }: { topics: readonly Topic[] },
  { errorCode }: Failure,
) => ({
  topics: topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  })),
})

const failedFetch = ({ topics }: RequestOf<typeof fetch>, errorCode: number) =>
  topics.map(({ topic, topicId, partitions }) => ({
    topic,
    topicId,
    partitions: partitions.map(({ partition }) => ({
      partitionIndex: partition,
      errorCode,
      highWatermark: -1,
      abortedTransactions: [],
      records: Buffer.alloc(0),
    })),
  }))

/** Their handlers check every resource of the request, or return only what the sender may see. */
const checkedByHandler: readonly Api[] = [
  alterClientQuotas,
  alterConfigs,
  alterUserScramCredentials,
  consumerGroupDescribe,
  streamsGroupDescribe,
  shareGroupDescribe,
  describeShareGroupOffsets,
  createDelegationToken,
  createPartitions,
  createTopics,
  deleteGroups,
  deleteRecords,
  deleteTopics,
  describeClientQuotas,
  describeConfigs,
  describeDelegationToken,
  describeGroups,
  describeLoad,
  describeProducers,
  describeTopicPartitions,
  describeTransactions,
  describeUserScramCredentials,
  expireDelegationToken,
  findCoordinator,
  incrementalAlterConfigs,
  listGroups,
  listOffsets,
  listThrottledClients,
  listTransactions,
  metadata,
  offsetFetch,
  offsetForLeaderEpoch,
  describeRemoteLogs,
  recordAudit,
  relayClient,
  renewDelegationToken,
]

const commonRules: readonly Entry[] = [
  ...rules([apiVersions, saslHandshake, saslAuthenticate, ...checkedByHandler], nothing),
  rule(describeAcls, cluster("describe")),
  rule(describeConditions, nodeOr(cluster("describe")), onlyCode),
  rule(listConfigResources, cluster("describeConfigs")),
]

export const brokerRules: ReadonlyMap<Api, RequestRule> = new Map([
  ...commonRules,
  rule(describeCluster, nothing),
  rule(
    produce,
    (access, request) => (hasTransactionalRecords(request) ? transaction(access, request) : undefined),
    ({ acks, topicData }, { errorCode }) =>
      acks === 0
        ? "close"
        : {
            responses: topicData.map(({ name, topicId, partitionData }) => ({
              name,
              topicId,
              partitionResponses: partitionData.map(({ index }) => ({
                index,
                errorCode,
                baseOffset: -1,
                recordErrors: [],
              })),
            })),
          },
  ),
  rule(
    fetch,
    (access, request, context) =>
      request.replicaId >= 0 || request.replicaState.replicaId >= 0
        ? clusterAction(access, request, context)
        : undefined,
    // A follower with a session names its partitions in the next request, and then gets their errors.
    (request) =>
      request.sessionEpoch > 0
        ? { errorCode: Errors.FETCH_SESSION_ID_NOT_FOUND }
        : { responses: failedFetch(request, Errors.TOPIC_AUTHORIZATION_FAILED) },
  ),

  rule(joinGroup, group("read"), (_, { errorCode }, version) => ({
    errorCode,
    protocolName: version >= 7 ? null : "",
  })),
  rule(syncGroup, group("read")),
  rule(heartbeat, group("read")),
  rule(leaveGroup, group("read")),
  rule(consumerGroupHeartbeat, subscriber, onlyCode),
  rule(shareGroupHeartbeat, subscriber, onlyCode),
  rule(defineQueue, group("read"), onlyCode),
  rule(alterShareGroupOffsets, group("read")),
  rule(deleteShareGroupOffsets, group("delete")),
  rule(streamsGroupHeartbeat, group("read"), onlyCode),
  rule(offsetCommit, group("read"), failedCommit),
  rule(offsetDelete, group("delete")),
  rule(explainGroup, group("describe")),

  rule(
    initProducerId,
    (access, request, context) => {
      if (request.transactionalId !== null) return transaction(access, request)
      return access.allowsAnyTopicWrite() ? undefined : cluster("idempotentWrite")(access, request, context)
    },
    (_, { errorCode }) => ({ errorCode, producerEpoch: -1 }),
  ),
  rule(
    addPartitionsToTxn,
    (access, request, context) =>
      context.version >= 4
        ? clusterAction(access, request, context)
        : transaction(access, { transactionalId: request.v3AndBelowTransactionalId }),
    ({ v3AndBelowTopics }, { errorCode }) => ({
      errorCode,
      resultsByTopicV3AndBelow: v3AndBelowTopics.map(({ name, partitions }) => ({
        name,
        resultsByPartition: partitions.map((partitionIndex) => ({ partitionIndex, partitionErrorCode: errorCode })),
      })),
    }),
  ),
  rule(addOffsetsToTxn, transactionAndGroup),
  rule(txnOffsetCommit, transactionAndGroup, failedCommit),
  rule(endTxn, transaction),
  rule(forwardHttp, clusterAction, onlyCode),
  rule(syncKey, (access) => (access.allowsAnyTopicWrite() ? undefined : refusals.topic), onlyCode),
  rule(
    writeTxnMarkers,
    (access, request, context) => (access.allowsCluster("alter") ? undefined : clusterAction(access, request, context)),
    ({ markers }, { errorCode }) => ({
      markers: markers.map(({ producerId, topics }) => ({
        producerId,
        topics: topics.map(({ name, partitionIndexes }) => ({
          name,
          partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode })),
        })),
      })),
    }),
  ),

  rule(syncMirror, cluster("alter"), onlyCode),
  rule(describeMirrors, nodeOr(cluster("describe")), onlyCode),
  rule(describeLogDirs, cluster("describe")),
  rule(alterReplicaLogDirs, cluster("alter"), ({ dirs }, { errorCode }) => ({
    results: dirs
      .flatMap(({ topics }) => topics)
      .map(({ name, partitions }) => ({
        topicName: name,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode })),
      })),
  })),
  rule(settleJobs, group("read"), onlyCode),
  rule(describeJobs, group("describe"), onlyCode),
  rule(findJobs, group("describe"), onlyCode),
  rule(shareFetch, shareMember, onlyCode),
  rule(shareAcknowledge, shareMember, onlyCode),
  rule(describeDeliveries, group("describe"), onlyCode),
  ...shareStateApis.map((api) =>
    rule(api, clusterAction, ({ topics }) => ({
      results: topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ partition }) => ({ partition, ...refusals.cluster })),
      })),
    })),
  ),
  rule(describeLeaderships, clusterAction),
  rule(describePositions, clusterAction),
  rule(storeLetters, clusterAction),
  rule(findOutcomes, clusterAction),
  rule(cutLogs, clusterAction),
  rule(copyLogs, clusterAction),
  rule(endBackup, clusterAction),
  rule(recoverFromStore, cluster("alter")),
  rule(readLocalStart, clusterAction),
  rule(readIntactBatches, clusterAction),
  rule(syncRemoteSegments, clusterAction, ({ partitions }, { errorCode }) => ({
    partitions: partitions.map(() => ({ errorCode, isWholeList: false, deletedBelow: 0, segments: [] })),
  })),
  rule(describeReplicaLogs, cluster("describe"), ({ topics }, { errorCode }) => ({
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode, lastEpoch: -1, endOffset: -1 })),
    })),
  })),
  // The metadata contains the keys of SCRAM users.
  rule(readClusterMetadata, clusterAction),
])

export const controllerRules: ReadonlyMap<Api, RequestRule> = new Map([
  ...commonRules,
  ...rules([vote, beginQuorumEpoch, endQuorumEpoch, fetchSnapshot, updateRaftVoter], clusterAction),
  ...rules([brokerRegistration, brokerHeartbeat, controllerRegistration], clusterAction),
  ...rules([envelope, alterPartition, allocateProducerIds, assignReplicasToDirs], clusterAction),
  rule(fetch, clusterAction, (request, { errorCode }, version) => ({
    errorCode,
    responses: version < 13 ? failedFetch(request, errorCode) : [],
  })),
  // The response has no error code.
  rule(introduceNode, clusterAction, () => "close"),
  ...rules([addRaftVoter, removeRaftVoter], nodeOr(cluster("alter"))),
  rule(alterMirror, nodeOr(cluster("alter"))),
  rule(alterQueue, clusterAction, onlyCode),
  rule(alterMirrorPartitions, clusterAction, onlyCode),
  rule(describeQuorum, nodeOr(cluster("describe"))),

  ...rules([describeCluster, unregisterBroker, updateFeatures], cluster("alter")),
  rule(createAcls, cluster("alter"), ({ creations }, failure) => ({ results: creations.map(() => failure) })),
  rule(deleteAcls, cluster("alter"), ({ filters }, failure) => ({
    filterResults: filters.map(() => ({ ...failure, matchingAcls: [] })),
  })),
  rule(electLeaders, cluster("alter"), ({ topicPartitions }, failure, version) => ({
    errorCode: version >= 1 ? failure.errorCode : Errors.NONE,
    replicaElectionResults: (topicPartitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((partitionId) => ({ partitionId, ...failure })),
    })),
  })),
  rule(alterPartitionReassignments, cluster("alter"), ({ topics }, failure) => ({
    ...failure,
    responses: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...failure })),
    })),
  })),
  rule(listPartitionReassignments, cluster("describe")),
])
