import assert from "node:assert/strict"
import { createBroker } from "ottla/testing"
import { type Database, type Row, sendOutbox } from "./outbox-reader.js"
import { test } from "./test-runner.js"

/** Answers the two statements of the reader. It has only the rows of committed transactions. */
class Outbox implements Database {
  rows: Row[] = []

  commit(ids: readonly string[]): void {
    this.rows.push(...ids.map((id) => ({ id, topic: "mails", key: null, value: id })))
  }

  async query(text: string, [value]: unknown[]): Promise<{ rows: Row[] }> {
    if (text.startsWith("SELECT")) return { rows: this.rows.slice(0, value as number) }
    this.rows = this.rows.filter(({ id }) => !(value as string[]).includes(id))
    return { rows: [] }
  }
}

test("each row is sent once, also if it is committed after rows with higher ids", async () => {
  await using broker = await createBroker({ topics: { mails: 1 } })
  const producer = broker.client().producer()
  const outbox = new Outbox()
  const early = Array.from({ length: 1_200 }, (_, index) => String(index + 2))
  outbox.commit(early)
  assert.equal(await sendOutbox(producer, outbox), 1_200)
  outbox.commit(["1"])
  assert.equal(await sendOutbox(producer, outbox), 1)
  const values = (await broker.records("mails")).map(({ value }) => String(value))
  assert.deepEqual(values, [...early, "1"])
})

test("a row that is not stored stays in the table", async () => {
  await using broker = await createBroker()
  const producer = broker.client().producer()
  const outbox = new Outbox()
  outbox.commit(["1"])
  await producer.close()
  await assert.rejects(sendOutbox(producer, outbox))
  assert.equal(outbox.rows.length, 1)
})
