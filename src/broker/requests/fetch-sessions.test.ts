import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import {
  consumerPartitionsMax,
  type FetchedPartition,
  type FetchPartition,
  FetchSessions,
  sessionAbandonedMs,
} from "./fetch-sessions.js"

const named = (partition: number): FetchPartition => ({
  topic: "t",
  topicId: zeroUuid,
  partition,
  fetchOffset: 0,
  partitionMaxBytes: 1000,
  currentLeaderEpoch: 0,
  lastFetchedEpoch: -1,
  logStartOffset: 0,
  safeOffset: 0,
  replicaDirectoryId: zeroUuid,
})

const committed = (highWatermark: number): FetchedPartition => ({
  errorCode: 0,
  highWatermark,
  logStartOffset: 0,
  readableOffset: 0,
  recordBytes: 0,
  isSentElsewhere: false,
})

test("a partition that is added while a request waits is returned by the request that adds it", () => {
  const sessions = new FetchSessions(10, () => 7)
  const owner = { kind: "follower", replicaId: 2 } as const
  const open = (sessionId: number, sessionEpoch: number, partitions: readonly FetchPartition[]) =>
    sessions.open(
      { sessionId, sessionEpoch, usesTopicIds: true, partitions, forgotten: [], owner, principal: "User:node" },
      0,
    )
  const id = open(0, 0, [named(0)]).begin([committed(0)])
  const waiting = open(id, 1, [])
  const next = open(id, 2, [named(1)])
  const session = next.session!
  const partitionsFor = (request: number) => session.takeChanged(request).map(({ request: { partition } }) => partition)
  assert.ok(!partitionsFor(waiting.number).includes(1))
  session.conclude(session.takeChanged(waiting.number), [committed(0)])
  const looked = session.takeChanged(next.number)
  assert.deepEqual(
    looked.map(({ request }) => request.partition),
    [1],
  )
  for (const each of looked) each.isNamed = false
  assert.deepEqual(session.conclude(looked, [committed(5)]), [true])
  session.stir(looked[0]!)
  assert.deepEqual(session.conclude(session.takeChanged(next.number), [committed(5)]), [false])
})

test("a consumer gets no session for impossible names or too many partitions, and cannot add them later", () => {
  const sessions = new FetchSessions(10, () => 7)
  const common = { usesTopicIds: false, forgotten: [], owner: { kind: "consumer" }, principal: "User:a" } as const
  const begin = (partitions: FetchPartition[]) =>
    sessions.open({ ...common, sessionId: 0, sessionEpoch: 0, partitions }, 0).begin(partitions.map(() => committed(0)))
  const many = Array.from({ length: consumerPartitionsMax + 1 }, (_, index) => named(index))
  for (const partitions of [[{ ...named(0), topic: "x".repeat(250) }], many]) {
    assert.equal(begin(partitions), 0)
    const sessionId = begin([named(0)])
    assert.equal(sessions.size, 1)
    assert.notEqual(sessions.open({ ...common, sessionId, sessionEpoch: 1, partitions }, 0).errorCode, 0)
    assert.equal(sessions.size, 0)
  }
})

test("sessions that consumers have abandoned do not pile up", () => {
  let id = 0
  const sessions = new FetchSessions(10, () => id++)
  const common = { usesTopicIds: false, forgotten: [], owner: { kind: "consumer" }, principal: "User:a" } as const
  for (const nowMs of [0, 0, 1, sessionAbandonedMs + 1])
    sessions.open({ ...common, sessionId: 0, sessionEpoch: 0, partitions: [named(0)] }, nowMs).begin([committed(0)])
  assert.equal(sessions.size, 2)
})
