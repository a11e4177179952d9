/**
 * Lists the classes of Apache Kafka's tests that run against Ottla, in groups. A class is left out if all its cases
 * need Kerberos, unsigned OAuth tokens, plugins in Java, or the metrics and objects inside Kafka's server.
 */

const inPackage = (name: string, classes: string): string[] =>
  classes
    .trim()
    .split(/\s+/)
    .map((one) => `${name}.${one}Test`)

const clients = "org.apache.kafka.clients"
const server = "org.apache.kafka.server"
const tools = "org.apache.kafka.tools"

export const groups: Readonly<Record<string, readonly string[]>> = {
  /** The part that the release check runs: classes with short cases, from each field. */
  quick: [
    ...inPackage(
      "kafka.server",
      `JoinGroupRequest LeaveGroupRequest OffsetCommitRequest TxnOffsetCommitRequest ShareGroupDescribeRequest`,
    ),
    ...inPackage(`${server}.requests`, "ProduceRequest"),
    ...inPackage(`${clients}.admin`, "AdminFenceProducers DescribeProducersWithBrokerId DescribeAuthorizedOperations"),
    ...inPackage(`${clients}.consumer`, "PlaintextConsumerAssign"),
    ...inPackage(tools, "UserScramCredentialsCommand LogDirsCommand"),
  ],
  consumer: [
    ...inPackage(
      `${clients}.consumer`,
      `PlaintextConsumer PlaintextConsumerSubscription PlaintextConsumerPoll PlaintextConsumerCommit
      PlaintextConsumerFetch PlaintextConsumerCallback PlaintextConsumerClose ConsumerIntegration ConsumerBounce
      ConsumerTopicCreation`,
    ),
    ...inPackage("kafka.api", "PlaintextConsumerAssignors"),
    ...inPackage(clients, "ClientRebootstrap"),
  ],
  producer: [
    ...inPackage("kafka.api", "TransactionsBounce PlaintextProducerSend"),
    ...inPackage(clients, "TransactionsExpiration TransactionsWithMaxInFlightOne"),
    ...inPackage(
      `${clients}.producer`,
      "ProducerIntegration ProducerCompression ProducerFailureHandling ProducerIdExpiration ProducerSendWhileDeletion",
    ),
    ...inPackage("kafka.server", "AddPartitionsToTxnRequestServer WriteTxnMarkersRequest"),
    ...inPackage(`${server}.log`, "LogAppendTime"),
  ],
  share: [
    ...inPackage(`${clients}.consumer`, "ShareConsumer"),
    ...inPackage("kafka.server", "ShareFetchAcknowledgeRequest ShareGroupHeartbeatRequest"),
  ],
  groups: [
    ...inPackage(
      "kafka.server",
      `ConsumerProtocolMigration ConsumerGroupHeartbeatRequest ConsumerGroupDescribeRequest StreamsGroupHeartbeatRequest
      StreamsGroupDescribeRequest OffsetFetchRequest OffsetDeleteRequest ListGroupsRequest DescribeGroupsRequest
      DeleteGroupsRequest HeartbeatRequest SyncGroupRequest`,
    ),
    ...inPackage("kafka.api", "GroupCoordinatorIntegration"),
  ],
  admin: [
    ...inPackage("kafka.api", "PlaintextAdminIntegration"),
    ...inPackage(
      `${clients}.admin`,
      `AutoTopicCreation DeleteTopic DescribeFeatures DynamicGroupConfigIntegration ListOffsetsIntegration
      RackAwareAutoTopicCreation StaticBrokerConfig`,
    ),
  ],
  requests: [
    ...inPackage(
      "kafka.server",
      `FetchRequest FetchRequestMaxBytes FetchFromFollowerIntegration ListOffsetsRequest OffsetsForLeaderEpochRequest
      DeleteRecordsRequest DeleteTopicsRequest DeleteTopicsRequestWithDeletionDisabled DescribeClusterRequest
      DescribeQuorumRequest AlterReplicaLogDirsRequest EdgeCaseRequest ApiVersionsRequest SaslApiVersionsRequest`,
    ),
    ...inPackage(server, "MetadataRequest"),
  ],
  acls: inPackage("kafka.api", "AuthorizerIntegration"),
  logins: [
    ...inPackage(
      "kafka.api",
      `SaslScramSslEndToEndAuthorization DelegationTokenEndToEndAuthorizationWithOwner
      SaslClientsWithInvalidCredentials SslConsumer SslProducerSend`,
    ),
    ...inPackage(`${clients}.consumer`, "SaslPlainPlaintextConsumer"),
    ...inPackage(
      "kafka.server",
      `DelegationTokenRequests DelegationTokenRequestsOnPlainText DelegationTokenRequestsWithDisableTokenFeature`,
    ),
  ],
  quotas: inPackage(`${server}.quota`, "ClientQuotasRequest"),
  cluster: [
    ...inPackage(
      server,
      `BootstrapControllersIntegration UncleanLeaderElection EligibleLeaderReplicasIntegration KRaftCluster
      ReconfigurableQuorumIntegration CordonedLogDirsIntegration`,
    ),
    ...inPackage(`${server}.config`, "DynamicConfig"),
    ...inPackage(clients, "MetadataVersionIntegration"),
    ...inPackage(`${tools}.reassign`, "ReassignPartitionsCommand"),
    ...inPackage(tools, "LeaderElectionCommand MetadataQuorumCommand FeatureCommand ClusterTool"),
  ],
  tools: [
    ...inPackage(
      tools,
      `TopicCommand ConfigCommandIntegration AclCommand GetOffsetShell BrokerApiVersionsCommand DeleteRecordsCommand
      GroupsCommand`,
    ),
    ...inPackage(`${tools}.consumer`, "ConsoleConsumer"),
  ],
  "group-tools": [
    ...inPackage(
      `${tools}.consumer.group`,
      `DescribeConsumerGroup ResetConsumerGroupOffset DeleteConsumerGroups ListConsumerGroup
      DeleteOffsetsConsumerGroupCommandIntegration`,
    ),
    ...inPackage(
      `${tools}.streams`,
      "ListStreamsGroup DescribeStreamsGroup DeleteStreamsGroup DeleteStreamsGroupOffset ResetStreamsGroupOffset",
    ),
  ],
}
