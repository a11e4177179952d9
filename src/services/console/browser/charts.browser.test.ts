import assert from "node:assert/strict"
import type { Locator } from "playwright-core"
import { type ConsoleWorld, consoleTests, isKafka, unique } from "./fixtures/console-test.js"

const test = consoleTests()

const chartOf = (c: ConsoleWorld, name: string): Locator => c.page.getByRole("figure", { name, exact: true })

/** The number of opaque pixels with this colour. */
const pixelsOf = (chart: Locator, colour: readonly number[]): Promise<number> =>
  chart.locator("canvas").evaluate((canvas, wanted) => {
    const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height)
    let count = 0
    for (let at = 0; at < data.length; at += 4)
      if (wanted.every((value, index) => Math.abs(data[at + index] - value) < 4) && data[at + 3] > 128) count++
    return count
  }, colour)

test("a load shows in the charts of its topic, as lines and as text, in both themes", async (c) => {
  const [topic, group] = [unique("load"), unique("late")]
  const admin = c.client.admin()
  await admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 1 }])
  await admin.alterGroupOffsets(group, [{ topic, partition: 0, offset: 0n }])
  await c.open(`topics/${topic}?tab=charts`)
  const producer = c.client.producer({ linger: 20 })
  let isShown = false
  const shown = ["Records per second", "Bytes per second", "Lag in offsets", ...(isKafka ? [] : ["Write latency"])].map(
    (name) =>
      chartOf(c, name)
        .getByRole("img", { name: /highest (?:[1-9]|0\.)/ })
        .waitFor(),
  )
  const waited = Promise.all(shown).finally(() => (isShown = true))
  while (!isShown) await producer.send({ topic, value: "x".repeat(100) })
  await waited
  assert.match(await chartOf(c, "Lag in offsets").innerText(), new RegExp(`${group} [1-9]`))
  assert.equal(await c.page.getByText("so it is estimated").count(), isKafka ? 1 : 0)

  const records = chartOf(c, "Records per second")
  const [light, dark] = [
    [0x0b, 0x6b, 0x63],
    [0x5f, 0xd0, 0xc3],
  ]
  assert.ok((await pixelsOf(records, light!)) > 0)
  await c.page.getByLabel("Colours").selectOption("dark")
  await records.getByRole("button", { name: "Values" }).press("Enter")
  await records
    .getByRole("cell", { name: /^[1-9][\d.,]*\/s$/ })
    .first()
    .waitFor()
  assert.deepEqual([(await pixelsOf(records, dark!)) > 0, await pixelsOf(records, light!)], [true, 0])
  await c.checkAccessibility()
})

test("the range is in the address, and the charts follow the width of the window", async (c) => {
  await c.open("")
  await c.page.getByRole("button", { name: "Last hour" }).click()
  await c.page.reload()
  await c.page.getByRole("button", { name: "Last hour", pressed: true }).waitFor()
  await c.page.getByText("One value every 10 s. Times are in Europe/Prague.").waitFor()
  await c.page.setViewportSize({ width: 375, height: 700 })
  await chartOf(c, "Records per second").locator('.u-wrap[style*="width: 317px"]').waitFor()
  assert.equal(await c.page.evaluate("document.documentElement.scrollWidth"), 375)
})
