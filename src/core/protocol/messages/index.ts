/**
 * The lists of all declared APIs: those of Kafka that Ottla supports, and its own ones.
 *
 * ApiVersions, documentation and generated tests use these lists.
 */
import type { Api } from "../message.js"
import { allocateProducerIds } from "./allocate-producer-ids.js"
import { addRaftVoter } from "./add-raft-voter.js"
import { alterConfigs } from "./alter-configs.js"
import { alterMirror } from "./alter-mirror.js"
import { alterMirrorPartitions } from "./alter-mirror-partitions.js"
import { alterPartition } from "./alter-partition.js"
import { alterPartitionReassignments } from "./alter-partition-reassignments.js"
import { alterReplicaLogDirs } from "./alter-replica-log-dirs.js"
import { apiVersions } from "./api-versions.js"
import { assignReplicasToDirs } from "./assign-replicas-to-dirs.js"
import { brokerHeartbeat } from "./broker-heartbeat.js"
import { brokerRegistration } from "./broker-registration.js"
import { beginQuorumEpoch } from "./begin-quorum-epoch.js"
import { consumerGroupDescribe } from "./consumer-group-describe.js"
import { consumerGroupHeartbeat } from "./consumer-group-heartbeat.js"
import { controllerRegistration } from "./controller-registration.js"
import { createPartitions } from "./create-partitions.js"
import { createTopics } from "./create-topics.js"
import { deleteGroups } from "./delete-groups.js"
import { deleteRecords } from "./delete-records.js"
import { deleteTopics } from "./delete-topics.js"
import { describeCluster } from "./describe-cluster.js"
import { describeConditions } from "./describe-conditions.js"
import { describeConfigs } from "./describe-configs.js"
import { describeJobs, findJobs, settleJobs } from "./queue-jobs.js"
import { describeDeliveries } from "./describe-deliveries.js"
import { describeGroups } from "./describe-groups.js"
import { describeLeaderships } from "./describe-leaderships.js"
import { describeLoad } from "./describe-load.js"
import { describeLogDirs } from "./describe-log-dirs.js"
import { describeMirrors } from "./describe-mirrors.js"
import { describePositions } from "./describe-positions.js"
import { describeProducers } from "./describe-producers.js"
import { describeRemoteLogs } from "./describe-remote-logs.js"
import { describeReplicaLogs } from "./describe-replica-logs.js"
import { describeQuorum } from "./describe-quorum.js"
import { describeTopicPartitions } from "./describe-topic-partitions.js"
import { describeTransactions } from "./describe-transactions.js"
import { electLeaders } from "./elect-leaders.js"
import { envelope } from "./envelope.js"
import { endQuorumEpoch } from "./end-quorum-epoch.js"
import { explainGroup } from "./explain-group.js"
import { introduceNode } from "./introduce-node.js"
import { fetchSnapshot } from "./fetch-snapshot.js"
import { fetch } from "./fetch.js"
import { findCoordinator } from "./find-coordinator.js"
import { heartbeat } from "./heartbeat.js"
import { incrementalAlterConfigs } from "./incremental-alter-configs.js"
import { initProducerId } from "./init-producer-id.js"
import { joinGroup } from "./join-group.js"
import { leaveGroup } from "./leave-group.js"
import { listConfigResources } from "./list-config-resources.js"
import { listGroups } from "./list-groups.js"
import { listOffsets } from "./list-offsets.js"
import { listPartitionReassignments } from "./list-partition-reassignments.js"
import { listThrottledClients } from "./list-throttled-clients.js"
import { listTransactions } from "./list-transactions.js"
import { metadata } from "./metadata.js"
import { offsetCommit } from "./offset-commit.js"
import { offsetDelete } from "./offset-delete.js"
import { offsetFetch } from "./offset-fetch.js"
import { offsetForLeaderEpoch } from "./offset-for-leader-epoch.js"
import { produce } from "./produce.js"
import { alterQueue, defineQueue, findOutcomes, storeLetters } from "./queue-definitions.js"
import { readClusterMetadata } from "./read-cluster-metadata.js"
import { removeRaftVoter } from "./remove-raft-voter.js"
import { syncGroup } from "./sync-group.js"
import { forwardHttp } from "./forward-http.js"
import { syncKey } from "./sync-key.js"
import { unregisterBroker } from "./unregister-broker.js"
import { updateFeatures } from "./update-features.js"
import { updateRaftVoter } from "./update-raft-voter.js"
import { vote } from "./vote.js"
import { addOffsetsToTxn } from "./add-offsets-to-txn.js"
import { addPartitionsToTxn } from "./add-partitions-to-txn.js"
import { endTxn } from "./end-txn.js"
import { saslAuthenticate } from "./sasl-authenticate.js"
import { saslHandshake } from "./sasl-handshake.js"
import { shareAcknowledge } from "./share-acknowledge.js"
import { shareFetch } from "./share-fetch.js"
import { shareGroupDescribe } from "./share-group-describe.js"
import { shareGroupHeartbeat } from "./share-group-heartbeat.js"
import { alterShareGroupOffsets, deleteShareGroupOffsets, describeShareGroupOffsets } from "./share-group-offsets.js"
import { shareStateApis } from "./share-state.js"
import { streamsGroupDescribe } from "./streams-group-describe.js"
import { streamsGroupHeartbeat } from "./streams-group-heartbeat.js"
import { syncMirror } from "./sync-mirror.js"
import { syncRemoteSegments } from "./sync-remote-segments.js"
import { txnOffsetCommit } from "./txn-offset-commit.js"
import { writeTxnMarkers } from "./write-txn-markers.js"
import { describeAcls } from "./describe-acls.js"
import { createAcls } from "./create-acls.js"
import { deleteAcls } from "./delete-acls.js"
import { createDelegationToken } from "./create-delegation-token.js"
import { renewDelegationToken } from "./renew-delegation-token.js"
import { expireDelegationToken } from "./expire-delegation-token.js"
import { describeDelegationToken } from "./describe-delegation-token.js"
import { describeClientQuotas } from "./describe-client-quotas.js"
import { alterClientQuotas } from "./alter-client-quotas.js"
import { describeUserScramCredentials } from "./describe-user-scram-credentials.js"
import { alterUserScramCredentials } from "./alter-user-scram-credentials.js"
import { readIntactBatches } from "./read-intact-batches.js"
import { readLocalStart } from "./read-local-start.js"
import { relayClient } from "./relay-client.js"
import { copyLogs, cutLogs, endBackup, recoverFromStore } from "./store-backup.js"
import { recordAudit } from "./record-audit.js"

const declared: readonly Api[] = [
  produce,
  fetch,
  listOffsets,
  metadata,
  apiVersions,
  createTopics,
  deleteTopics,
  deleteRecords,
  initProducerId,
  offsetForLeaderEpoch,
  describeConfigs,
  alterConfigs,
  alterReplicaLogDirs,
  describeLogDirs,
  createPartitions,
  electLeaders,
  incrementalAlterConfigs,
  findCoordinator,
  describeQuorum,
  describeCluster,
  describeProducers,
  listConfigResources,
  describeTopicPartitions,
  joinGroup,
  syncGroup,
  heartbeat,
  leaveGroup,
  offsetCommit,
  offsetFetch,
  describeGroups,
  listGroups,
  deleteGroups,
  offsetDelete,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
  streamsGroupHeartbeat,
  streamsGroupDescribe,
  shareGroupHeartbeat,
  shareGroupDescribe,
  describeShareGroupOffsets,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  alterPartitionReassignments,
  listPartitionReassignments,
  alterPartition,
  updateFeatures,
  envelope,
  brokerRegistration,
  brokerHeartbeat,
  unregisterBroker,
  allocateProducerIds,
  controllerRegistration,
  assignReplicasToDirs,
  vote,
  beginQuorumEpoch,
  endQuorumEpoch,
  fetchSnapshot,
  addRaftVoter,
  removeRaftVoter,
  updateRaftVoter,
  addPartitionsToTxn,
  addOffsetsToTxn,
  endTxn,
  writeTxnMarkers,
  txnOffsetCommit,
  describeTransactions,
  listTransactions,
  saslHandshake,
  saslAuthenticate,
  describeAcls,
  createAcls,
  deleteAcls,
  createDelegationToken,
  renewDelegationToken,
  expireDelegationToken,
  describeDelegationToken,
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
  shareFetch,
  shareAcknowledge,
  ...shareStateApis,
]

/** In ascending order of the keys. */
export const apis: readonly Api[] = [...declared].sort((a, b) => a.key - b.key)

/** APIs that only Ottla has. ApiVersions does not return them to Kafka's clients. */
export const ottlaApis: readonly Api[] = [
  alterMirror,
  alterMirrorPartitions,
  describeMirrors,
  syncMirror,
  defineQueue,
  alterQueue,
  syncKey,
  forwardHttp,
  storeLetters,
  findOutcomes,
  explainGroup,
  introduceNode,
  readClusterMetadata,
  describeReplicaLogs,
  recordAudit,
  relayClient,
  listThrottledClients,
  describeLoad,
  syncRemoteSegments,
  cutLogs,
  copyLogs,
  endBackup,
  recoverFromStore,
  describePositions,
  describeConditions,
  describeLeaderships,
  readLocalStart,
  readIntactBatches,
  describeRemoteLogs,
  describeDeliveries,
  settleJobs,
  describeJobs,
  findJobs,
]

const byKey = new Map([...apis, ...ottlaApis].map((api) => [api.key, api]))

export const apiByKey = (key: number): Api | undefined => byKey.get(key)
