import assert from "node:assert/strict"
import { createBroker } from "ottla/testing"
import { deadLetterTopic, mails, redrive, sendMails } from "./retrying-worker.js"
import { test } from "./test-runner.js"

test("the worker sends every mail", async () => {
  await using broker = await createBroker({ topics: { mails: 3 } })
  const client = broker.client()
  for (const to of ["ann", "bob", "eve"]) await mails.send(client.producer(), { key: to, value: { to, text: "hi" } })
  const sent: string[] = []
  void sendMails(client, async ({ to }) => void sent.push(to))
  await broker.until.groupLag("mailer", 0, { timeout: "3m" })
  assert.deepEqual(sent.sort(), ["ann", "bob", "eve"])
})

test("a mail that keeps failing is a dead letter with the reason, and is sent after redrive", async () => {
  await using broker = await createBroker({ topics: { mails: 1, [deadLetterTopic]: 1 } })
  const client = broker.client()
  await broker.produce("mails", ...["ann", "bob"].map((to) => ({ key: to, value: JSON.stringify({ to, text: "hi" }) })))
  const calls: string[] = []
  let isFull = true
  void sendMails(client, async ({ to }) => {
    calls.push(to)
    if (to === "ann" && isFull) throw new Error("the mailbox is full")
  })
  await broker.until.groupLag("mailer", 0, { timeout: "3m" })
  assert.equal(calls.join(), "ann,bob,ann,ann,ann")
  const [letter] = await broker.records(deadLetterTopic)
  const reason = letter?.headers.find(({ key }) => key === "__dlq.errors.message")
  assert.equal(String(reason?.value), "Error: the mailbox is full")

  isFull = false
  assert.equal(await redrive(client), 1)
  await broker.until.groupLag("mailer", 0, { timeout: "3m" })
  assert.equal(calls.length, 6)
  assert.equal(await redrive(client), 0)
})
