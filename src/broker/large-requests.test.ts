import assert from "node:assert/strict"
import { test } from "node:test"
import { arrayElementsMax } from "../base/reader.js"
import { type BrokerWorld, inBrokerWorld, produceRequest } from "../node/fixtures/broker-world.js"
import { Errors } from "../protocol/errors.js"
import { produce } from "../protocol/messages/produce.js"
import type { SimulatedConnection } from "../sim/connection.js"
import { elementsPerTurn } from "./large-requests.js"

/** A request for the topic "t", followed by topics without partitions. It has this number of array elements. */
function padded(value: string, elements: number) {
  const request = produceRequest(value)
  const [first] = request.topicData
  const others = Array.from({ length: elements - 2 }, () => ({ ...first!, partitionData: [] }))
  return { ...request, topicData: [first!, ...others] }
}

/** Calls `between` in each pause of the decoding, with a function that ends the pause. */
function atPauses(t: BrokerWorld, between: (resume: () => void) => void) {
  const { timers } = t.node.env
  const soon = timers.soon.bind(timers)
  timers.soon = (run) => (/large-requests\.[jt]s/.test(new Error().stack!) ? between(() => soon(run)) : soon(run))
}

test("other connections are served while a large request is decoded, and its own connection keeps the order", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const other = await t.connect()
    atPauses(t, (resume) => t.produce("other", { client: other }).then(resume))
    const large = t.client.send(produce, 12, padded("large", 3 * elementsPerTurn - 1))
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

test("large requests are decoded one after the other", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const other = await t.connect()
    let second: Promise<unknown> | undefined
    atPauses(t, (resume) => {
      second ??= other.send(produce, 12, padded("shorter", elementsPerTurn + 1))
      t.world.sleep(1000).then(resume)
    })
    await t.client.send(produce, 12, padded("longer", 6 * elementsPerTurn))
    await second
    assert.deepEqual(await t.readAll(), ["longer", "shorter"])
  }))

test("the large request of a broken connection is not decoded further", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const broken = await t.connect()
    let pauses = 0
    atPauses(t, (resume) => {
      if (++pauses === 1) (broken.connection as SimulatedConnection).reset()
      t.world.sleep(1000).then(resume)
    })
    await assert.rejects(broken.send(produce, 12, padded("dropped", 4 * elementsPerTurn)))
    await t.passTime(10_000)
    assert.deepEqual([pauses, await t.readAll()], [1, []])
  }))
