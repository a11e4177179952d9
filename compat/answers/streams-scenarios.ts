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
  (await session.ask(label, streamsGroupHeartbeat, 0, request, { select }))!

const describe = (session: Session, label: string, groupId: string) =>
  session.ask(label, streamsGroupDescribe, 0, { groupIds: [groupId], includeAuthorizedOperations: true })

const plain = topologyOf({ sourceTopics: [topic] })
const task = (subtopologyId: string, partition: number) => [{ subtopologyId, partitions: [partition] }]

async function wrongRequests(session: Session): Promise<void> {
  const groupId = "streams-wrong"
  const reading = (more: Parameters<typeof topologyOf>[0]) => ({
    topology: topologyOf({ sourceTopics: [topic], ...more }),
  })
  const joins: Record<string, Partial<Beat>> = {
    "no member id": { memberId: "" },
    "no group id": { groupId: "" },
    "an empty rack": { rackId: "" },
    "an instance id": { instanceId: "i" },
    "no rebalance time": { rebalanceTimeoutMs: -1 },
    "no list of tasks": { activeTasks: null },
    "a standby task": { standbyTasks: task("0", 0) },
    "a warm-up task": { warmupTasks: task("0", 0) },
    "task offsets": { taskOffsets: [] },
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
    answer = (await session.send(streamsGroupHeartbeat, 0, beat(groupId, "m", answer.memberEpoch)))!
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

export const streamsScenarios: readonly Scenario[] = [
  { name: "wrong requests", run: wrongRequests },
  { name: "topics", run: topics },
  { name: "hand-over", run: handOver },
  { name: "offsets", run: offsets },
]
