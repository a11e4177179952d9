import assert from "node:assert/strict"
import { test } from "node:test"
import type { Uuid } from "../../core/base/ids.js"
import { Reader } from "../../core/base/reader.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { AnsweredRequests, answersKeptMs } from "../../broker/controller/answered-requests.js"
import { inControllerWorld } from "../../broker/controller/fixtures/controller-world.js"

const [first, second] = ["AQEBAQEBAQEBAQEBAQEBAQ", "AgICAgICAgICAgICAgICAg"] as Uuid[]

const topicsOf = (...names: string[]) =>
  names.map((name) => ({ name, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }))

test("a repeated creation returns the first result, also from another controller, while another request for the name fails", () =>
  inControllerWorld(async (t) => {
    await t.start(1)
    const create = (requestId: Uuid, ...names: string[]) =>
      t.controller.createTopics(topicsOf(...names), { validateOnly: false, requestId })
    const created = await create(first!, "a", "b")
    assert.deepEqual(await create(first!, "a", "b"), created)
    t.controller.onResigned()
    t.controller = t.newController()
    t.controller.onLeadership(2)
    const [a, b, c] = await create(first!, "a", "b", "c")
    assert.deepEqual([a, b, "ok" in c!], [...created, true])
    const [other] = await create(second!, "a")
    assert.equal("failure" in other! && other.failure.errorCode, Errors.TOPIC_ALREADY_EXISTS)
  }))

test("a topic that is deleted and created by the same request again has another id", () =>
  inControllerWorld(async (t) => {
    await t.start(1)
    const create = async () => {
      const [result] = await t.controller.createTopics(topicsOf("a"), { validateOnly: false, requestId: first! })
      assert.ok("ok" in result!)
      return result.ok.topicId
    }
    const topicId = await create()
    await t.controller.deleteTopics([topicId])
    assert.notEqual(await create(), topicId)
  }))

test("the controller carries out a repeated request once, also while it is in progress", async () => {
  let nowMs = 0
  const requests = new AnsweredRequests({ wallMs: () => nowMs, monotonicMs: () => nowMs })
  let times = 0
  const act = async () => Buffer.from(`${++times}`)
  const answers = await Promise.all([
    requests.once(first!, act),
    requests.once(first!, act),
    requests.once(second!, act),
  ])
  assert.deepEqual(answers.map(String), ["1", "1", "2"])
  assert.equal(String(await requests.once(first!, act)), "1")
  requests.clear()
  assert.equal(String(await requests.once(first!, act)), "3")
  nowMs = answersKeptMs
  assert.equal(String(await requests.once(first!, act)), "4")
})

test("the request id of a creation is a tagged field, which older versions omit", () => {
  const request = { topics: [], requestId: first! }
  assert.equal(
    createTopics.request.decode(new Reader(createTopics.request.encodeToBuffer(request, 7)), 7).requestId,
    first,
  )
  assert.doesNotThrow(() => createTopics.request.encodeToBuffer(request, 4))
})
