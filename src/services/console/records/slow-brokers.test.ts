import assert from "node:assert/strict"
import { type TestContext, test } from "node:test"
import { BrokerConnection } from "../../../client/connections/broker-connection.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import type { ResponseOf } from "../../../core/protocol/message.js"
import { decoding, inRecordsWorld, newest, oldest, query, valuesOf } from "./fixtures/records-world.js"

type Answer = ResponseOf<typeof fetch>

/** As while a segment is downloaded from the object store. */
const withoutRecords = (answer: Answer): Answer => ({
  ...answer,
  responses: answer.responses.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((each) => ({ ...each, records: Buffer.alloc(0) })),
  })),
})

/** As Apache Kafka responds above a quota. */
const throttled = (answer: Answer): Answer => ({ ...answer, throttleTimeMs: 100, responses: [] })

/** Changes the next `left` responses to fetches. */
function changeFetches(context: TestContext, change: (answer: Answer) => Answer) {
  const state = { left: 0 }
  const { request } = BrokerConnection.prototype
  context.mock.method(
    BrokerConnection.prototype,
    "request",
    async function (this: BrokerConnection, ...given: Parameters<typeof request>) {
      const result = await request.apply(this, given)
      return given[0] === fetch && state.left-- > 0
        ? { ...result, response: change(result.response as Answer) }
        : result
    },
  )
  return state
}

const letters = [..."abc"].map((value) => ({ value }))

for (const [cause, change] of [
  ["a download runs", withoutRecords],
  ["a quota delays them", throttled],
] as const)
  test(`lists, searches and live views have all records, although fetches are empty while ${cause}`, (context) =>
    inRecordsWorld(1, async (w) => {
      await w.store(letters)
      const fetches = changeFetches(context, change)
      for (const [input, values] of [
        [oldest, "abc"],
        [newest, "cba"],
        [{ ...oldest, contains: "b" }, "b"],
      ] as const) {
        fetches.left = 20
        const pages = await w.pages(input)
        assert.deepEqual(
          pages.flatMap(({ records, problems }) => [...valuesOf(records), ...problems]),
          [...values],
        )
      }
      fetches.left = 1000
      assert.match((await w.c.call("records.tail", { ...query, cursor: null })).problems.join(), /0 to 2 are skipped/)
      const { cursor, skipped } = await w.c.call("records.tail", { ...query, cursor: [0] })
      assert.deepEqual([cursor, skipped], [[0], 0])
    }))

test("offsets that a broker does not return within the limit are named", (context) =>
  inRecordsWorld(1, async (w) => {
    await w.store(letters)
    changeFetches(context, withoutRecords).left = Infinity
    for (const input of [oldest, newest])
      assert.match((await w.pages(input)).at(-1)!.problems.join(), /offsets 0 to 2 are skipped: .* 30 seconds/)
  }))

test("a single record and a page of the HTTP API wait for a download, and fail if it does not end", (context) =>
  inRecordsWorld(1, async (w) => {
    await w.store(letters)
    const fetches = changeFetches(context, withoutRecords)
    fetches.left = 5
    const place = { ...decoding, topic: "t", partition: 0, offset: 1 }
    assert.equal((await w.c.call("records.get", place)).value?.text, "b")
    fetches.left = Infinity
    const { status, text } = await w.c.g.get("/topics/t/partitions/0/records?offset=0")
    assert.match(`${status} ${text}`, /^50[34] .*offset 0/)
  }))

test("a gap of compaction at the end of the wanted offsets is passed without a wait", () =>
  inRecordsWorld(1, async (w) => {
    const settings = { "cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0" }
    await w.c.g.t.createTopic("c", 1, settings)
    const producer = w.client.producer()
    await producer.send({ topic: "c", key: "a", value: "kept" })
    for (const key of "bbc") {
      await producer.send({ topic: "c", key, value: key })
      await w.c.g.t.passTime(60_000)
    }
    for (const input of [oldest, newest]) {
      const range = { topic: "c", cursor: [[0, 0, 2, null, 0]] } as const
      const { records, problems, cursor } = await w.c.call("records.read", { ...input, ...range })
      assert.deepEqual([valuesOf(records), problems, cursor], [["kept"], [], []])
    }
  }))
