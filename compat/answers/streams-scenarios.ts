/** Scenarios for streams groups (KIP-1071): wrong heartbeats, missing topics, and the hand-over of tasks. */
import {
  type Beat,
  beat,
  countingTopology,
  internalTopic,
  join,
  noTasks,
  topologyOf,
} from "../../src/broker/coordinator/group/streams/fixtures/requests.js"
import type { ResponseOf } from "../../src/core/protocol/message.js"
import { consumerGroupHeartbeat } from "../../src/core/protocol/messages/consumer-group-heartbeat.js"
import { joinGroup } from "../../src/core/protocol/messages/join-group.js"
import { leaveGroup } from "../../src/core/protocol/messages/leave-group.js"
import { streamsGroupDescribe } from "../../src/core/protocol/messages/streams-group-describe.js"
import { streamsGroupHeartbeat } from "../../src/core/protocol/messages/streams-group-heartbeat.js"
import { deletes, describes, goneTopic, identitiesOf, offsetsOf, otherTopic, topic, unknownMembers } from "./offsets.js"
import { joining } from "./requests.js"
import type { Scenario, Session } from "./session.js"

type Answer = ResponseOf<typeof streamsGroupHeartbeat>

/** Ottla's interval is shorter while a group changes. An epoch of endpoints has a meaning only for its coordinator. */
const compared = ({ heartbeatIntervalMs, endpointInformationEpoch: _, ...answer }: Answer) => ({
  ...answer,
  hasInterval: heartbeatIntervalMs > 0,
})

/** The assignors choose different tasks. */
const counted = (answer: Answer) => ({
  ...compared(answer),
  activeTasks: answer.activeTasks?.flatMap(({ partitions }) => partitions).length,
})

const ask = async (session: Session, label: string, request: Beat, select: (answer: Answer) => unknown = compared) =>
  (await session.ask(label, streamsGroupHeartbeat, 1, request, { select }))!

const describe = (session: Session, label: string, groupId: string) =>
  session.ask(label, streamsGroupDescribe, 1, {
    groupIds: [groupId],
    includeAuthorizedOperations: true,
    includeTopologyDescription: true,
  })

const plain = topologyOf({ sourceTopics: [topic] })
const task = (subtopologyId: string, partition: number) => [{ subtopologyId, partitions: [partition] }]

const taskOffset = { subtopologyId: "0", partition: 0, offset: 3 }

async function wrongRequests(session: Session): Promise<void> {
  const groupId = "streams-wrong"
  const reading = (more: Parameters<typeof topologyOf>[0]) => ({
    topology: topologyOf({ sourceTopics: [topic], ...more }),
  })
  const joins: Record<string, Partial<Beat>> = {
    "no member id": { memberId: "" },
    "no group id": { groupId: "" },
    "an empty rack": { rackId: "" },
    "an empty instance id": { instanceId: "" },
    "no rebalance time": { rebalanceTimeoutMs: -1 },
    "no list of tasks": { activeTasks: null },
    "a standby task": { standbyTasks: task("0", 0) },
    "a warm-up task": { warmupTasks: task("0", 0) },
    "no topology": { topology: null },
    "an expression": reading({ sourceTopicRegex: ["a.*"] }),
    "an internal topic of Kafka": reading({ sourceTopics: ["__consumer_offsets"] }),
    "an invalid name": reading({ sourceTopics: ["a b"] }),
    "a changelog with partitions": reading({ stateChangelogTopics: [internalTopic("c", {}, 2)] }),
    "a repartition topic without a writer": reading({ repartitionSourceTopics: [internalTopic("r")] }),
  }
  for (const [name, more] of Object.entries(joins)) await ask(session, name, join(groupId, "m", plain, more))
  for (const epoch of [5, -1, -2, -3]) await ask(session, `no group, epoch ${epoch}`, beat("streams-none", "m", epoch))
  await describe(session, "no group", "streams-none")
  await describe(session, "no group id", "")
  const { memberEpoch } = await ask(session, "joins", join(groupId, "m", plain))
  const beats: Record<string, Partial<Beat>> = {
    "a greater epoch": { memberEpoch: memberEpoch + 1 },
    "a smaller epoch": { memberEpoch: memberEpoch - 1 },
    "an unknown member": { memberId: "x" },
    "an unknown member leaves": { memberId: "x", memberEpoch: -1 },
    "one list of tasks": { activeTasks: [] },
    "a topology": { topology: plain },
    "an unknown subtopology": { ...noTasks, activeTasks: task("7", 0) },
    "the same task offset twice": { taskOffsets: [taskOffset, taskOffset] },
    "an unknown task": { ...noTasks, activeTasks: task("0", 7) },
  }
  for (const [name, more] of Object.entries(beats)) await ask(session, name, beat(groupId, "m", memberEpoch, more))
  await ask(session, "another topology", join(groupId, "n", topologyOf({ sourceTopics: [otherTopic] })))
  await ask(session, "a later topology", join(groupId, "n", { ...plain, epoch: 1 }))
  await ask(session, "a topology with an epoch", join("streams-stale", "m", { ...plain, epoch: 1 }))
  await ask(session, "an earlier topology", join("streams-stale", "n", plain))
  await session.ask("a consumer joins", consumerGroupHeartbeat, 1, joining(groupId, "visitor"))
  const protocols = [{ name: "range", metadata: Buffer.alloc(0) }]
  const classic = { groupId, memberId: "", sessionTimeoutMs: 10_000, protocolType: "consumer", protocols }
  await session.ask("a classic member joins", joinGroup, 5, classic)
}

async function topics(session: Session): Promise<void> {
  await ask(session, "a missing source", join("streams-gone", "m", topologyOf({ sourceTopics: [goneTopic, topic] })))
  await describe(session, "a missing source", "streams-gone")
  const wrong = topologyOf({ sourceTopics: [topic], stateChangelogTopics: [internalTopic(otherTopic)] })
  await ask(session, "a changelog with other partitions", join("streams-other", "m", wrong))
  const copartitionGroups = [{ sourceTopics: [0, 1], sourceTopicRegex: [], repartitionSourceTopics: [] }]
  const joined = topologyOf({ sourceTopics: [topic, otherTopic], copartitionGroups })
  await ask(session, "topics that are not co-partitioned", join("streams-joined", "m", joined))

  const groupId = "streams-count"
  let answer = await ask(session, "missing internal topics", join(groupId, "m", countingTopology(groupId, topic)))
  // The number of epochs depends on whether a heartbeat arrives between the creations of the two topics.
  for (let attempt = 0; attempt < 100 && answer.status?.length !== 0; attempt++) {
    await new Promise((resolve) => setTimeout(resolve, 1000))
    answer = (await session.send(streamsGroupHeartbeat, 1, beat(groupId, "m", answer.memberEpoch)))!
  }
  await describe(session, "the topics are created", groupId)
}

async function handOver(session: Session): Promise<void> {
  const groupId = "streams-move"
  const topology = topologyOf({ sourceTopics: [otherTopic] })
  const first = await ask(session, "a joins", join(groupId, "a", topology))
  await ask(session, "a stays", beat(groupId, "a", first.memberEpoch))
  await describe(session, "one member", groupId)
  await describes(session, groupId)
  const b = await ask(session, "b joins", join(groupId, "b", topology))
  const owning = ({ activeTasks }: Answer) => ({ ...noTasks, activeTasks })
  const less = await ask(session, "a loses a task", beat(groupId, "a", first.memberEpoch, owning(first)), counted)
  await ask(session, "b waits", beat(groupId, "b", b.memberEpoch, noTasks))
  const a = await ask(session, "a has given it up", beat(groupId, "a", less.memberEpoch, owning(less)), counted)
  await ask(session, "b gets it", beat(groupId, "b", b.memberEpoch, noTasks), counted)
  await ask(session, "b leaves and stops all", beat(groupId, "b", -1, { shutdownApplication: true }))
  await ask(session, "a gets all tasks", beat(groupId, "a", a.memberEpoch))
  const members = [{ memberId: "a", groupInstanceId: null }]
  await session.ask("a cannot be removed", leaveGroup, 5, { groupId, memberId: "", members })
  await ask(session, "a leaves", beat(groupId, "a", -1))
  await describe(session, "no members", groupId)
  await describes(session, groupId)
  await offsetsOf(session, groupId, unknownMembers)
  await deletes(session, groupId)
}

async function offsets(session: Session): Promise<void> {
  const groupId = "streams-offsets"
  const userEndpoint = { host: "h", port: 7 }
  const { memberEpoch } = await ask(session, "joins", join(groupId, "m", plain, { userEndpoint }))
  await ask(session, "asks for endpoints", beat(groupId, "m", memberEpoch, { endpointInformationEpoch: 99 }))
  await offsetsOf(session, groupId, identitiesOf("m", memberEpoch))
  await deletes(session, groupId)
}

async function staticMembers(session: Session): Promise<void> {
  const groupId = "streams-static"
  const instance = { instanceId: "i" }
  const { memberEpoch } = await ask(session, "joins", join(groupId, "p-1", plain, instance))
  await session.ask("in version 0", streamsGroupHeartbeat, 0, beat(groupId, "p-1", memberEpoch), { select: compared })
  const offsets = { taskOffsets: [taskOffset], taskEndOffsets: [{ ...taskOffset, offset: 9 }] }
  await ask(session, "reports offsets", beat(groupId, "p-1", memberEpoch, { ...instance, ...offsets }))
  await describe(session, "with offsets", groupId)
  await ask(session, "a second one joins", join(groupId, "p-2", plain, instance))
  await ask(session, "another member id", beat(groupId, "p-2", memberEpoch, instance))
  await ask(session, "another instance id", beat(groupId, "p-1", memberEpoch, { instanceId: "j" }))
  await ask(session, "leaves for a while", beat(groupId, "p-1", -2, instance))
  await describe(session, "it is away", groupId)
  await ask(session, "returns", join(groupId, "p-2", plain, instance))
  await describe(session, "it is back", groupId)
  await ask(session, "leaves again", beat(groupId, "p-2", -2, instance))
  await ask(session, "returns in another process", join(groupId, "q", plain, instance))
  await ask(session, "the old one leaves", beat(groupId, "p-2", -1, instance))
  await ask(session, "leaves for good", beat(groupId, "q", -1, instance))
  await describe(session, "no members", groupId)
}

export const streamsScenarios: readonly Scenario[] = [
  { name: "wrong requests", run: wrongRequests },
  { name: "topics", run: topics },
  { name: "hand-over", run: handOver },
  { name: "offsets", run: offsets },
  { name: "static members", run: staticMembers },
]
