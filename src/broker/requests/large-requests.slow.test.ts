import assert from "node:assert/strict"
import { mock, test } from "node:test"
import { arrayElementsMax } from "../../core/base/reader.js"
import { stepsPerSlice } from "../../core/env/long-work.js"
import { type BrokerWorld, inBrokerWorld, produceRequest } from "../../programs/node/fixtures/broker-world.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Api } from "../../core/protocol/message.js"
import { alterClientQuotas } from "../../core/protocol/messages/alter-client-quotas.js"
import { consumerGroupDescribe } from "../../core/protocol/messages/consumer-group-describe.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { deleteGroups } from "../../core/protocol/messages/delete-groups.js"
import { describeGroups } from "../../core/protocol/messages/describe-groups.js"
import { describeTransactions } from "../../core/protocol/messages/describe-transactions.js"
import { offsetFetch } from "../../core/protocol/messages/offset-fetch.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { shareGroupDescribe } from "../../core/protocol/messages/share-group-describe.js"
import { streamsGroupDescribe } from "../../core/protocol/messages/streams-group-describe.js"
import type { SimulatedConnection } from "../../core/sim/connection.js"
import { elementsAtOnceMax, pausedRequestsMax } from "./large-requests.js"

/** A request for the topic "t", followed by topics without partitions. It has this number of array elements. */
function padded(value: string, elements: number) {
  const request = produceRequest(value)
  const [first] = request.topicData
  const others = Array.from({ length: elements - 2 }, () => ({ ...first!, partitionData: [] }))
  return { ...request, topicData: [first!, ...others] }
}

/** Calls `between` in each pause of the decoding, with a function that ends the pause. */
function atPauses(t: BrokerWorld, between: (resume: () => void) => void) {
  const { longWork } = t.node.env
  const pause = longWork.pause.bind(longWork)
  longWork.pause = (kind) =>
    /large-requests\.[jt]s/.test(new Error().stack!) ? new Promise<void>(between).then(() => pause(kind)) : pause(kind)
}

test("other connections are served while a large request is decoded, and its own connection keeps the order", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const other = await t.connect()
    atPauses(t, (resume) => t.produce("other", { client: other }).then(resume))
    const large = t.client.send(produce, 12, padded("large", 2.5 * elementsAtOnceMax))
    await Promise.all([large, t.produce("next")])
    assert.equal((await large).responses[0]!.partitionResponses[0]!.errorCode, Errors.NONE)
    assert.deepEqual(await t.readAll(), ["other", "other", "other", "other", "large", "next"])
  }))

test("a request with too many elements closes its connection, and the next large one is answered", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    await assert.rejects((await t.connect()).send(produce, 12, padded("refused", arrayElementsMax + 1)))
    await t.client.send(produce, 12, padded("largest", arrayElementsMax))
    assert.deepEqual(await t.readAll(), ["largest"])
  }))

test("a large request does not wait for other large requests", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const paused: (() => void)[] = []
    atPauses(t, (resume) => paused.push(resume))
    for (let count = 0; count < pausedRequestsMax; count++)
      (await t.connect()).post(produce, 12, padded("paused", elementsAtOnceMax + 1))
    await t.passTime(1000)
    await t.client.send(produce, 12, padded("at once", elementsAtOnceMax + 1))
    await assert.rejects((await t.connect()).send(produce, 12, padded("refused", arrayElementsMax + 1)))
    assert.deepEqual([paused.length, await t.readAll()], [pausedRequestsMax, ["at once"]])
  }))

test("the records of a large request are appended although the producer has closed its connection", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const producer = await t.connect()
    atPauses(t, (resume) => {
      ;(producer.connection as SimulatedConnection).reset()
      t.world.sleep(100).then(resume)
    })
    producer.post(produce, 12, { ...padded("large", 2 * elementsAtOnceMax), acks: 0 })
    await t.passTime(1000)
    assert.deepEqual(await t.readAll(), ["large"])
  }))

test("a large request that is decoded after the node has stopped changes nothing", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    let pauses = 0
    let stopped: Promise<void> | undefined
    atPauses(t, (resume) => {
      pauses++
      ;(stopped ??= t.broker.stop()).then(resume)
    })
    await assert.rejects(t.client.send(produce, 12, padded("late", elementsAtOnceMax + 1)))
    await t.passTime(1000)
    await t.start()
    assert.deepEqual([pauses, t.fatal, await t.readAll()], [3, [], []])
  }))

test("the pauses of a large request do not count for the quota of its client", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const entries = [
      {
        entity: [{ entityType: "client-id", entityName: null }],
        ops: [{ key: "request_percentage", value: 1, remove: false }],
      },
    ]
    assert.equal((await t.client.send(alterClientQuotas, 1, { entries, validateOnly: false })).entries[0]!.errorCode, 0)
    atPauses(t, (resume) => t.world.sleep(1000).then(resume))
    assert.equal((await t.client.send(produce, 12, padded("large", elementsAtOnceMax + 1))).throttleTimeMs, 0)
  }))

test("other work runs while a request for many groups or transactions is answered, in the order of the request", () =>
  inBrokerWorld(async (t) => {
    const ids = Array.from({ length: 2.5 * stepsPerSlice }, (_, index) => `id-${index}`)
    const groupIds = { groupIds: ids, includeAuthorizedOperations: false }
    const requests: [Api, object][] = [
      [describeGroups, { groups: ids, includeAuthorizedOperations: false }],
      [consumerGroupDescribe, groupIds],
      [shareGroupDescribe, groupIds],
      [streamsGroupDescribe, groupIds],
      [describeTransactions, { transactionalIds: ids }],
      [deleteGroups, { groupsNames: ids }],
      [offsetFetch, { groups: ids.map((groupId) => ({ groupId, topics: null })) }],
    ]
    const pause = mock.method(t.node.env.longWork, "pause")
    for (const [api, request] of requests) {
      pause.mock.resetCalls()
      const response = await t.client.send(api, api.maxVersion, api.request.create(request as never) as never)
      assert.deepEqual(JSON.stringify(response).match(/(?<=")id-\d+/g), ids, api.name)
      assert.equal(pause.mock.calls.filter(({ stack }) => stack.stack!.includes("LongWork.map")).length, 2, api.name)
    }
  }))

test("a response of the controller may have more elements than a request", () =>
  inBrokerWorld(async (t) => {
    const topic = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
    const topics = Array.from({ length: 8000 }, (_, index) => ({ name: `topic-${index}`, ...topic }))
    const response = await t.client.send(createTopics, 7, { topics, timeoutMs: 30_000, validateOnly: true })
    assert.ok(response.topics.flatMap(({ configs }) => configs).length > arrayElementsMax)
  }))
