import assert from "node:assert/strict"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createBroker } from "ottla/testing"
import { sendOutbox } from "./outbox-reader.js"
import { test } from "./test-runner.js"

test("every row of an outbox is sent once and in order, and new rows the next time", async () => {
  await using broker = await createBroker({ topics: { mails: 1 } })
  const directory = mkdtempSync(join(tmpdir(), "ottla-outbox-"))
  try {
    const [table, position] = [join(directory, "table"), join(directory, "position")]
    const write = (count: number) =>
      writeFileSync(
        table,
        Array.from({ length: count }, (_, index) =>
          JSON.stringify({ id: index + 1, topic: "mails", key: "k", payload: { number: index + 1 } }),
        ).join("\n"),
      )
    write(1_200)
    assert.equal(await sendOutbox(broker.client(), table, position), 1_200)
    assert.equal(await sendOutbox(broker.client(), table, position), 0)
    write(1_201)
    assert.equal(await sendOutbox(broker.client(), table, position), 1)
    const numbers = (await broker.records("mails")).map(({ value }) => JSON.parse(String(value)).number)
    assert.deepEqual(
      numbers,
      Array.from({ length: 1_201 }, (_, index) => index + 1),
    )
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
})
