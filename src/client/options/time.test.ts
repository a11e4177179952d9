import assert from "node:assert/strict"
import { story } from "../queue/fixtures/story.js"

const formsOf = (ms: number) => [ms, new Date(ms), Temporal.Instant.fromEpochMilliseconds(ms)]

story("a time is the same as milliseconds, as a Date and as an Instant", async (world, { broker }) => {
  await world.create()
  const { client } = world
  const startMs = Math.floor(broker.clock.nowMs)
  for (const [at, timestamp] of [0, 1, 2].map((at) => formsOf(startMs + at)[at]!).entries())
    await client.producer().send({ topic: "q", value: `${at}`, timestamp, notBefore: timestamp })
  const stored = await broker.records("q")
  const times = [startMs, startMs + 1, startMs + 2]
  assert.deepEqual(
    stored.map(({ timestamp, headers }) => [timestamp, Number(`${headers[0]!.value}`)]),
    times.map((ms) => [ms, ms]),
  )
  for (const at of [0, 1, 2]) {
    const [from, until] = [startMs + 1, startMs + 2].map((ms) => ({ timestamp: formsOf(ms)[at]! }))
    const read = await Array.fromAsync(client.consumer({ topics: ["q"], from: from!, until: until! }))
    const [found] = await client.admin().listOffsets([{ topic: "q", partition: 0, at: from! }])
    assert.deepEqual([read.map(({ offset }) => offset), found!.error ?? found!.offset], [[1n], 1n])
  }
})

story(
  "a Temporal.Duration is a delay and an option, unless its length depends on the calendar",
  async (world, { broker }) => {
    await world.create()
    const producer = world.client.producer({ linger: Temporal.Duration.from({ milliseconds: 5 }) })
    const sentMs = broker.clock.nowMs
    await producer.send({ topic: "q", value: "", delay: Temporal.Duration.from({ days: 1, hours: 1 }) })
    const [record] = await broker.records("q")
    assert.equal(Number(`${record!.headers[0]!.value}`), Math.ceil(sentMs + 25 * 3_600_000))
    const delay = Temporal.Duration.from({ months: 1 })
    await assert.rejects(producer.send({ topic: "q", value: "", delay }), /delay: "P1M" is not a duration/)
  },
)

story("what is no time is refused with the name of its option", async ({ client }) => {
  for (const wrong of [new Date(Number.NaN), Temporal.PlainDate.from("2027-01-10"), "2027-01-10"] as never[]) {
    for (const field of ["timestamp", "notBefore"])
      await assert.rejects(client.producer().send({ topic: "q", value: "", [field]: wrong }), {
        name: "ConfigError",
        message: new RegExp(`^${field}: `),
      })
    assert.throws(() => client.consumer({ topics: ["q"], from: { timestamp: wrong } }), /^ConfigError: from: /)
  }
})
