import assert from "node:assert/strict"
import { createBroker } from "ottla/testing"
import { jobs, work } from "./job-queue.js"
import { test } from "./test-runner.js"

test("the check follows its invoice after five minutes", async () => {
  await using broker = await createBroker({ clock: "manual", topics: { [jobs.name]: 1 } })
  const client = broker.client()
  const done: string[] = []
  void work(client, async ({ kind }) => void done.push(kind))
  await jobs.send(client.producer(), { value: { kind: "invoice", order: 7 } })
  await broker.until.records(jobs.name, 2)
  await broker.clock.advance("299s")
  assert.deepEqual(done, ["invoice"])
  await broker.clock.advance("1s")
  await broker.until.groupLag("billing")
  assert.deepEqual(done, ["invoice", "check"])
})

test("a job that keeps failing is a dead letter with the reason", async () => {
  await using broker = await createBroker({ clock: "manual", topics: { [jobs.name]: 1 } })
  const client = broker.client()
  void work(client, () => Promise.reject(new Error("no such order")))
  await jobs.send(client.producer(), { value: { kind: "invoice", order: 8 } })
  await broker.until.groupLag("billing", 0, { timeout: "1m" })
  const [letter] = await client.deadLetters({ group: "billing" }).peek()
  assert.deepEqual([letter?.deliveryCount, letter?.message], [3, "Error: no such order"])
})
