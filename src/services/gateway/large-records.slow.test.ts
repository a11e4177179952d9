import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { buildBatch, type RecordInput } from "../../core/protocol/record-batch.js"
import { inRecordsWorld, oldest, type RecordsWorld } from "../console/records/fixtures/records-world.js"
import { loadSqlCode } from "./sql/sql-runs.js"

await loadSqlCode()

const MiB = 1 << 20
const between = (record: RecordInput): Buffer =>
  buildBatch({ records: [{ value: Buffer.from("1") }, record, { value: Buffer.from("3") }], compression: "zstd" })
const large = between({ key: Buffer.from("k"), value: Buffer.alloc(17 * MiB, "x") })
const report = /offset 1\b.*beyond the 16777216 bytes/
const settings = {
  "group.initial.rebalance.delay.ms": "0",
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
}

const story = (name: string, batch: Buffer, run: (w: RecordsWorld) => Promise<void>): void =>
  void test(name, () =>
    inRecordsWorld(
      1,
      async (w) => {
        assert.equal((await w.c.g.t.produce(Buffer.from(batch))).errorCode, Errors.NONE)
        await run(w)
      },
      { settings },
    ),
  )

const batches: Record<string, Buffer> = {
  "a large value": large,
  "very many headers": between({ headers: Array.from({ length: 140_000 }, () => ({ key: "", value: null })) }),
}
for (const [what, batch] of Object.entries(batches))
  story(`a page reports a record with ${what}, and the records around it can be read`, batch, async ({ c: { g } }) => {
    const page = (offset: number) => g.get(`/topics/t/partitions/0/records?value=text&offset=${offset}`)
    const { status, json } = await page(1)
    assert.deepEqual([status, json.remedy], [500, "to skip them, continue at offset 2"])
    assert.match(String(json.detail), report)
    for (const offset of [0, 2])
      assert.deepEqual(
        (await page(offset)).json.messages.map(({ valueText }) => valueText),
        [`${offset + 1}`],
      )
  })

story("a poll, a stream and a query report a record beyond the budget", large, async ({ c: { g } }) => {
  await g.post("/consumers/g/subscribe", { topics: ["t"], hold: false })
  assert.equal((await g.get("/consumers/g/poll?timeout_ms=5000")).json.messages.length, 1)
  assert.match((await g.get("/consumers/g/poll?timeout_ms=5000")).text, report)
  assert.match((await g.get("/topics/t/stream?last_event_id=0:0")).text, report)
  assert.match((await g.post("/sql", { sql: "SET 'ottla.on.error' = 'skip'; SELECT * FROM t" })).text, report)
})

story("the console reports a record beyond the budget, and lists the others", large, async (w) => {
  assert.deepEqual(await w.values(oldest), ["1", "3"])
  assert.match((await w.pages(oldest)).flatMap(({ problems }) => problems).join(), /beyond the 16777216 bytes/)
})

const headers = Array.from({ length: 70_000 }, () => ({ key: "", value: null }))
const heavy = buildBatch({ records: [{ headers }, { headers }, { headers }] })
story("headers count towards the bytes of a page", heavy, async ({ c: { g } }) => {
  assert.equal((await g.get("/topics/t/partitions/0/records")).json.messages.length, 1)
})

story(
  "a worker gets no more jobs of a batch than the budget allows, and the others lose no attempt",
  heavy,
  async (w) => {
    const asked = { topics: ["t"], from: "earliest", max_records: 3, timeout_ms: 5000 }
    const attempts = async () =>
      (await w.c.g.post("/queues/q/receive", asked)).json.messages.map((each) => each.attempt)
    assert.deepEqual([...(await attempts()), "and", ...(await attempts())], [1, 1, "and", 1])
  },
)

story("a job beyond the budget of the HTTP API gets a letter from which it can be sent back", large, async (w) => {
  const asked = { topics: ["t"], from: "earliest", attempts: 1, max_records: 3, timeout_ms: 5000 }
  assert.equal((await w.c.g.post("/queues/q/receive", asked)).json.messages.length, 2)
  for (let left = 3; left > 0; left--)
    assert.deepEqual((await w.c.g.post("/queues/q/receive", asked)).json.messages, [])
  const letters = w.client.deadLetters({ group: "q" })
  assert.ok(w.c.g.t.world.logLines.some(({ fields }) => report.test(JSON.stringify(fields))))
  assert.deepEqual(await letters.redrive(), { sent: 1, unreadable: 0 })
})
