import assert from "node:assert/strict"
import { test } from "node:test"
import type { ProducerRecord } from "../../producer-record.js"
import { type GroupConfig, type GroupWorld, inGroupWorld, type Member } from "./fixtures/group-world.js"

const refusal = { code: "DELAY_NOT_ENDED", offset: 1n, message: /^t-0 .* offset 1: .*client\.queue.*ignoreDelays/ }

/** Sends "before", a record with these fields, and "after". */
async function send({ client }: Member, fields: Partial<ProducerRecord> = { delay: "1m" }): Promise<void> {
  const records = [{ value: "before" }, { value: "delayed", ...fields }, { value: "after" }]
  await client.producer().sendAll(records.map((each) => ({ topic: "t", partition: 0, ...each })))
}

const valuesOf = async ({ consumer }: Member): Promise<string[]> =>
  (await consumer.poll()).map(({ value }) => String(value))

async function assigned(t: GroupWorld, name: string, config?: GroupConfig): Promise<Member> {
  const member = t.idle(name, config)
  await t.until("it is ready", () => member.consumer.status.state === "working")
  return member
}

test("a new group stops before a record that is not due, and gets it when it is", () =>
  inGroupWorld({}, async (t) => {
    const member = t.idle("a")
    await send(member)
    assert.deepEqual(await valuesOf(member), ["before"])
    await assert.rejects(member.consumer.poll(), refusal)
    await assert.rejects(member.consumer.poll(), refusal)
    await t.passTime(60_000)
    assert.deepEqual(await valuesOf(member), ["delayed", "after"])
  }))

for (const from of ["earliest", "latest"] as const)
  test(`a new group with "${from}" also refuses after a restart and a seek, and programs see no note`, () =>
    inGroupWorld({}, async (t) => {
      const first = await assigned(t, "a", { from })
      await send(first, { delay: "1h" })
      const seen: string[] = []
      const run = ({ consumer }: Member): Promise<void> => consumer.run(({ value }) => void seen.push(String(value)))
      await assert.rejects(run(first), refusal)
      await first.consumer.close()
      const second = t.idle("b", { from })
      await assert.rejects(run(second), refusal)
      await second.consumer.close()
      const admin = first.client.admin()
      const [{ offset, metadata } = assert.fail()] = await admin.listGroupOffsets("g")
      assert.deepEqual([offset, metadata], [1n, ""])
      await admin.alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 0n }])
      await assert.rejects(run(t.idle("c", { from })), refusal)
      assert.deepEqual(seen, ["before", "before"])
    }))

test("ignoreDelays takes a delayed record at once, and so does a group with commits that have no note", () =>
  inGroupWorld({}, async (t) => {
    const first = t.idle("a", { ignoreDelays: true })
    await send(first)
    assert.deepEqual(await valuesOf(first), ["before", "delayed", "after"])
    await first.consumer.commit()
    await send(first)
    await first.close()
    assert.deepEqual(await valuesOf(t.idle("b")), ["before", "delayed", "after"])
  }))

test("a record without a delay is not early for a consumer whose clock is behind", () =>
  inGroupWorld({}, async (t) => {
    const member = t.idle("a")
    const sentMs = Math.floor(member.node.env.clock.wallMs()) + 30_000
    await send(member, { timestamp: sentMs, notBefore: sentMs })
    assert.deepEqual(await valuesOf(member), ["before", "delayed", "after"])
  }))
