import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../../core/base/ids.js"
import { Errors } from "../../../core/protocol/errors.js"
import { deleteTopics } from "../../../core/protocol/messages/delete-topics.js"
import { inBrokerWorld } from "../../../programs/node/fixtures/broker-world.js"

test("a deletion finds a topic that is in the controller's log, but not known to be committed yet", () =>
  inBrokerWorld(async (t) => {
    const other = await t.connect()
    t.disk.hang(1_000)
    const created = t.createTopic("t")
    await t.passTime(100)
    const request = { topics: [{ name: "t", topicId: zeroUuid }], topicNames: [], timeoutMs: 10_000 }
    const { responses } = await other.send(deleteTopics, 6, request)
    assert.equal(responses[0]!.errorCode, Errors.NONE)
    await created
  }))
