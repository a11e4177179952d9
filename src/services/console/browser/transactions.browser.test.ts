import assert from "node:assert/strict"
import { consoleTests, unique } from "./fixtures/console-test.js"

const test = consoleTests()

test("a group leads to the open transaction that blocks it, which is aborted after its id is typed", async (c) => {
  const [topic, group, id] = [unique("payments"), unique("ledger"), unique("payer")]
  const { page, client } = c
  await client.admin().createTopics([{ name: topic, partitions: 1 }])
  const running = client.producer({ transactionalId: id }).transaction(async (transaction) => {
    await transaction.send({ topic, value: "v" })
    await client.admin().alterGroupOffsets(group, [{ topic, partition: 0, offset: 0n }])
    await c.open(`transactions?q=${id}`)
    await page.getByRole("row", { name: `${id} Ongoing` }).waitFor()
    await page.getByRole("link", { name: "Hanging" }).click()
    await page.getByText("No hanging transaction was found").waitFor()
    await c.open(`groups/${group}`)
    await page.getByRole("link", { name: `Transaction ${id}` }).click()
    await page.getByText("the coordinator aborts it in about").waitFor()
    await page.getByRole("row", { name: `${topic} 0 0` }).waitFor()
    await c.checkAccessibility()
    await page.getByRole("button", { name: "Abort", exact: true }).click()
    await page.getByLabel("Type the name to confirm").fill(id)
    await page.getByRole("button", { name: "Abort the transaction" }).click()
    await page.getByText("No partition is in an open transaction").waitFor()
  })
  await running.then(
    () => assert.fail("the transaction was committed"),
    (error: Error & { readonly code?: string }) => {
      if (!/FENCED|EPOCH/.test(error.code ?? "")) throw error
    },
  )
})
