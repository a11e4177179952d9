import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../../core/base/ids.js"
import { Errors } from "../../../core/protocol/errors.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { consumerPartitionsMax, FetchSessions, noSessionId, sessionAbandonedMs } from "./sessions.js"
import { WatchList } from "./watch-list.js"

const [asked] = fetch.request.create({
  topics: [{ topic: "t", topicId: zeroUuid, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
}).topics[0]!.partitions

const requestOf = (topic: string, count: number) => ({
  topics: [
    {
      topic,
      topicId: zeroUuid,
      partitions: Array.from({ length: count }, (_, partition) => ({ ...asked!, partition })),
    },
  ],
  forgottenTopicsData: [],
})

function begin(sessions: FetchSessions, request: ReturnType<typeof requestOf>, nowMs = 0): number {
  const list = new WatchList("read_uncommitted", false)
  list.replace(request.topics)
  return sessions.begin(list, request, undefined, "User:a", nowMs)
}

test("a consumer gets no session for impossible names or too many partitions, and cannot add them later", () => {
  const sessions = new FetchSessions(10, () => 7)
  for (const request of [requestOf("x".repeat(250), 1), requestOf("t", consumerPartitionsMax + 1)]) {
    assert.equal(begin(sessions, request), noSessionId)
    const sessionId = begin(sessions, requestOf("t", 1))
    assert.equal(sessions.size, 1)
    const continued = sessions.continue({ ...request, sessionId, sessionEpoch: 1 }, false, "User:a", 0)
    assert.equal(continued, Errors.FETCH_SESSION_ID_NOT_FOUND)
    assert.equal(sessions.size, 0)
  }
})

test("sessions that consumers have abandoned do not pile up", () => {
  let id = 0
  const sessions = new FetchSessions(10, () => id++)
  for (const nowMs of [0, 0, 1, sessionAbandonedMs + 1]) begin(sessions, requestOf("t", 1), nowMs)
  assert.equal(sessions.size, 2)
})
