/** Scenarios for the members of share groups (KIP-932) and for their administration. */
import type { RequestInputOf, ResponseOf } from "../../src/core/protocol/message.js"
import { consumerGroupHeartbeat } from "../../src/core/protocol/messages/consumer-group-heartbeat.js"
import { joinGroup } from "../../src/core/protocol/messages/join-group.js"
import { shareGroupDescribe } from "../../src/core/protocol/messages/share-group-describe.js"
import { shareGroupHeartbeat } from "../../src/core/protocol/messages/share-group-heartbeat.js"
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
} from "../../src/core/protocol/messages/share-group-offsets.js"
import { deletes, describes, goneTopic, offsetsOf, otherTopic, topic, unknownMembers } from "./offsets.js"
import { joining } from "./requests.js"
import type { Scenario, Session } from "./session.js"

type Beat = RequestInputOf<typeof shareGroupHeartbeat>
type Answer = ResponseOf<typeof shareGroupHeartbeat>

/** Ottla's interval is shorter while partitions have no state. The assignors choose different partitions. */
const compared = ({ heartbeatIntervalMs, assignment, ...answer }: Answer) => ({
  ...answer,
  hasInterval: heartbeatIntervalMs > 0,
  partitions: assignment?.topicPartitions.flatMap(({ partitions }) => partitions).length,
})

const join = (groupId: string, memberId: string, names = [topic]): Beat => ({
  groupId,
  memberId,
  memberEpoch: 0,
  subscribedTopicNames: names,
})

const ask = async (session: Session, label: string, request: Beat) =>
  (await session.ask(label, shareGroupHeartbeat, 1, request, { select: compared }))!

const describe = (session: Session, label: string, groupId: string) =>
  session.ask(label, shareGroupDescribe, 1, { groupIds: [groupId], includeAuthorizedOperations: true })

type Asked = RequestInputOf<typeof describeShareGroupOffsets>["groups"][number]["topics"]

const startOffsets = (session: Session, label: string, groupId: string, topics: Asked = null, version = 1) =>
  session.ask(label, describeShareGroupOffsets, version, { groups: [{ groupId, topics }] })

/** Waits without heartbeats, so that both brokers have the same epochs. */
const initialized = (session: Session, groupId: string, count: number) =>
  session.askUntil(
    "all partitions have a state",
    describeShareGroupOffsets,
    1,
    { groups: [{ groupId, topics: null }] },
    ({ groups }) => groups[0]!.topics.flatMap(({ partitions }) => partitions).length === count,
  )

const alter = (session: Session, label: string, groupId: string, topicName = topic, indexes = [0]) =>
  session.ask(label, alterShareGroupOffsets, 0, {
    groupId,
    topics: [{ topicName, partitions: indexes.map((partitionIndex) => ({ partitionIndex, startOffset: 0 })) }],
  })

const deleteOffsets = (session: Session, label: string, groupId: string, names = [topic]) =>
  session.ask(label, deleteShareGroupOffsets, 0, { groupId, topics: names.map((topicName) => ({ topicName })) })

async function wrongRequests(session: Session): Promise<void> {
  const groupId = "share-wrong"
  const joins: Record<string, Partial<Beat>> = {
    "no member id": { memberId: "" },
    "a blank member id": { memberId: " " },
    "a long member id": { memberId: "m".repeat(37) },
    "no group id": { groupId: "" },
    "an empty rack": { rackId: "" },
    "no topics": { subscribedTopicNames: null },
    "an empty list of topics": { subscribedTopicNames: [] },
  }
  for (const [name, more] of Object.entries(joins)) await ask(session, name, { ...join(groupId, "m"), ...more })
  for (const memberEpoch of [5, -1, -2])
    await ask(session, `no group, epoch ${memberEpoch}`, { groupId, memberId: "m", memberEpoch })
  for (const id of [groupId, ""]) {
    await describe(session, `no group "${id}"`, id)
    await startOffsets(session, `no group "${id}"`, id)
    await deleteOffsets(session, `no group "${id}"`, id)
  }
  await alter(session, "no group id", "")
  await ask(session, "a missing topic", join(groupId, "m", [goneTopic]))
  for (const memberEpoch of [9, 1]) await ask(session, `epoch ${memberEpoch}`, { groupId, memberId: "m", memberEpoch })
  for (const memberEpoch of [2, -1])
    await ask(session, `a stranger, epoch ${memberEpoch}`, { groupId, memberId: "x", memberEpoch })
}

async function members(session: Session): Promise<void> {
  const groupId = "share-members"
  const epochs = new Map<string, number>()
  const send = async (label: string, memberId: string, more: Partial<Beat> = {}) => {
    const request = epochs.has(memberId)
      ? { groupId, memberId, memberEpoch: epochs.get(memberId)! }
      : join(groupId, memberId, [otherTopic])
    epochs.set(memberId, (await ask(session, `${memberId} ${label}`, { ...request, ...more })).memberEpoch)
  }
  await send("joins", "a", { rackId: "rack" })
  await initialized(session, groupId, 2)
  await send("receives its partitions", "a")
  await send("has nothing new", "a")
  await send("repeats its topics", "a", { subscribedTopicNames: [otherTopic] })
  await send("has the previous epoch", "a", { memberEpoch: 2, subscribedTopicNames: [otherTopic] })
  await send("joins again", "a", join(groupId, "a", [otherTopic]))
  await describe(session, "one member", groupId)
  await describes(session, groupId)
  await send("joins", "b")
  await send("gives up a partition", "a")
  await send("changes its topics", "b", { subscribedTopicNames: [topic] })
  await initialized(session, groupId, 5)
  for (const id of ["b", "a"]) await send("has a whole topic", id)
  await describe(session, "two members", groupId)
  await send("has no topics", "b", { subscribedTopicNames: [] })
  await alter(session, "with members", groupId)
  await deleteOffsets(session, "with members", groupId)
  await deletes(session, groupId)
  for (const id of ["a", "b"]) await send("leaves", id, { memberEpoch: -1 })
  await describe(session, "no members", groupId)
  await deletes(session, groupId)
  await startOffsets(session, "deleted", groupId, [{ topicName: topic, partitions: [0] }])
}

async function offsets(session: Session): Promise<void> {
  const groupId = "share-offsets"
  await alter(session, "a new group, and a missing partition", groupId, topic, [0, 2, 9])
  await initialized(session, groupId, 2)
  await alter(session, "a missing topic", groupId, goneTopic)
  const named = [topic, goneTopic].map((topicName) => ({ topicName, partitions: [0, 1] }))
  for (const version of [0, 1]) await startOffsets(session, "named partitions", groupId, named, version)
  await startOffsets(session, "no topics", groupId, [])
  await deleteOffsets(session, "with and without offsets", groupId, [topic, otherTopic, goneTopic])
  await startOffsets(session, "deleted", groupId)
}

async function otherTypes(session: Session): Promise<void> {
  const [share, other] = ["share-first", "share-second"]
  await ask(session, "joins", join(share, "m", [goneTopic]))
  await ask(session, "leaves", { groupId: share, memberId: "m", memberEpoch: -1 })
  await session.ask("a consumer joins", consumerGroupHeartbeat, 1, joining(share, "c"))
  const classic = {
    memberId: "",
    sessionTimeoutMs: 10_000,
    protocolType: "consumer",
    protocols: [{ name: "range", metadata: Buffer.alloc(0) }],
  }
  await session.ask("a classic member joins", joinGroup, 5, { ...classic, groupId: share })
  await offsetsOf(session, share, unknownMembers.slice(0, 2))
  await session.send(consumerGroupHeartbeat, 1, joining(other, "c"))
  await session.send(consumerGroupHeartbeat, 1, { groupId: other, memberId: "c", memberEpoch: -1 })
  await ask(session, "an empty consumer group", join(other, "m"))
  await describe(session, "a consumer group", other)
  await startOffsets(session, "a consumer group", other)
  await alter(session, "a consumer group", other)
  await deleteOffsets(session, "a consumer group", other)
}

export const shareGroupScenarios: readonly Scenario[] = [
  { name: "wrong requests", run: wrongRequests },
  { name: "members", run: members },
  { name: "offsets", run: offsets },
  { name: "other types", run: otherTypes },
]
