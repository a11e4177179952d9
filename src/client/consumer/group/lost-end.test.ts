import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, inBrokerWorld } from "../../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../../core.js"
import type { GroupConsumer } from "./group-consumer.js"

interface Story {
  readonly t: BrokerWorld
  readonly member: GroupConsumer
  readonly join: () => GroupConsumer
  /** The broker loses power and with it lost0 to lost9, from offset 10 on. Then new0 to new19 are written there. */
  readonly loseEnd: () => Promise<void>
}

/** The log contains kept0 to kept9 and lost0 to lost9. The latter are not synced. */
const withUnsyncedEnd = (story: (story: Story) => Promise<void>): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 1)
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      const producer = client.producer()
      const produce = (name: string, count: number) =>
        producer.sendAll(Array.from({ length: count }, (_, index) => ({ topic: "t", value: `${name}${index}` })))
      const join = () => client.consumer({ group: "g", topics: ["t"], from: "earliest", autoCommitInterval: 100 })
      await produce("kept", 10)
      const changes = [{ name: "ottla.flush.policy", value: "memory" }]
      await client.admin().incrementalAlterConfigs([{ type: "topic", name: "t", changes }])
      const member = join()
      await t.passTime(5_000)
      await produce("lost", 10)
      const loseEnd = async () => {
        await t.loseUnsynced()
        await produce("new", 20)
        await t.passTime(5_000)
      }
      await story({ t, member, join, loseEnd })
      await client.close()
    },
    { disk: { syncLatencyNs: { least: 300_000_000, spread: 1 }, writeBackChance: 0 } },
  )

for (const order of ["partition", "key"] as const)
  test(`by ${order}: if the log loses records that a run is processing, commits and the next run do not skip the records that replace them`, () =>
    withUnsyncedEnd(async ({ t, member, loseEnd }) => {
      const seen: string[] = []
      const stop = new AbortController()
      const handler = async ({ value }: { value: unknown }) => {
        seen.push(String(value))
        if (String(value) === "lost2") await loseEnd()
        if (String(value) === "lost5") {
          await t.passTime(order === "key" ? 10_000 : 0)
          stop.abort()
        }
      }
      await member.run(handler, { signal: stop.signal, concurrency: order === "key" ? 2 : 1, order })
      assert.ok(seen.includes("lost5"))
      const next = seen.filter((value) => value.startsWith("new")).length
      assert.equal((await member.committed())[0]!.offset, BigInt(10 + next))
      assert.equal(String((await member.poll({ max: 1 }))[0]!.value), `new${next}`)
    }))

test("if the log loses records that were polled, the commit does not go beyond the point where the log continues", () =>
  withUnsyncedEnd(async ({ member, join, loseEnd }) => {
    for (let count = 0; count < 20;) count += (await member.poll({ max: 5 })).length
    await loseEnd()
    assert.equal(member.position("t", 0), 10n)
    await member.close()
    assert.equal(String((await join().poll({ max: 1 }))[0]!.value), "new0")
  }))

test("records that replace lost ones are processed, although the lost ones at their offsets were finished", () =>
  withUnsyncedEnd(async ({ member, join, loseEnd }) => {
    const stop = new AbortController()
    const first = ({ offset }: { offset: bigint }) => {
      if (offset === 19n) stop.abort()
      if (offset === 5n) throw new Error("not now")
    }
    await member.run(first, { order: "key", retry: {}, signal: stop.signal })
    assert.match((await member.committed())[0]!.metadata, /^ottla-finished/)
    await member.close()
    await loseEnd()
    const next = join()
    const values: string[] = []
    while (values.length < 21) values.push(...(await next.poll()).map(({ value }) => String(value)))
    assert.deepEqual(values, ["kept5", ...Array.from({ length: 20 }, (_, index) => `new${index}`)])
  }))
