import assert from "node:assert/strict"
import { test } from "node:test"
import {
  allRecords,
  cursorAround,
  exportRecords,
  foundRecords,
  passedOf,
  type Selection,
} from "../shared/record-export.js"
import type { ReadInput, ShownRecord } from "../shared/records.js"
import { inRecordsWorld, newest, oldest, query, type RecordsWorld, valuesOf } from "./fixtures/records-world.js"

async function exported(w: RecordsWorld, input: ReadInput, selection: Partial<Selection>, callsMax = 100) {
  const records: ShownRecord[] = []
  let calls = 0
  const lacks = await exportRecords(
    { cursor: null, lacks: [], ...selection },
    {
      read: ({ cursor, topicId }) => w.c.call("records.read", { ...input, cursor, topicId, isComplete: true }),
      write: (some) => records.push(...some),
      isStopped: () => calls++ >= callsMax,
    },
  )
  return { values: valuesOf(records).join(""), lacks: lacks.join(" ") }
}

const spread = (values: string) => [...values].map((value, index) => ({ value, partition: index % 2 }))

test("an export of the found records has just those, also after further ones have arrived", () =>
  inRecordsWorld(2, async (w) => {
    await w.store(spread("abcdef"))
    for (const input of [oldest, newest]) {
      const { opened, cursor, records } = await w.c.call("records.read", { ...input, limit: 3 })
      await w.store(spread("xy"))
      const selection = { cursor: passedOf(opened!, cursor, input === newest), count: 3 }
      assert.deepEqual(await exported(w, input, selection), { values: valuesOf(records).join(""), lacks: "" })
    }
  }))

test("an export of a live view has the shown records, and jumps over those that the view has skipped", () =>
  inRecordsWorld(1, async (w) => {
    await w.store([..."a".padEnd(500, "-"), ..."bc"].map((value) => ({ value })))
    const { records } = await w.c.call("records.tail", { ...query, cursor: null })
    const only = [...records.slice(0, 2), { partition: 0, offset: 0 }]
    await w.store([{ value: "x" }])
    const selection = { cursor: cursorAround(only), only, count: 3 }
    assert.deepEqual(await exported(w, { ...newest, limit: 10 }, selection, 2), { values: "cba", lacks: "" })
  }))

test("an export says what it lacks: after a stop, a deletion, a failed test or an open transaction", () =>
  inRecordsWorld(1, async (w) => {
    for (const value of "12c4") await w.store([{ value }])
    assert.match((await exported(w, { ...oldest, limit: 1 }, {}, 1)).lacks, /^It lacks the further .* stopped/)
    assert.match((await exported(w, { ...oldest, where: "value > 0" }, {})).lacks, /^It lacks 1 record for .*offset 2/)
    const { opened } = await w.c.call("records.read", oldest)
    await w.client.admin().deleteRecords([{ topic: "t", partition: 0, before: 2n }])
    assert.match((await exported(w, oldest, { cursor: opened, count: 4 })).lacks, /lacks 2 of .*0 to 1 .*deleted/)
    await w.client.producer({ transactionalId: "tx" }).transaction(async (transaction) => {
      await transaction.send({ topic: "t", value: "open" })
      assert.match((await exported(w, { ...oldest, isCommitted: true }, {})).lacks, /open transaction in partition 0/)
    })
  }))

test("an export of all has the records that arrived after the list, and both choices name an open transaction", () =>
  inRecordsWorld(1, async (w) => {
    const input = { ...oldest, isCommitted: true }
    await w.store([{ value: "a" }])
    const transaction = await w.client.producer({ transactionalId: "tx" }).begin()
    await transaction.send({ topic: "t", value: "b" })
    const first = await w.c.call("records.read", input)
    const found = foundRecords(first, { cursor: first.cursor, count: 1 }, false)
    for (const each of [found, allRecords]) assert.match((await exported(w, input, each)).lacks, /open transaction/)
    await transaction.commit()
    await w.c.g.t.passTime(1000)
    assert.deepEqual(await exported(w, input, allRecords), { values: "ab", lacks: "" })
  }))

test("the found records are not exported from a topic that was created again", () =>
  inRecordsWorld(1, async (w) => {
    await w.store([{ value: "a" }])
    const first = await w.c.call("records.read", oldest)
    await w.client.admin().deleteTopics(["t"])
    await w.c.g.t.createTopic("t", 1)
    await w.c.g.t.produce("x")
    const found = foundRecords(first, { cursor: first.cursor, count: 1 }, false)
    await assert.rejects(exported(w, oldest, found), /created again/)
    assert.deepEqual(await exported(w, oldest, allRecords), { values: "x", lacks: "" })
  }))

test("an export has the complete fields of the chosen columns", () =>
  inRecordsWorld(1, async (w) => {
    const long = "x".repeat(1000)
    await w.store([{ value: `{"a": {"b": 1.0}, "c": "${long}"}` }, { value: "{no" }])
    const records = await w.all({ ...oldest, columns: ["a.b", "c", "d"], isComplete: true })
    assert.deepEqual(
      records.map(({ value }) => value?.fields),
      [["1.0", `"${long}"`, null], undefined],
    )
  }))
