/**
 * Sends lists of topics to each API that names topics: several, repeated, unknown and hidden ones, by name and by id.
 *
 * `topic-lists.ts` has the lists. A client must get a result for all that it has asked for.
 */
import { hangMs } from "../../verify/harness/until.js"
import { type Uuid, zeroUuid } from "../../src/core/base/ids.js"
import { Errors } from "../../src/core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../src/core/protocol/message.js"
import { addPartitionsToTxn } from "../../src/core/protocol/messages/add-partitions-to-txn.js"
import { alterPartitionReassignments } from "../../src/core/protocol/messages/alter-partition-reassignments.js"
import { consumerGroupHeartbeat } from "../../src/core/protocol/messages/consumer-group-heartbeat.js"
import { createPartitions } from "../../src/core/protocol/messages/create-partitions.js"
import { createTopics } from "../../src/core/protocol/messages/create-topics.js"
import { deleteRecords } from "../../src/core/protocol/messages/delete-records.js"
import { deleteTopics } from "../../src/core/protocol/messages/delete-topics.js"
import { describeConfigs } from "../../src/core/protocol/messages/describe-configs.js"
import { describeLogDirs } from "../../src/core/protocol/messages/describe-log-dirs.js"
import { describeProducers } from "../../src/core/protocol/messages/describe-producers.js"
import { describeTopicPartitions } from "../../src/core/protocol/messages/describe-topic-partitions.js"
import { electLeaders } from "../../src/core/protocol/messages/elect-leaders.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { incrementalAlterConfigs } from "../../src/core/protocol/messages/incremental-alter-configs.js"
import { initProducerId } from "../../src/core/protocol/messages/init-producer-id.js"
import { listOffsets } from "../../src/core/protocol/messages/list-offsets.js"
import { listPartitionReassignments } from "../../src/core/protocol/messages/list-partition-reassignments.js"
import { metadata } from "../../src/core/protocol/messages/metadata.js"
import { offsetCommit } from "../../src/core/protocol/messages/offset-commit.js"
import { offsetDelete } from "../../src/core/protocol/messages/offset-delete.js"
import { offsetFetch } from "../../src/core/protocol/messages/offset-fetch.js"
import { offsetForLeaderEpoch } from "../../src/core/protocol/messages/offset-for-leader-epoch.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { shareAcknowledge } from "../../src/core/protocol/messages/share-acknowledge.js"
import { shareFetch } from "../../src/core/protocol/messages/share-fetch.js"
import { shareGroupHeartbeat } from "../../src/core/protocol/messages/share-group-heartbeat.js"
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
} from "../../src/core/protocol/messages/share-group-offsets.js"
import { txnOffsetCommit } from "../../src/core/protocol/messages/txn-offset-commit.js"
import { batchesIn, buildBatch } from "../../src/core/protocol/record-batch.js"
import { joining } from "./requests.js"
import type { Scenario, Session } from "./session.js"
import { type Entry, listsOf, topicsOf } from "./topic-lists.js"
import { settled } from "./transaction-scenarios.js"

const timeoutMs = hangMs
const noOperations = { includeClusterAuthorizedOperations: false, includeTopicAuthorizedOperations: false }
const indexed = <T>({ partitions }: Entry, fields: T) =>
  partitions.map((partitionIndex) => ({ partitionIndex, ...fields }))

/**
 * Returns one item for each partition, with the fields of its topic. Kafka often joins the entries of a repeated topic
 * and omits topics without partitions, and Ottla returns the entries of the request. Clients read both forms.
 */
const byPartition = (topics: readonly object[]): object[] =>
  topics.flatMap((topic) => {
    const [field, partitions] = Object.entries(topic).find(([, value]) => Array.isArray(value))!
    return (partitions as readonly object[]).map((partition) => ({ ...topic, [field]: partition }))
  })

const distinct = <T>(items: readonly T[]): T[] => [
  ...new Map(items.map((each) => [JSON.stringify(each), each])).values(),
]

const partitionsOfTopics = {
  select: ({ topics, ...rest }: { readonly topics: readonly object[] }) => ({ ...rest, topics: byPartition(topics) }),
}

type Named = { readonly name: string | null; readonly topicId: Uuid }

async function descriptions(session: Session): Promise<void> {
  const topics = await topicsOf(session, "described")
  const askMetadata = (label: string, version: number, named: readonly Named[]) =>
    session.ask(
      label,
      metadata,
      version,
      { topics: named, allowAutoTopicCreation: false, ...noOperations },
      { select: (answer) => answer.topics },
    )
  for (const [label, entries] of listsOf(topics)) {
    const byName = entries.map(({ name }) => ({ name, topicId: zeroUuid }))
    for (const version of [9, 13]) await askMetadata(`${label}, by name`, version, byName)
    // The Java client sends an empty name with an id.
    for (const name of ["", null]) {
      const byId = entries.map(({ topicId }) => ({ name, topicId }))
      await askMetadata(`${label}, by id with the name ${JSON.stringify(name)}`, 13, byId)
    }
    await askMetadata(`${label}, by name and id`, 13, entries)
    if (entries.length === 0) continue
    await session.ask(label, describeTopicPartitions, 0, { topics: entries })
    const configurationKeys = ["cleanup.policy"]
    const resources = entries.map(({ name }) => ({ resourceType: 2, resourceName: name, configurationKeys }))
    await session.ask(label, describeConfigs, 4, { resources })
    await session.ask(
      label,
      listOffsets,
      9,
      {
        replicaId: -1,
        isolationLevel: 0,
        timeoutMs,
        topics: entries.map((entry) => ({ name: entry.name, partitions: indexed(entry, { timestamp: -1 }) })),
      },
      partitionsOfTopics,
    )
    await session.ask(label, offsetForLeaderEpoch, 4, {
      topics: entries.map(({ name, partitions }) => ({
        topic: name,
        partitions: partitions.map((partition) => ({ partition, leaderEpoch: 0 })),
      })),
    })
    const withIndexes = entries.map(({ name, partitions }) => ({ name, partitionIndexes: partitions }))
    await session.ask(label, describeProducers, 0, { topics: withIndexes })
    await session.ask(label, listPartitionReassignments, 0, { topics: withIndexes })
    await session.ask(
      label,
      describeLogDirs,
      4,
      { topics: entries.map(({ name, partitions }) => ({ topic: name, partitions })) },
      { select: ({ results }) => results.map((directory) => directory.topics) },
    )
  }
  const { a, b, gone } = topics
  const mixed: Record<string, readonly Named[]> = {
    "a name and the id of another topic in one entry": [{ name: a.name, topicId: b.topicId }],
    "a name and an unknown id in one entry": [{ name: a.name, topicId: gone.topicId }],
    "an entry with a name and one with an id": [
      { name: a.name, topicId: zeroUuid },
      { name: "", topicId: b.topicId },
    ],
    "one topic by name and by id": [
      { name: a.name, topicId: zeroUuid },
      { name: null, topicId: a.topicId },
    ],
  }
  for (const [label, named] of Object.entries(mixed))
    for (const version of [11, 12]) await askMetadata(label, version, named)
  const unused = [{ name: "described-unused", topicId: a.topicId }]
  await session.send(metadata, 12, { topics: unused, allowAutoTopicCreation: true, ...noOperations })
  await askMetadata("the name beside an id is not created", 12, [{ name: unused[0]!.name, topicId: zeroUuid }])
}

const fetched = ({ errorCode, sessionId, responses }: ResponseOf<typeof fetch>) => ({
  errorCode,
  hasSession: sessionId !== 0,
  // A topic can have several entries in the response.
  partitions: responses.flatMap(({ topic, topicId, partitions }) =>
    partitions.map(({ partitionIndex, errorCode, highWatermark, records }) => ({
      ...{ topic, topicId, partitionIndex, errorCode, highWatermark },
      batches: [...batchesIn(records ?? Buffer.alloc(0))].length,
    })),
  ),
})

const produced = (entries: readonly Entry[]) => ({
  acks: -1,
  timeoutMs,
  topicData: entries.map(({ name, topicId, partitions }) => ({
    ...{ name, topicId },
    partitionData: partitions.map((index) => ({
      index,
      records: buildBatch({ records: [{ value: Buffer.from("v"), timestamp: Date.now() }] }),
    })),
  })),
})

async function writes(session: Session): Promise<void> {
  const select = ({ responses }: ResponseOf<typeof produce>) =>
    responses.flatMap(({ name, topicId, partitionResponses }) =>
      partitionResponses.map(({ index, errorCode }) => ({ name, topicId, index, errorCode })),
    )
  for (const [label, entries] of listsOf(await topicsOf(session, "written")))
    for (const version of [12, 13]) await session.ask(label, produce, version, produced(entries), { select })
}

async function records(session: Session): Promise<void> {
  const all = await topicsOf(session, "records")
  const lists = listsOf(all)
  await session.send(produce, 12, produced([all.a, all.b, all.c].map((topic) => ({ ...topic, partitions: [0, 1] }))))
  const named = (entries: readonly Entry[]) =>
    entries.map(({ name, topicId, partitions }) => ({ topic: name, topicId, partitions }))
  for (const [label, entries] of lists)
    for (const version of [12, 17]) {
      const topics = named(entries).map(({ partitions, ...topic }) => ({
        ...topic,
        partitions: partitions.map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 << 20 })),
      }))
      const ask = (step: string, more: object) =>
        session.ask(
          `${label}, ${step}`,
          fetch,
          version,
          { maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [], ...more },
          { select: fetched },
        )
      await ask("no session", {})
      // Only Kafka begins a session without partitions.
      if (entries.length === 0) continue
      const { sessionId } = (await ask("a new session", { sessionEpoch: 0 }))!
      await ask("no changes", { sessionId, sessionEpoch: 1, topics: [] })
      await ask("named again", { sessionId, sessionEpoch: 2 })
      const forgottenTopicsData = named(entries.slice(0, 1))
      await ask("the first is forgotten", { sessionId, sessionEpoch: 3, topics: [], forgottenTopicsData })
    }
  for (const [label, entries] of lists) {
    const topics = entries.map((entry) => ({ name: entry.name, partitions: indexed(entry, { offset: 1 }) }))
    await session.ask(
      label,
      deleteRecords,
      2,
      { topics, timeoutMs },
      { select: (answer) => distinct(byPartition(answer.topics)) },
    )
  }
}

async function offsets(session: Session): Promise<void> {
  const lists = listsOf(await topicsOf(session, "offsets"))
  for (const [index, [label, entries]] of lists.entries()) {
    const topics = entries.map((entry, at) => ({
      ...entry,
      partitions: indexed(entry, { committedOffset: 10 + at, committedMetadata: "" }),
    }))
    const asked = entries.map((entry) => ({ ...entry, partitionIndexes: entry.partitions }))
    for (const version of [9, 10]) {
      const groupId = `lists-${index}-${version}`
      await session.ask(label, offsetCommit, version, { groupId, memberId: "", topics })
      await session.ask(label, offsetFetch, version, { groupId: "", topics: [], groups: [{ groupId, topics: asked }] })
      await session.ask(`${label}, all`, offsetFetch, version, {
        groupId: "",
        topics: [],
        groups: [{ groupId, topics: null }],
      })
    }
    const groupId = `lists-${index}-9`
    await session.ask(label, offsetFetch, 7, { groupId, topics: asked, groups: [] })
    if (entries.length === 0) continue
    await session.ask(
      label,
      offsetDelete,
      0,
      {
        groupId,
        topics: entries.map((entry) => ({ name: entry.name, partitions: indexed(entry, {}) })),
      },
      partitionsOfTopics,
    )
    await session.ask(`${label}, deleted`, offsetFetch, 9, {
      groupId: "",
      topics: [],
      groups: [{ groupId, topics: null }],
    })
  }
}

async function transactions(session: Session): Promise<void> {
  const lists = listsOf(await topicsOf(session, "transactions"))
  const transactionalId = "lists"
  await settled(
    () => session.send(findCoordinator, 4, { key: "", keyType: 1, coordinatorKeys: [transactionalId] }),
    (answer) => answer?.coordinators[0]?.errorCode === Errors.NONE,
  )
  const { producerId, producerEpoch } = (await settled(
    () => session.send(initProducerId, 5, { transactionalId, transactionTimeoutMs: 60_000 }),
    (answer) => answer?.errorCode === Errors.NONE,
  ))!
  for (const [label, entries] of lists) {
    await session.ask(
      label,
      addPartitionsToTxn,
      3,
      {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: entries,
        transactions: [],
      },
      { select: (answer) => byPartition(answer.resultsByTopicV3AndBelow) },
    )
    const topics = entries.map((entry) => ({
      name: entry.name,
      topicId: entry.topicId,
      partitions: indexed(entry, { committedOffset: 1, committedMetadata: "" }),
    }))
    const request = {
      transactionalId,
      groupId: "lists-in-transaction",
      producerId,
      producerEpoch,
      memberId: "",
      topics,
    }
    for (const version of [5, 6]) await session.ask(label, txnOffsetCommit, version, request, partitionsOfTopics)
  }
}

async function members(session: Session): Promise<void> {
  for (const [index, [label, entries]] of listsOf(await topicsOf(session, "members")).entries()) {
    const subscribedTopicNames = entries.map(({ name }) => name)
    await session.ask(
      label,
      consumerGroupHeartbeat,
      1,
      joining(`lists-members-${index}`, "m", { subscribedTopicNames }),
    )
    await session.ask(
      label,
      shareGroupHeartbeat,
      1,
      { groupId: `lists-share-members-${index}`, memberId: "m", memberEpoch: 0, subscribedTopicNames },
      { select: ({ errorCode }) => errorCode },
    )
  }
}

async function shares(session: Session): Promise<void> {
  const topics = await topicsOf(session, "shares")
  const lists = listsOf(topics)
  const alter = (groupId: string, entries: readonly Entry[]) => ({
    groupId,
    topics: entries.map((entry) => ({ topicName: entry.name, partitions: indexed(entry, { startOffset: 0 }) })),
  })
  const all = [topics.a, topics.b, topics.c, topics.hidden, topics.hidden2].map((topic) => ({
    ...topic,
    partitions: [0, 1],
  }))
  const groupId = "lists-shares"
  // The first changes fail while the topic of the share coordinator is created.
  await settled(
    async () => {
      await session.send(alterShareGroupOffsets, 0, alter(groupId, all))
      return session.send(describeShareGroupOffsets, 1, { groups: [{ groupId, topics: null }] })
    },
    (answer) => {
      const partitions = answer?.groups[0]?.topics.flatMap((topic) => topic.partitions) ?? []
      return partitions.length > 0 && partitions.every(({ startOffset }) => startOffset === 0)
    },
  )
  const describe = (label: string, group: RequestInputOf<typeof describeShareGroupOffsets>["groups"][number]) =>
    session.ask(
      label,
      describeShareGroupOffsets,
      1,
      { groups: [group] },
      {
        select: ({ groups: [answer] }) => ({
          errorCode: answer!.errorCode,
          topics: distinct(byPartition(answer!.topics)),
        }),
      },
    )
  // Kafka names a partition without records and errors only in some responses.
  const failures = {
    select: ({ errorCode, responses }: ResponseOf<typeof shareAcknowledge>) => ({
      errorCode,
      topics: responses.flatMap(({ topicId, partitions }) =>
        partitions.flatMap(({ partitionIndex, errorCode }) =>
          errorCode === Errors.NONE ? [] : { topicId, partitionIndex, errorCode },
        ),
      ),
    }),
  }
  for (const [index, [label, entries]] of lists.entries()) {
    const named = entries.map(({ name, partitions }) => ({ topicName: name, partitions }))
    // Kafka does not respond for a missing partition of a topic.
    if (label !== "unknown partitions") await describe(label, { groupId, topics: named })
    const member = { groupId, memberId: `m${index}` }
    const byId = entries.map((entry) => ({ ...entry, partitions: indexed(entry, { acknowledgementBatches: [] }) }))
    const limits = { maxWaitMs: 0, minBytes: 1, maxRecords: 10, batchSize: 10, forgottenTopicsData: [] }
    await session.ask(label, shareFetch, 1, { ...member, ...limits, shareSessionEpoch: 0, topics: byId }, failures)
    await session.ask(label, shareAcknowledge, 1, { ...member, shareSessionEpoch: -1, topics: byId }, failures)
    // Kafka fails to change any offset of such a list.
    if (entries.some(({ partitions }) => partitions.includes(-1))) continue
    const other = `${groupId}-${index}`
    await session.ask(label, alterShareGroupOffsets, 0, alter(other, entries), {
      select: ({ errorCode, responses }) => ({ errorCode, topics: byPartition(responses) }),
    })
    await describe(`${label}, all`, { groupId: other, topics: null })
    await session.ask(
      label,
      deleteShareGroupOffsets,
      0,
      { groupId: other, topics: named },
      {
        select: ({ errorCode, responses }) => ({ errorCode, topics: distinct(responses) }),
      },
    )
  }
}

async function changes(session: Session): Promise<void> {
  const topics = await topicsOf(session, "changed")
  for (const [label, entries] of listsOf(topics)) {
    const dry = { timeoutMs, validateOnly: true }
    const settings = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
    await session.ask(
      label,
      createTopics,
      7,
      { topics: entries.map(({ name }) => ({ name, ...settings })), ...dry },
      { select: (answer) => answer.topics.map(({ name, errorCode }) => ({ name, errorCode })) },
    )
    const grown = entries.map(({ name }) => ({ name, count: 3, assignments: null }))
    await session.ask(label, createPartitions, 3, { topics: grown, ...dry })
    const configs = [{ name: "retention.ms", configOperation: 0, value: "1000" }]
    const resources = entries.map(({ name }) => ({ resourceType: 2, resourceName: name, configs }))
    await session.ask(label, incrementalAlterConfigs, 1, { resources, validateOnly: true })
    const topicPartitions = entries.map(({ name, partitions }) => ({ topic: name, partitions }))
    await session.ask(label, electLeaders, 2, { electionType: 0, topicPartitions })
    await session.ask(
      label,
      alterPartitionReassignments,
      1,
      {
        topics: entries.map((entry) => ({ name: entry.name, partitions: indexed(entry, { replicas: [1] }) })),
      },
      { select: ({ errorCode, responses }) => ({ errorCode, responses }) },
    )
  }
}

async function deletions(session: Session): Promise<void> {
  const { a, b, c, gone, gone2, hidden, hidden2, hiddenGone } = await topicsOf(session, "deleted")
  const name = (topic: Named): Named => ({ name: topic.name, topicId: zeroUuid })
  const id = (topic: Named, name: string | null = null): Named => ({ name, topicId: topic.topicId })
  // Only the last lists delete a topic that the others need.
  const lists: Record<string, readonly Named[]> = {
    "no topics": [],
    "unknown topics": [name(gone), name(gone2), id(gone), id(gone2)],
    "a name twice and an id twice": [name(a), id(b), name(a), id(b)],
    "unknown topics twice": [name(gone), name(gone), id(gone2), id(gone2)],
    "ids with an empty name": [id(a, ""), id(b, "")],
    "names with ids": [a, id(b, a.name), c],
    "neither a name nor an id": [{ name: null, topicId: zeroUuid }, name(gone), { name: "", topicId: zeroUuid }],
    "one topic by name and by id": [name(a), id(a)],
    "a name that reads like an id": [{ name: gone.topicId, topicId: zeroUuid }, id(gone)],
    "a name, and the same name with an id": [name(c), c],
    "hidden topics": [name(hidden), id(hidden2), name(hiddenGone)],
    "several topics": [name(a), id(b)],
  }
  for (const [label, topics] of Object.entries(lists))
    await session.ask(label, deleteTopics, 6, { topics, topicNames: [], timeoutMs })
  const topicNames = [gone.name, "", gone.name, gone2.name]
  await session.ask("unknown topics", deleteTopics, 5, { topics: [], topicNames, timeoutMs })
}

export const topicListScenarios: readonly Scenario[] = Object.entries({
  descriptions,
  writes,
  records,
  offsets,
  transactions,
  members,
  shares,
  changes,
  deletions,
}).map(([name, run]) => ({ name: `lists of topics, ${name}`, run }))
