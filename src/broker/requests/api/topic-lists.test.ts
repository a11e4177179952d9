import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../../core/base/ids.js"
import { type BrokerWorld, batchOf, inBrokerWorld, recordsIn } from "../../../programs/node/fixtures/broker-world.js"
import { Errors } from "../../../core/protocol/errors.js"
import { deleteTopics } from "../../../core/protocol/messages/delete-topics.js"
import { describeLogDirs } from "../../../core/protocol/messages/describe-log-dirs.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"

type Entry = { readonly name: string | null; readonly topicId: string }

const [unknownId, otherUnknownId] = ["BBBBBBBBBBBBBBBBBBBBBA", "CCCCCCCCCCCCCCCCCCCCCA"]
const byName = (name: string): Entry => ({ name, topicId: zeroUuid })
const resultOf = ({ name, topicId, errorCode }: Entry & { readonly errorCode: number }) => [name, topicId, errorCode]

const described = async (t: BrokerWorld, topics: readonly Entry[], allowAutoTopicCreation = false) =>
  (await t.metadata(null, { topics, allowAutoTopicCreation })).topics.map(resultOf)

const deleted = async (t: BrokerWorld, topics: readonly Entry[]) =>
  (await t.client.send(deleteTopics, 6, { topics, topicNames: [], timeoutMs: 1000 })).responses.map(resultOf)

test("Metadata returns each topic that is requested by id, with an empty name or without one", () =>
  inBrokerWorld(async (t) => {
    const [a, b] = [await t.createTopic("a"), await t.createTopic("b")]
    for (const name of ["", null]) {
      const topics = [a, unknownId, b, otherUnknownId, a, unknownId].map((topicId) => ({ name, topicId }))
      assert.deepEqual(await described(t, topics), [
        ["a", a, Errors.NONE],
        [null, unknownId, Errors.UNKNOWN_TOPIC_ID],
        ["b", b, Errors.NONE],
        [null, otherUnknownId, Errors.UNKNOWN_TOPIC_ID],
      ])
    }
  }))

test("Metadata returns a topic once that is requested by name and by id", () =>
  inBrokerWorld(async (t) => {
    const a = await t.createTopic("a")
    assert.deepEqual(await described(t, [byName("a"), { name: null, topicId: a }]), [["a", a, Errors.NONE]])
  }))

test("Metadata ignores the name beside an id, and creates no topic with it", () =>
  inBrokerWorld(async (t) => {
    const a = await t.createTopic("a")
    assert.deepEqual(await described(t, [{ name: "new", topicId: a }], true), [["a", a, Errors.NONE]])
    assert.deepEqual(await described(t, [byName("new")]), [["new", zeroUuid, Errors.UNKNOWN_TOPIC_OR_PARTITION]])
  }))

test("DeleteTopics refuses each entry with both a name and an id, and deletes the topics of the other entries", () =>
  inBrokerWorld(async (t) => {
    const [a, b] = [await t.createTopic("a"), await t.createTopic("b")]
    const both = [
      { name: "", topicId: a },
      { name: "", topicId: b },
      { name: "a", topicId: b },
    ]
    assert.deepEqual(await deleted(t, [byName("a"), ...both]), [
      ["a", a, Errors.NONE],
      ...both.map(({ name, topicId }) => [name, topicId, Errors.INVALID_REQUEST]),
    ])
    assert.deepEqual((await t.metadata(null)).topics.map(resultOf), [["b", b, Errors.NONE]])
  }))

test("DeleteTopics does not take a name for the id with the same text", () =>
  inBrokerWorld(async (t) => {
    const a = await t.createTopic("a")
    assert.deepEqual(await deleted(t, [byName(a), { name: null, topicId: a }]), [
      [a, zeroUuid, Errors.UNKNOWN_TOPIC_OR_PARTITION],
      ["a", a, Errors.NONE],
    ])
  }))

test("DescribeLogDirs returns the partitions of all entries of a topic", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("a", 3)
    const topics = [0, 2].map((partition) => ({ topic: "a", partitions: [partition] }))
    const { results } = await t.client.send(describeLogDirs, 4, { topics })
    assert.deepEqual(results[0]!.topics[0]!.partitions.map(({ partitionIndex }) => partitionIndex).sort(), [0, 2])
  }))

test("Fetch returns the records of a repeated partition once, from the offset of its last entry", () =>
  inBrokerWorld(async (t) => {
    const topicId = await t.createTopic()
    for (const value of ["first", "second"]) await t.produce(batchOf([value]))
    const topics = [0, 1].map((fetchOffset) => ({
      ...{ topic: "t", topicId },
      partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }],
    }))
    for (const version of [12, 17])
      for (const sessionEpoch of [-1, 0]) {
        const request = { maxWaitMs: 0, minBytes: 1, sessionEpoch, topics, forgottenTopicsData: [] }
        const partitions = (await t.client.send(fetch, version, request)).responses.flatMap((each) => each.partitions)
        assert.deepEqual(
          partitions.map(({ records }) => recordsIn(records).values),
          [["second"]],
        )
      }
  }))
