/** Scenarios about share sessions, the offsets of share groups, and the APIs of the share coordinator. */
import { setTimeout as sleep } from "node:timers/promises"
import { Errors } from "../../src/core/protocol/errors.js"
import { deleteGroups } from "../../src/core/protocol/messages/delete-groups.js"
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
} from "../../src/core/protocol/messages/share-group-offsets.js"
import {
  deleteShareGroupState,
  initializeShareGroupState,
  readShareGroupState,
  readShareGroupStateSummary,
  writeShareGroupState,
} from "../../src/core/protocol/messages/share-state.js"
import type { Scenario } from "../answers/session.js"
import { onQueue, ScriptedMember } from "./scripted-queue.js"
import { accept, coordinatorOf } from "./setup.js"

const closedWithinMs = 500
const unknownId = "AAAAAAAAAAAAAAAAAAAAAg"

export const sessionScenarios: readonly Scenario[] = [
  onQueue("session errors", {}, async (q) => {
    await q.produce([2])
    const a = await q.member("a")
    await a.poll("an epoch without a session", { shareSessionEpoch: 3 })
    await a.ack("an epoch without a session", [[0, 0, accept]], { shareSessionEpoch: 3 })
    await a.ack("cannot open a session", [[0, 0, accept]])
    await a.close()
    await a.poll("closes no session", { shareSessionEpoch: -1 })
    await a.poll("opens with acknowledgements", { acks: [[0, 0, accept]] })
    await a.fetch("opens")
    await a.poll("an epoch ahead", { shareSessionEpoch: 5 })
    await a.ack("an epoch ahead", [[0, 0, accept]], { shareSessionEpoch: 5 })
    await a.ack("the session is still there", [[0, 0, accept]])
    await a.poll("an old epoch", { shareSessionEpoch: 1 })
    await a.poll("opens again", { shareSessionEpoch: 0 })
    await a.ack("a record of the earlier session", [[1, 1, accept]])
    await a.poll("closes with a fetch", { shareSessionEpoch: -1, partitions: [] })
    await a.poll("after the end", { shareSessionEpoch: 1 })
    const other = () => new ScriptedMember(q, "other")
    await other().poll("no group", { groupId: null })
    await other().poll("no member id", { memberId: "" })
    await other().poll("an unknown partition", { partitions: [7] })
    const partitions = [{ partitionIndex: 0, acknowledgementBatches: [] }]
    await other().poll("an unknown topic", { topics: [{ topicId: unknownId, partitions }] })
    await other().poll("a group without state", { groupId: "nobody-has-joined" })
  }),

  onQueue("partitions of a session", { partitions: 2 }, async (q) => {
    await q.produce([2])
    const a = await q.member("a")
    await a.fetch("the first partition")
    await q.produce([3], { partition: 1 })
    await a.poll("the other one is not in the session", { partitions: [] })
    await a.fetch("adds it", { partitions: [1] })
    await q.produce([1])
    await a.fetch("the session remembers the first", { partitions: [] })
    await a.poll("forgets it", { partitions: [], forgottenTopicsData: [{ topicId: q.queue.topicId, partitions: [0] }] })
    await q.produce([1])
    await a.poll("it is forgotten", { partitions: [] })
    await a.ack("accepts a record of the forgotten partition", [[0, 0, accept]])
  }),

  onQueue("a lost connection", {}, async (q) => {
    await q.produce([3])
    const [a, b] = [await q.member("a"), await q.member("b")]
    await a.fetch("all")
    // Kafka unloads a group when its last session ends, and can load it again before the release is stored. Then the
    // first delivery is not counted. A second session keeps the group loaded.
    await b.poll("all are locked")
    a.hangUp()
    await b.fetch("the records are released at once")
    await a.poll("the session is gone", { shareSessionEpoch: 1 })
  }),

  onQueue("altering and deleting offsets", {}, async (q) => {
    const groupId = q.queue.name
    const alter = (label: string, startOffset: number, topicName = groupId, partitionIndex = 0) => {
      const topics = [{ topicName, partitions: [{ partitionIndex, startOffset }] }]
      return q.session.ask(label, alterShareGroupOffsets, 0, { groupId, topics })
    }
    const remove = (label: string, topicName = groupId) =>
      q.session.ask(label, deleteShareGroupOffsets, 0, { groupId, topics: [{ topicName }] })
    const removeGroup = (label: string) => q.session.ask(label, deleteGroups, 2, { groupsNames: [groupId] })
    /** Apache Kafka notices a reset only if the last connection of the group was closed before it. */
    const finish = async (member: ScriptedMember, first: number) => {
      await member.ack("accepts all", [[first, 9, accept]])
      member.hangUp()
      await sleep(closedWithinMs)
      await member.leave()
    }
    const visit = async (label: string, first: number) => {
      const member = await q.member(label)
      await member.pollUntilDelivered("fetches")
      await finish(member, first)
    }
    await q.produce([5, 5])
    await remove("no group")
    await alter("creates the group", 3)
    await q.offsets("of the new group", { withStart: true })
    const a = await q.member("a")
    await a.fetch("from the altered offset")
    await alter("with a member", 0)
    await remove("with a member")
    await removeGroup("with a member")
    await finish(a, 3)
    await alter("an unknown topic", 0, "missing")
    await alter("an unknown partition", 0, groupId, 5)
    await alter("backwards", 1)
    await q.offsets("after the reset", { withStart: true })
    await visit("after the reset", 1)
    await alter("the same offset again", 1)
    await visit("after the second reset", 1)
    await remove("an unknown topic", "missing")
    await remove("the topic")
    await q.offsets("after their deletion")
    await visit("after the deletion of the offsets", 0)
    await removeGroup("empty")
    await q.offsets("after the deletion of the group")
    await visit("after the deletion of the group", 0)
  }),

  onQueue("share coordinator", {}, async ({ session, client, queue: { name: groupId, topicId } }) => {
    await coordinatorOf(client, `${groupId}:${topicId}:0`, 2)
    const of = <Fields>(fields: Fields, partition = 0) => ({
      groupId,
      topics: [{ topicId, partitions: [{ partition, ...fields }] }],
    })
    const read = (label: string, leaderEpoch: number) => session.ask(label, readShareGroupState, 0, of({ leaderEpoch }))
    const summary = (label: string, partition = 0) =>
      session.ask(label, readShareGroupStateSummary, 1, of({ leaderEpoch: -1 }, partition))
    const initialize = (label: string, stateEpoch: number, startOffset: number, partition = 0) =>
      session.ask(label, initializeShareGroupState, 0, of({ stateEpoch, startOffset }, partition))
    const write = (label: string, epochs: readonly number[], startOffset: number, ...batches: number[][]) => {
      const stateBatches = batches.map(([firstOffset = 0, lastOffset = 0, deliveryState = 0, deliveryCount = 0]) => ({
        firstOffset,
        lastOffset,
        deliveryState,
        deliveryCount,
      }))
      const fields = { stateEpoch: epochs[0]!, leaderEpoch: epochs[1]!, startOffset, deliveryCompleteCount: 3 }
      return session.ask(label, writeShareGroupState, 1, of({ ...fields, stateBatches }))
    }
    await session.askUntil("no state", readShareGroupStateSummary, 1, of({ leaderEpoch: -1 }), ({ results }) =>
      results.every(({ partitions }) => partitions[0]!.errorCode === Errors.NONE),
    )
    await read("no state", 0)
    await write("no state", [1, 0], 0)
    await initialize("an unknown partition", 5, -1, 9)
    await initialize("a negative partition", 5, -1, -1)
    await summary("an unknown partition", 9)
    await initialize("first", 5, -1)
    await summary("initialized")
    await read("by a leader", 2)
    await write("overlapping batches", [5, 2], 2, [0, 9, 0, 1], [4, 5, 2, 1], [8, 14, 0, 2], [20, 21, 4, 1])
    await write("lower and higher ranks", [5, 2], 3, [5, 9, 4, 1], [15, 19, 0, 2], [22, 22, 4, 1])
    await write("an old leader", [5, 1], 4)
    await write("an old state", [4, 2], 4)
    await read("an old leader", 1)
    await read("combined", 2)
    await summary("written")
    await initialize("an old state", 4, 0)
    await initialize("again", 6, 1)
    await read("empty again", 2)
    await session.ask("without a group", readShareGroupState, 0, { ...of({ leaderEpoch: 0 }), groupId: "" })
    for (const label of ["once", "twice"]) await session.ask(label, deleteShareGroupState, 0, of({}))
    await summary("deleted")
  }),
]
