import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { pause } from "../../../core/env/waiting.js"
import { brokerPort, inBrokerWorld } from "../../node/fixtures/broker-world.js"
import { explainGroup, textOf } from "./explain.js"

interface Load {
  /** Old records at the start. */
  readonly backlog: number
  readonly writtenPerSecond: number
  readonly handle: (offset: bigint, wait: (ms: number) => Promise<void>) => unknown
}

/** Returns the output of one call, after the group has run for 20 s. A member that fails starts again. */
async function explain({ backlog, writtenPerSecond, handle }: Load): Promise<string> {
  const lines: string[] = []
  await inBrokerWorld(
    async (t) => {
      const { env } = t.clients
      const wait = (ms: number): Promise<void> => pause(env.timers, ms)
      await t.createTopic("t", 1)
      await using client = new ClientCore(env, { bootstrap: `${t.node.address}:${brokerPort}` })
      const producer = client.producer()
      const send = (length: number, timestamp: number) =>
        producer.sendAll(Array.from({ length }, () => ({ topic: "t", value: "v", timestamp })))
      await send(backlog, env.clock.wallMs() - 600_000)
      let isOver = false
      const produce = async (): Promise<void> => {
        for (; !isOver; await wait(1000)) await send(writtenPerSecond, env.clock.wallMs())
      }
      const stop = new AbortController()
      const consume = async (): Promise<void> => {
        for (; !isOver; await wait(3000)) {
          await using member = client.consumer({
            group: "g",
            groupProtocol: "consumer",
            topics: ["t"],
            from: "earliest",
          })
          await member.run(({ offset }) => handle(offset, wait), { signal: stop.signal }).catch(() => {})
        }
      }
      const running = Promise.all([produce(), consume()])
      await t.passTime(20_000)
      lines.push(textOf("g", await explainGroup(client.admin(), "g", (line) => lines.push(line)), 0))
      isOver = true
      stop.abort()
      await running
    },
    { settings: { "offsets.topic.num.partitions": "1" } },
  )
  return lines.join("\n")
}

test("one call says that a group is slower than the producers, and that it measures", async () => {
  const text = await explain({ backlog: 100, writtenPerSecond: 10, handle: (_, wait) => wait(200) })
  assert.match(text, /^the group is behind\. Measuring .*\nSlower than the producers: /s)
})

test("one call says that a group catches up", async () => {
  assert.match(await explain({ backlog: 500, writtenPerSecond: 1, handle: (_, wait) => wait(200) }), /Catching up: /)
})

test("one call names the record at which a member fails again and again", async () => {
  const text = await explain({ backlog: 9, writtenPerSecond: 1, handle: (offset) => assert.notEqual(offset, 5n) })
  assert.match(text, /joined again at least \d+ times .* The group is at offset 5 of t-0\./)
})
