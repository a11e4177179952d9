import assert from "node:assert/strict"
import { test } from "node:test"
import { closePart } from "../../core/env/close-part.js"
import { deferred } from "../../core/env/waiting.js"
import { type GroupWorld, inGroupWorld, type Member } from "./group/fixtures/group-world.js"

const limitMs = 30_000

/** Stops the client as `closeOnSignal` does, while the first batch of three records is in `body`. */
async function stopDuring(t: GroupWorld, withinMs: number, body: (member: Member) => Promise<unknown>) {
  await t.produce(3)
  const member = t.idle("a")
  const inBody = deferred()
  const loop = async (): Promise<void> => {
    for await (const _ of member.consumer.batches()) {
      inBody.resolve()
      await body(member)
    }
  }
  const ended = loop()
  await inBody.promise
  await t.takes(withinMs, () => closePart(member.client, limitMs))
  const offsets = await t.idle("b", { group: "other" }).client.admin().listGroupOffsets("g")
  return { ended, committed: offsets[0]?.offset }
}

test("the body of a loop can still send during a stop, and its records are committed", () =>
  inGroupWorld({}, async (t) => {
    const { ended, committed } = await stopDuring(t, 3_000, async ({ client }) => {
      await t.passTime(1_000)
      await client.producer().send({ topic: "t", value: "result" })
    })
    await ended
    assert.equal(committed, 3n)
  }))

test("a body that awaits close during a stop does not hang", () =>
  inGroupWorld({}, async (t) => {
    const { ended } = await stopDuring(t, 3_000, ({ client }) => t.passTime(1_000).then(() => client.close()))
    await ended
  }))

test("a stop gives up a body that hangs, and does not commit its records", () =>
  inGroupWorld({}, async (t) => {
    const { committed } = await stopDuring(t, limitMs + 1_000, () => deferred().promise)
    assert.equal(committed, 0n)
  }))
