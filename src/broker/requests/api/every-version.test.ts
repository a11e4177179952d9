import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../../core/base/ids.js"
import { EncodeError } from "../../../core/protocol/codec.js"
import { encodeRequest } from "../../../core/protocol/request-header.js"
import type { Api } from "../../../core/protocol/message.js"
import { batchOf, inBrokerWorld } from "../../../programs/node/fixtures/broker-world.js"
import { ConnectionClosed } from "../../../core/net/wire-client.js"
import { offeredApis } from "./index.js"

type Request = Record<string, unknown>

const unknownId = "AAAAAAAAAAAAAAAAAAAABA"

/** For each API: a successful request, and requests for missing items. */
function requests(name: string, topicId: string): Request[] {
  const batch = batchOf(["x"])
  const places = [
    { topic: "t", topicId, partition: 0 },
    { topic: "t", topicId, partition: 7 },
    { topic: "nope", topicId: unknownId, partition: 0 },
    { topic: "bad name!", topicId: zeroUuid, partition: -1 },
  ]
  switch (name) {
    case "Produce":
      return places.map((each) => ({
        acks: -1,
        timeoutMs: 100,
        topicData: [
          { name: each.topic, topicId: each.topicId, partitionData: [{ index: each.partition, records: batch }] },
        ],
      }))
    case "Fetch":
      return places.flatMap((each) =>
        [0, 99].map((fetchOffset) => ({
          maxWaitMs: 0,
          minBytes: 1,
          topics: [
            {
              topic: each.topic,
              topicId: each.topicId,
              partitions: [{ partition: each.partition, fetchOffset, partitionMaxBytes: 1000 }],
            },
          ],
        })),
      )
    case "ReadClusterMetadata":
      return [{}]
    case "SyncRemoteSegments":
      return places.map(({ topicId, partition }) => ({ partitions: [{ topicId, partition }] }))
    case "DescribeConditions":
      return [{ nodeId: 1 }, { nodeId: 99 }]
    case "DescribeLeaderships":
      return [{ brokerId: 1, metadataOffset: 0 }]
    case "DescribePositions":
      return [-1, 0, 99].map((offset) => ({
        positions: places.map(({ topic, partition }) => ({ topic, partition, offset })),
      }))
    case "DescribeDeliveries":
      return [{ groupId: "g" }]
    case "ShareFetch":
    case "ShareAcknowledge":
      return [0, 1, -1].flatMap((shareSessionEpoch) =>
        places.map(({ topicId, partition: partitionIndex }) => {
          const batch = { firstOffset: 0, lastOffset: 0, acknowledgeTypes: [1] }
          const partitions = [{ partitionIndex, acknowledgementBatches: shareSessionEpoch === 0 ? [] : [batch] }]
          return { groupId: "g", memberId: "m", shareSessionEpoch, topics: [{ topicId, partitions }] }
        }),
      )
    case "SettleJobs":
    case "DescribeJobs":
      return places.map(({ topicId, partition }) => ({
        groupId: "g",
        partitions: [{ topicId, partition, jobs: [{ offset: 0, deliveryCount: 1, action: 1 }] }],
      }))
    case "FindJobs":
      return places.map(({ topicId, partition }) => ({
        groupId: "g",
        partitions: [{ topicId, partition, jobs: [{ key: Buffer.from("k"), logEnd: -1, awaited: -1 }] }],
      }))
    case "FindOutcomes":
      return places.map(({ topic }) => ({
        topic,
        leaderEpoch: 0,
        wanted: [{ key: Buffer.from("k"), awaited: -1, logEnd: -1 }],
      }))
    case "InitializeShareGroupState":
    case "ReadShareGroupState":
    case "WriteShareGroupState":
    case "DeleteShareGroupState":
    case "ReadShareGroupStateSummary":
      return ["g", ""].flatMap((groupId) =>
        places.map(({ topicId, partition }) => ({ groupId, topics: [{ topicId, partitions: [{ partition }] }] })),
      )
    case "SyncKey":
      return [-1, 0, 0, 9].map((known) => ({ key: "k", known, entry: batch }))
    case "ReadLocalStart":
      return places.map(({ topicId, partition }) => ({ topicId, partition, currentLeaderEpoch: -1 }))
    case "ReadIntactBatches":
      return places.flatMap(({ topicId, partition }) =>
        [-1, 0, 99].map((offset) => ({ topicId, partition, offset, maxBytes: offset, checksOnly: offset < 0 })),
      )
    case "DescribeRemoteLogs":
    case "DescribeReplicaLogs":
      return places.map((each) => ({ topics: [{ name: each.topic, partitions: [each.partition] }] }))
    case "CreateAcls":
      return [{ creations: [{}] }]
    case "DeleteAcls":
      return [{ filters: [{}] }]
    case "DescribeAcls":
      return [{}]
    case "ListOffsets":
      return places.flatMap((each) =>
        [-6, -5, -4, -3, -2, -1, 0, -99].map((timestamp) => ({
          replicaId: -1,
          topics: [{ name: each.topic, partitions: [{ partitionIndex: each.partition, timestamp }] }],
        })),
      )
    case "Metadata":
      return [
        { topics: null },
        { topics: [] },
        ...places.map((each) => ({ topics: [{ name: each.topic, topicId: zeroUuid }], allowAutoTopicCreation: false })),
        ...places.map((each) => ({ topics: [{ name: null, topicId: each.topicId }], allowAutoTopicCreation: false })),
      ]
    case "CreateTopics":
      return ["new", "t", "bad name!", ""].flatMap((topic) =>
        [true, false].map((validateOnly) => ({
          topics: [{ name: topic, numPartitions: 1, replicationFactor: 1 }],
          timeoutMs: 100,
          validateOnly,
        })),
      )
    case "DeleteTopics":
      return [
        { topicNames: ["nope"], topics: [{ name: "nope", topicId: zeroUuid }] },
        { topicNames: ["gone"], topics: [{ name: null, topicId: unknownId }] },
        { topicNames: ["new"], topics: [{ name: "new", topicId: zeroUuid }] },
      ]
    case "DeleteRecords":
      return places.map((each) => ({
        topics: [{ name: each.topic, partitions: [{ partitionIndex: each.partition, offset: 0 }] }],
      }))
    case "OffsetForLeaderEpoch":
      return places.map((each) => ({
        topics: [{ topic: each.topic, partitions: [{ partition: each.partition, leaderEpoch: 0 }] }],
      }))
    case "DescribeConfigs":
      return [2, 4, 8, 16, 32, 77].flatMap((resourceType) =>
        ["t", "nope", "1", ""].map((resourceName) => ({
          resources: [{ resourceType, resourceName, configurationKeys: null }],
          includeSynonyms: true,
          includeDocumentation: true,
        })),
      )
    case "AlterConfigs":
      return [2, 4, 8, 16, 32, 77].flatMap((resourceType) =>
        ["t", "nope", "1", ""].map((resourceName) => ({
          resources: [{ resourceType, resourceName, configs: [{ name: "retention.ms", value: "1000000" }] }],
        })),
      )
    case "IncrementalAlterConfigs":
      return [2, 4, 8, 16, 32, 77].flatMap((resourceType) =>
        ["t", "nope", "1", ""].map((resourceName) => ({
          resources: [
            { resourceType, resourceName, configs: [{ name: "retention.ms", configOperation: 0, value: "1000000" }] },
          ],
        })),
      )
    case "AlterReplicaLogDirs":
      return places.map((each) => ({
        dirs: [{ path: "/data", topics: [{ name: each.topic, partitions: [each.partition] }] }],
      }))
    case "DescribeLogDirs":
      return [
        { topics: null },
        { topics: [] },
        ...places.map((each) => ({ topics: [{ topic: each.topic, partitions: [each.partition] }] })),
      ]
    case "CreatePartitions":
      return places.map((each) => ({ topics: [{ name: each.topic, count: 2, assignments: null }] }))
    case "ElectLeaders":
      return [
        { topicPartitions: null },
        ...places.map((each) => ({ topicPartitions: [{ topic: each.topic, partitions: [each.partition] }] })),
      ]
    case "InitProducerId":
      return [{ transactionalId: null }, { transactionalId: "tx" }, { transactionalId: "" }]
    case "FindCoordinator":
      return [
        { key: "g", keyType: 0, coordinatorKeys: ["g"] },
        { key: "g", keyType: 9, coordinatorKeys: ["g"] },
        { key: "g", coordinatorKeys: [] },
        { key: "g", keyType: 1 },
      ]
    case "OffsetCommit":
      return ["g", ""].flatMap((groupId) =>
        places.map(({ topic, topicId, partition }) => ({
          groupId,
          topics: [
            {
              name: topic,
              topicId,
              partitions: [{ partitionIndex: partition, committedOffset: 1, committedMetadata: null }],
            },
          ],
        })),
      )
    case "OffsetFetch":
      return places.flatMap(({ topic, topicId, partition }) => {
        const topics = [{ name: topic, partitionIndexes: [partition] }]
        return [
          { groupId: "g", topics, groups: [{ groupId: "g", topics: [{ ...topics[0], topicId }] }] },
          { groupId: "nope", topics: null, groups: [{ groupId: "nope", topics: null }] },
          { groupId: "", topics: [], groups: [], requireStable: true },
        ]
      })
    case "JoinGroup":
      return ["g", ""].flatMap((groupId) =>
        ["", "x"].map((memberId) => ({
          groupId,
          memberId,
          sessionTimeoutMs: 10_000,
          protocolType: "consumer",
          protocols: [{ name: "range", metadata: Buffer.from("m") }],
        })),
      )
    case "SyncGroup":
      return ["g", ""].map((groupId) => ({ groupId, generationId: 1, memberId: "x" }))
    case "Heartbeat":
      return ["g", ""].map((groupId) => ({ groupId, generationId: 1, memberId: "x" }))
    case "LeaveGroup":
      return ["g", ""].map((groupId) => ({ groupId, memberId: "x", members: [{ memberId: "x" }] }))
    case "DescribeGroups":
      return [{ groups: ["g", "nope", "", "g"], includeAuthorizedOperations: true }, { groups: [] }]
    case "ListGroups":
      return [{}, { statesFilter: ["Empty"], typesFilter: ["classic"] }, { typesFilter: ["?"] }]
    case "DeleteGroups":
      return [{ groupsNames: ["nope", "", "nope"] }, { groupsNames: ["g"] }]
    case "OffsetDelete":
      return ["g", "nope", ""].flatMap((groupId) =>
        places.map(({ topic, partition }) => ({
          groupId,
          topics: [{ name: topic, partitions: [{ partitionIndex: partition }] }],
        })),
      )
    case "ConsumerGroupHeartbeat":
    case "StreamsGroupHeartbeat":
    case "ShareGroupHeartbeat":
      return ["g", ""].map((groupId) => ({ groupId, memberId: "x", memberEpoch: 7 }))
    case "DescribeShareGroupOffsets":
      return [null, [{ topicName: "nope", partitions: [0] }]].map((topics) => ({ groups: [{ groupId: "g", topics }] }))
    case "AlterShareGroupOffsets":
    case "DeleteShareGroupOffsets":
      return ["g", ""].map((groupId) => ({ groupId, topics: [{ topicName: "nope", partitions: [] }] }))
    case "ExplainGroup":
      return ["g", "nope", ""].map((groupId) => ({ groupId }))
    case "ConsumerGroupDescribe":
    case "StreamsGroupDescribe":
    case "ShareGroupDescribe":
      return [{ groupIds: ["g", "nope", "", "g"], includeAuthorizedOperations: true }, { groupIds: [] }]
    case "ApiVersions":
      return [
        { clientSoftwareName: "a", clientSoftwareVersion: "1" },
        { clientSoftwareName: "!", clientSoftwareVersion: "" },
      ]
    case "DescribeCluster":
      return [{}, { includeClusterAuthorizedOperations: true }, { endpointType: 2 }, { includeFencedBrokers: true }]
    case "DescribeProducers":
      return places.map((each) => ({ topics: [{ name: each.topic, partitionIndexes: [each.partition] }] }))
    case "ListConfigResources":
      return [{}, { resourceTypes: [2, 4] }, { resourceTypes: [77] }]
    case "DescribeTopicPartitions":
      return [
        { topics: [] },
        { topics: [], cursor: { topicName: "t", partitionIndex: 0 } },
        ...places.map((each) => ({ topics: [{ name: each.topic }] })),
      ]
    case "AlterPartitionReassignments":
      return places.flatMap((each) =>
        [[1], [1, 9], [], null].map((replicas) => ({
          topics: [{ name: each.topic, partitions: [{ partitionIndex: each.partition, replicas }] }],
        })),
      )
    case "ListPartitionReassignments":
      return [
        { topics: null },
        ...places.map((each) => ({ topics: [{ name: each.topic, partitionIndexes: [each.partition] }] })),
      ]
    case "UpdateFeatures":
      return ["metadata.version", "group.version", "nope"].flatMap((feature) =>
        [-1, 0, 1, 30, 99].flatMap((maxVersionLevel) =>
          [1, 2, 7].map((upgradeType) => ({
            featureUpdates: [{ feature, maxVersionLevel, upgradeType }],
            validateOnly: true,
          })),
        ),
      )
    case "UnregisterBroker":
      return [{ brokerId: 9 }, { brokerId: -1 }]
    case "DescribeQuorum":
      return [{ topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }] }, { topics: [] }]
    case "AddRaftVoter":
      return [{ clusterId: "elsewhere", voterId: 9, voterDirectoryId: topicId, timeoutMs: 1, listeners: [] }]
    case "RemoveRaftVoter":
      return [{ clusterId: "elsewhere", voterId: 9, voterDirectoryId: topicId }]
    case "AddPartitionsToTxn":
      return places.flatMap(({ topic, partition }) => {
        const producer = { producerId: 1, producerEpoch: 0, topics: [{ name: topic, partitions: [partition] }] }
        const transaction = { transactionalId: "tx", ...producer }
        return [
          {
            transactions: [transaction, { ...transaction, verifyOnly: true }, { ...transaction, transactionalId: "" }],
          },
          { v3AndBelowTransactionalId: "tx", v3AndBelowProducerId: 1, v3AndBelowTopics: producer.topics },
        ]
      })
    case "AddOffsetsToTxn":
      return ["tx", ""].map((transactionalId) => ({ transactionalId, producerId: 1, groupId: "g" }))
    case "EndTxn":
      return ["tx", ""].map((transactionalId) => ({ transactionalId, producerId: 1, committed: true }))
    case "WriteTxnMarkers":
      return [...places, { topic: "__consumer_offsets", partition: 0 }].map(({ topic, partition }) => ({
        markers: [{ producerId: 1, transactionResult: true, topics: [{ name: topic, partitionIndexes: [partition] }] }],
      }))
    case "TxnOffsetCommit":
      return ["g", ""].flatMap((groupId) =>
        places.map(({ topic, topicId, partition }) => ({
          transactionalId: "tx",
          groupId,
          topics: [{ name: topic, topicId, partitions: [{ partitionIndex: partition, committedOffset: 1 }] }],
        })),
      )
    case "DescribeTransactions":
      return [{ transactionalIds: ["tx", "nope", ""] }, { transactionalIds: [] }]
    case "AlterClientQuotas":
      return [{ entries: [{}, { entity: [{ entityType: "user", entityName: "u" }], ops: [{ key: "constructor" }] }] }]
    case "DescribeClientQuotas":
      return [{}, { components: [{ entityType: "user", matchType: -1 }] }]
    case "AlterUserScramCredentials":
      return [
        {},
        {
          deletions: [{}],
          upsertions: [{ name: "u", mechanism: 1, iterations: 4096, saltedPassword: Buffer.alloc(32) }],
        },
      ]
    case "DescribeUserScramCredentials":
      return [{ users: null }, { users: [{ name: "u" }, { name: "u" }, {}] }]
    case "CreateDelegationToken":
      return [{}, { ownerPrincipalType: null, ownerPrincipalName: "u", renewers: [{}] }]
    case "RenewDelegationToken":
    case "ExpireDelegationToken":
    case "DescribeDelegationToken":
    case "SaslHandshake":
    case "SaslAuthenticate":
    case "RecordAudit":
    case "RelayClient":
    case "ForwardHttp":
    case "CutLogs":
    case "CopyLogs":
    case "EndBackup":
    case "RecoverFromStore":
    case "ListThrottledClients":
    case "DescribeLoad":
      return [{}]
    case "StoreLetters":
      return places.map(({ topic, partition }) => ({ topic, partition, batch: Buffer.alloc(3) }))
    case "DefineQueue":
      return ["", "queue"].map((groupId) => ({ groupId, topics: [{ name: "nope", fromStart: false }] }))
    case "SyncMirror":
      return [{ mirror: "nope" }]
    case "DescribeMirrors":
      return [{}, { mirrors: ["m", "nope"], topics: ["t", "nope"] }]
    case "AlterMirror":
      return Array.from({ length: 14 }, (_, action) => ({
        mirror: "m",
        action,
        topics: places.map((each) => ({ name: each.topic, topicId: each.topicId })),
      }))
    case "ListTransactions":
      return [
        {},
        { stateFilters: ["Ongoing", "?"], producerIdFilters: [1], durationFilter: 5 },
        { transactionalIdPattern: "tx.*" },
        { transactionalIdPattern: "(" },
      ]
    default:
      throw new Error(`no requests for ${name}: a new API needs some here`)
  }
}

/** The request without fields that this version lacks. */
function encodable(api: Api, version: number, request: Request): Record<string, unknown> {
  const fields = Object.entries(request).filter(([name, value]) => {
    try {
      encodeRequest(api, version, 0, null, api.request.create({ [name]: value } as never) as never)
      return true
    } catch (error) {
      if (error instanceof EncodeError) return false
      throw error
    }
  })
  return api.request.create(Object.fromEntries(fields) as never)
}

for (const api of offeredApis()) {
  test(`${api.name} responds in every version to every request`, async () => {
    await inBrokerWorld(async (t) => {
      const topicId = await t.createTopic("t", 1)
      for (let version = api.minVersion; version <= api.maxVersion; version++) {
        for (const request of requests(api.name, topicId)) {
          try {
            await t.client.send(api, version, encodable(api, version, request) as never)
          } catch (error) {
            if (error instanceof ConnectionClosed)
              assert.fail(`version ${version} closed the connection at ${JSON.stringify(request)}`)
            throw error
          }
        }
      }
      assert.deepEqual(t.fatal, [])
      assert.deepEqual(
        t.world.logLines.filter(({ level }) => level === "error"),
        [],
      )
    })
  })
}
