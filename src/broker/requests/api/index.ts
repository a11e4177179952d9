/**
 * Lists the handlers of all APIs: `brokerHandlers` for the listeners of a broker, `controllerHandlers` for those of a
 * controller.
 *
 * A broker also forwards some APIs to the controller (`forwardedApis`). A request of any other API closes the
 * connection. The ApiVersions response of a broker omits the APIs that only Ottla has. Each API needs an entry in
 * `access/request-rules.ts`.
 */
import { apis } from "../../../core/protocol/messages/index.js"
import type { Api } from "../../../core/protocol/message.js"
import { guarded } from "../access/guard.js"
import { brokerRules, controllerRules } from "../access/request-rules.js"
import { audited } from "../audited-changes.js"
import { forwardedApis } from "../forwarding.js"
import type { ApiHandler, ControllerServices } from "../services.js"
import { alterQueueHandler, defineQueueHandler } from "./define-queue.js"
import { brokerConditionsHandler, controllerConditionsHandler } from "./describe-conditions.js"
import { describeLeadershipsHandler } from "./describe-leaderships.js"
import { describePositionsHandler } from "./describe-positions.js"
import { envelopeHandler } from "./envelope.js"
import { quorumHandlers } from "./quorum.js"
import { addOffsetsToTxnHandler } from "./add-offsets-to-txn.js"
import { addPartitionsToTxnHandler } from "./add-partitions-to-txn.js"
import { allocateProducerIdsHandler } from "./allocate-producer-ids.js"
import { alterClientQuotasHandler } from "./alter-client-quotas.js"
import { alterConfigsHandler, incrementalAlterConfigsHandler } from "./alter-configs.js"
import { alterMirrorHandlers } from "./alter-mirror.js"
import { alterPartitionHandler } from "./alter-partition.js"
import { alterPartitionReassignmentsHandler } from "./alter-partition-reassignments.js"
import { alterReplicaLogDirsHandler } from "./alter-replica-log-dirs.js"
import { apiVersionsHandler } from "./api-versions.js"
import { assignReplicasToDirsHandler } from "./assign-replicas-to-dirs.js"
import { brokerHeartbeatHandler } from "./broker-heartbeat.js"
import { brokerRegistrationHandler } from "./broker-registration.js"
import { consumerGroupDescribeHandler } from "./consumer-group-describe.js"
import { consumerGroupHeartbeatHandler } from "./consumer-group-heartbeat.js"
import { controllerRegistrationHandler } from "./controller-registration.js"
import { createAclsHandler } from "./create-acls.js"
import { createPartitionsHandler } from "./create-partitions.js"
import { createTopicsHandler } from "./create-topics.js"
import { deleteAclsHandler } from "./delete-acls.js"
import { deleteGroupsHandler } from "./delete-groups.js"
import { deleteRecordsHandler } from "./delete-records.js"
import { deleteTopicsHandler } from "./delete-topics.js"
import { describeAclsHandler } from "./describe-acls.js"
import { describeClientQuotasHandler } from "./describe-client-quotas.js"
import { describeBrokersHandler, describeControllersHandler } from "./describe-cluster.js"
import { describeConfigsHandler } from "./describe-configs.js"
import { describeGroupsHandler } from "./describe-groups.js"
import { describeLoadHandler } from "./describe-load.js"
import { describeLogDirsHandler } from "./describe-log-dirs.js"
import { describeMirrorsHandler } from "./describe-mirrors.js"
import { describeProducersHandler } from "./describe-producers.js"
import { readIntactBatchesHandler } from "./read-intact-batches.js"
import { describeRemoteLogsHandler, readLocalStartHandler, syncRemoteSegmentsHandler } from "./remote-logs.js"
import { describeReplicaLogsHandler } from "./describe-replica-logs.js"
import { describeTopicPartitionsHandler } from "./describe-topic-partitions.js"
import { describeTransactionsHandler } from "./describe-transactions.js"
import { electLeadersHandler } from "./elect-leaders.js"
import { endTxnHandler } from "./end-txn.js"
import { explainGroupHandler } from "./explain-group.js"
import { fetchHandler } from "./fetch.js"
import { findCoordinatorHandler } from "./find-coordinator.js"
import { heartbeatHandler } from "./heartbeat.js"
import { initProducerIdHandler } from "./init-producer-id.js"
import { introduceNodeHandler } from "./introduce-node.js"
import { joinGroupHandler } from "./join-group.js"
import { leaveGroupHandler } from "./leave-group.js"
import { listConfigResourcesHandler } from "./list-config-resources.js"
import { listGroupsHandler } from "./list-groups.js"
import { listOffsetsHandler } from "./list-offsets.js"
import { listPartitionReassignmentsHandler } from "./list-partition-reassignments.js"
import { listThrottledClientsHandler } from "./list-throttled-clients.js"
import { listTransactionsHandler } from "./list-transactions.js"
import { metadataHandler } from "./metadata.js"
import { offsetCommitHandler } from "./offset-commit.js"
import { offsetDeleteHandler } from "./offset-delete.js"
import { offsetFetchHandler } from "./offset-fetch.js"
import { offsetForLeaderEpochHandler } from "./offset-for-leader-epoch.js"
import { produceHandler } from "./produce.js"
import { readClusterMetadataHandler } from "./read-cluster-metadata.js"
import { shareGroupHeartbeatHandler } from "./share-group-heartbeat.js"
import { shareGroupDescribeHandler } from "./share-group-describe.js"
import { describeShareGroupOffsetsHandler } from "./describe-share-group-offsets.js"
import { alterShareGroupOffsetsHandler } from "./alter-share-group-offsets.js"
import { deleteShareGroupOffsetsHandler } from "./delete-share-group-offsets.js"
import { streamsGroupDescribeHandler } from "./streams-group-describe.js"
import { streamsGroupHeartbeatHandler } from "./streams-group-heartbeat.js"
import { syncGroupHandler } from "./sync-group.js"
import { forwardHttpHandler } from "./forward-http.js"
import { syncKeyHandler } from "./sync-key.js"
import { unregisterBrokerHandler } from "./unregister-broker.js"
import { syncMirrorHandler } from "./sync-mirror.js"
import { txnOffsetCommitHandler } from "./txn-offset-commit.js"
import { updateFeaturesHandler } from "./update-features.js"
import { describeDeliveriesHandler } from "./describe-deliveries.js"
import { shareAcknowledgeHandler } from "./share-acknowledge.js"
import { findJobsHandler, findOutcomesHandler } from "./find-jobs.js"
import { describeJobsHandler, settleJobsHandler } from "./queue-jobs.js"
import { shareFetchHandler } from "./share-fetch.js"
import { shareStateHandlers } from "./share-state.js"
import { writeTxnMarkersHandler } from "./write-txn-markers.js"
import { changeDelegationTokenHandlers, describeDelegationTokenHandler } from "./delegation-tokens.js"
import { recordAuditHandler } from "./record-audit.js"
import { relayClientHandler } from "./relay-client.js"
import { saslHandlers } from "./sasl.js"
import { alterUserScramCredentialsHandler, describeUserScramCredentialsHandler } from "./scram-credentials.js"
import { storeBackupHandlers } from "./store-backup.js"
import { storeLettersHandler } from "./store-letters.js"

/** APIs for clients and followers. */
export function brokerHandlers(): readonly ApiHandler[] {
  const handlers: readonly ApiHandler[] = [
    produceHandler,
    fetchHandler,
    listOffsetsHandler,
    metadataHandler,
    offsetCommitHandler,
    offsetFetchHandler,
    findCoordinatorHandler,
    joinGroupHandler,
    heartbeatHandler,
    leaveGroupHandler,
    syncGroupHandler,
    describeGroupsHandler,
    listGroupsHandler,
    apiVersionsHandler(
      () => [...handlers.map(({ api }) => api), ...forwardedApis].filter((api) => apis.includes(api)),
      "broker",
    ),
    ...saslHandlers,
    describeUserScramCredentialsHandler,
    describeDelegationTokenHandler,
    recordAuditHandler,
    relayClientHandler,
    deleteRecordsHandler,
    initProducerIdHandler,
    offsetForLeaderEpochHandler,
    describeConfigsHandler,
    alterReplicaLogDirsHandler,
    describeLogDirsHandler,
    describeAclsHandler,
    deleteGroupsHandler,
    offsetDeleteHandler,
    describeClientQuotasHandler,
    listThrottledClientsHandler,
    describeBrokersHandler,
    describeProducersHandler,
    consumerGroupHeartbeatHandler,
    consumerGroupDescribeHandler,
    streamsGroupHeartbeatHandler,
    streamsGroupDescribeHandler,
    shareGroupHeartbeatHandler,
    shareGroupDescribeHandler,
    defineQueueHandler,
    storeLettersHandler,
    findOutcomesHandler,
    describeShareGroupOffsetsHandler,
    alterShareGroupOffsetsHandler,
    deleteShareGroupOffsetsHandler,
    listConfigResourcesHandler,
    describeTopicPartitionsHandler,
    addPartitionsToTxnHandler,
    addOffsetsToTxnHandler,
    endTxnHandler,
    txnOffsetCommitHandler,
    writeTxnMarkersHandler,
    shareFetchHandler,
    shareAcknowledgeHandler,
    settleJobsHandler,
    describeJobsHandler,
    findJobsHandler,
    describeDeliveriesHandler,
    ...shareStateHandlers,
    describeTransactionsHandler,
    listTransactionsHandler,
    describeMirrorsHandler,
    syncMirrorHandler,
    syncKeyHandler,
    forwardHttpHandler,
    explainGroupHandler,
    readClusterMetadataHandler,
    describeReplicaLogsHandler,
    syncRemoteSegmentsHandler,
    ...storeBackupHandlers,
    describeLeadershipsHandler,
    describePositionsHandler,
    readLocalStartHandler,
    readIntactBatchesHandler,
    describeRemoteLogsHandler,
    describeLoadHandler,
    brokerConditionsHandler,
  ]
  return guarded(handlers.map(audited), brokerRules)
}

/** APIs that clients can send to any broker. */
export const offeredApis = (): readonly Api[] => [...brokerHandlers().map(({ api }) => api), ...forwardedApis]

/** APIs of controllers, for other controllers, brokers, and clients through brokers. */
export function controllerHandlers(): readonly ApiHandler<Api, ControllerServices>[] {
  const handlers: readonly ApiHandler<Api, ControllerServices>[] = [
    ...quorumHandlers,
    apiVersionsHandler(() => handlers.map(({ api }) => api)),
    ...saslHandlers,
    describeUserScramCredentialsHandler,
    describeDelegationTokenHandler,
    alterUserScramCredentialsHandler,
    ...changeDelegationTokenHandlers,
    createTopicsHandler,
    deleteTopicsHandler,
    describeConfigsHandler,
    alterConfigsHandler,
    createPartitionsHandler,
    electLeadersHandler,
    describeAclsHandler,
    createAclsHandler,
    deleteAclsHandler,
    incrementalAlterConfigsHandler,
    alterClientQuotasHandler,
    describeControllersHandler,
    listConfigResourcesHandler,
    envelopeHandler,
    brokerRegistrationHandler,
    brokerHeartbeatHandler,
    ...alterMirrorHandlers,
    alterQueueHandler,
    alterPartitionHandler,
    allocateProducerIdsHandler,
    assignReplicasToDirsHandler,
    controllerRegistrationHandler,
    alterPartitionReassignmentsHandler,
    listPartitionReassignmentsHandler,
    unregisterBrokerHandler,
    updateFeaturesHandler,
    introduceNodeHandler,
    controllerConditionsHandler,
  ]
  return guarded(handlers.map(audited), controllerRules)
}
