import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import type { Locator } from "playwright-core"
import type { ProducerRecord } from "../../../client/index.js"
import { type ConsoleWorld, consoleTests, unique } from "./fixtures/console-test.js"

const test = consoleTests()

async function topicWith(c: ConsoleWorld, records: readonly Omit<ProducerRecord, "topic">[], partitions = 1) {
  const topic = unique("records")
  await c.client.admin().createTopics([{ name: topic, partitions }])
  await c.client.producer().sendAll(records.map((record) => ({ topic, ...record })))
  return topic
}

const button = (c: ConsoleWorld, name: string) => c.page.getByRole("button", { name, exact: true })
const field = (c: ConsoleWorld, name: string) => c.page.getByRole("textbox", { name, exact: true })
const sees = (c: ConsoleWorld, text: string | RegExp) => c.page.getByText(text).first().waitFor()
const region = (c: ConsoleWorld, name: string) => c.page.getByRole("region", { name, exact: true })
const openRecord = (c: ConsoleWorld, topic: string, offset: number) => c.open(`topics/${topic}?record=0-${offset}`)

/** Runs the commands in a part of the page. A console without the HTTP API shows the default address of a gateway. */
async function run(c: ConsoleWorld, part: Locator): Promise<string[]> {
  const outputs = []
  for (const line of await part.locator(".command code").allTextContents()) {
    const { code, out, err } = await c.shell(line.replace("http://127.0.0.1:8082", c.server.apiUrl))
    assert.equal(code, 0, `${line}\n${err}`)
    outputs.push(out)
  }
  return outputs
}

/** Keys, values and headers, without loss. */
async function storedIn(c: ConsoleWorld, topic: string): Promise<object[]> {
  const response = await fetch(`${c.server.apiUrl}/topics/${topic}/partitions/0/records`)
  const { messages } = (await response.json()) as { messages: Record<string, unknown>[] }
  return messages.map(({ key, keyBase64, value, headers }) => ({ key, keyBase64, value, headers }))
}

async function produceCopy(c: ConsoleWorld, change = async () => {}): Promise<void> {
  await button(c, "Produce a changed copy").click()
  const dialog = c.page.getByRole("dialog", { name: "Produce a changed copy" })
  await dialog.waitFor()
  await change()
  await button(c, "Produce").click()
  // The notice of an earlier record may still be there.
  await dialog.waitFor({ state: "hidden" })
  await sees(c, "The record is stored")
}

test(
  "a record is found by its local time, and its link opens it again",
  async (c) => {
    const noon = Date.parse("2026-01-31T12:00:00+01:00")
    const minutes = Array.from({ length: 300 }, (_, minute) => ({
      value: `{"minute": ${minute}, "id": 12345678901234567890, "name": "a\u202eb"}`,
      timestamp: noon + minute * 60_000,
      partition: minute % 3,
    }))
    await c.open(`topics/${await topicWith(c, minutes, 3)}`)
    assert.match(await c.page.getByRole("row").nth(1).innerText(), /"minute":299,/)
    await button(c, "More").click()
    await sees(c, "200 records")
    await c.page.getByLabel("Show").selectOption("From a time")
    await field(c, "Time (Europe/Prague)").fill("2026-01-31 13:39:30")
    await c.page.keyboard.press("Enter")
    await c.page.getByRole("row").nth(1).getByText('"minute":100,').click()
    await region(c, "Record")
      .getByText(`2026-01-31 13:40:00.000 Europe/Prague (${noon + 6_000_000})`)
      .waitFor()
    await c.checkAccessibility()
    await button(c, "Copy link").click()
    await c.open(String(await c.page.evaluate("navigator.clipboard.readText()")).split("#/")[1]!)
    assert.equal(
      await region(c, "Value").locator("pre").innerText(),
      '{\n  "minute": 100,\n  "id": 12345678901234567890,\n  "name": "a‹U+202E›b"\n}',
    )
    for (const output of await run(c, region(c, "Read it"))) assert.match(output, /minute\\?": ?100,/)
  },
  { browser: { permissions: ["clipboard-read", "clipboard-write"] } },
)

test("a search can be stopped and continued, and an error in it is explained", async (c) => {
  const topic = await topicWith(
    c,
    Array.from({ length: 3000 }, (_, id) => ({ value: id === 7 ? "plain" : `{"id":${id}}` })),
  )
  await c.open(`topics/${topic}`)
  await field(c, "Expression").fill("value.id = 1")
  await button(c, "Search").click()
  await sees(c, "at character 10: write == instead of =")
  assert.equal(await button(c, "Continue").count(), 0)
  await field(c, "Expression").fill("value.id % 2 == 0")
  await button(c, "Search").click()
  await sees(c, /1,000 matches in 2,00\d records .*, 66 %, stopped/)
  // The call gets no response, as in a long search.
  await c.page.route("**/records.read", () => {}, { times: 1 })
  await Promise.all([c.page.waitForRequest("**/records.read"), button(c, "Continue").click()])
  await button(c, "Stop").click()
  await button(c, "Continue").click()
  await sees(c, /1,500 matches in 3,000 records .*, 100 %, finished/)
  await sees(c, "no result for 1 record. The first is in partition 0, offset 7: a text has no field id")
  await c.checkAccessibility()
})

test("the live view shows new records, and none while it is paused", async (c) => {
  const topic = await topicWith(c, [])
  await c.open(`topics/${topic}?from=live`)
  await run(c, c.page.locator(".empty"))
  await c.page.getByRole("cell", { name: "hello" }).waitFor()
  await button(c, "Pause").click()
  await c.page.clock.install()
  await c.client.producer().sendAll(Array.from({ length: 500 }, (_, index) => ({ topic, value: `new ${index}` })))
  await c.page.clock.runFor(20_000)
  assert.equal(await c.page.getByRole("row").count(), 2)
  await button(c, "Resume").click()
  await sees(c, "101 records, 400 offsets skipped")
  assert.match(await c.page.getByRole("row").nth(1).innerText(), /new 499/)
})

const schemas = {
  AVRO: '{"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]}',
  PROTOBUF: 'syntax = "proto3"; message Order { string item = 1; }',
  JSON: '{"type": "object", "properties": {"item": {"type": "string"}}}',
}

for (const [schemaType, schema] of Object.entries(schemas))
  test(`a record with a ${schemaType} schema is produced, read and changed, and a broken one has the reason`, async (c) => {
    const topic = await topicWith(c, [])
    const request = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ schemaType, schema }),
    }
    const { id } = (await (await fetch(`${c.server.apiUrl}/subjects/${topic}-value/versions`, request)).json()) as {
      id: number
    }
    await c.open(`topics/${topic}?action=produce`)
    await field(c, "Value subject").waitFor()
    await c.page.locator(".command", { hasText: '"text"' }).waitFor()
    assert.equal(await field(c, "Value").inputValue(), '{\n  "item": "text"\n}')
    assert.equal(await field(c, "Key subject").count(), 0)
    await c.page.getByLabel("Value format").selectOption("Text or JSON")
    await sees(c, `The subject ${topic}-value has a schema`)
    await c.page.getByLabel("Value format").selectOption("JSON with a schema")
    await field(c, "Value").fill('{"item": []}')
    await button(c, "Produce").click()
    await sees(c, /does not match.*The record is not stored/)
    await field(c, "Value").fill('{"item": "tea"}')
    await run(c, c.page.getByRole("dialog"))
    await button(c, "Produce").click()
    await c.page.getByRole("link", { name: "Offset 1 of partition 0" }).click()
    const link = c.page.getByRole("link", { name: `schema ${id}: ${topic}-value, version 1` })
    assert.equal(await link.getAttribute("href"), `#/schemas/${topic}-value?version=1`)
    await produceCopy(c)
    const [first, ...others] = await storedIn(c, topic)
    assert.deepEqual(others, [first, first])
    await openRecord(c, topic, 0)
    await produceCopy(c, () => field(c, "Value").fill('{"item": "coffee"}'))
    await c.page.getByRole("cell", { name: '{"item":"coffee"}' }).waitFor()
    await c.client.producer().send({ topic, value: Buffer.of(0, 0, 0, id >> 8, id, 0xff) })
    await openRecord(c, topic, 4)
    await sees(c, `The value is not decoded: it does not match schema ${id}`)
  })

test("a copy and the shown commands store the same bytes again", async (c) => {
  const headers = (...values: (string | Buffer | null)[]) => values.map((value) => ({ key: "h", value }))
  const originals = [
    { key: "-it's", value: '\ufeff{ "a": 1.0 }\r\n$HOME\r\n', headers: headers("1", "a\nb", "") },
    { key: Buffer.of(0xff, 0), value: Buffer.of(0, 0xfe), headers: headers(null, Buffer.of(0x80)) },
    { key: "", value: null },
  ]
  for (const original of originals) {
    const topic = await topicWith(c, [original])
    await openRecord(c, topic, 0)
    const commands = await run(c, region(c, "Produce it again"))
    assert.equal(commands.length, typeof original.key === "string" ? 2 : 1)
    await produceCopy(c)
    const [first, ...others] = await storedIn(c, topic)
    assert.deepEqual(others, [first, ...commands.map(() => first)])
  }
})

test("a changed copy goes to another topic, and keeps its line ends", async (c) => {
  const [topic, other] = [await topicWith(c, [{ key: "k", value: "a\r\nb" }]), await topicWith(c, [])]
  await openRecord(c, topic, 0)
  await produceCopy(c, async () => {
    await field(c, "Topic").fill(other)
    await field(c, "Value").fill("a\nc")
    await button(c, "Add a header").click()
    await field(c, "Header 1 name").fill("retry")
    await field(c, "Header 1 value").fill("31")
    await c.page.getByLabel("Header 1 format").selectOption("Hex")
    await c.checkAccessibility()
  })
  const headers = [{ name: "retry", value: "1" }]
  assert.deepEqual(await storedIn(c, other), [{ key: "k", keyBase64: undefined, value: btoa("a\r\nc"), headers }])
})

test("an export has complete values, also of records that the page has not loaded", async (c) => {
  const long = `{ "id": 12345678901234567890, "text":"\\u00e9${"x".repeat(5000)}"}`
  const rest = Array.from({ length: 1200 }, () => ({ value: null }))
  await c.open(`topics/${await topicWith(c, [{ key: "=1+1", value: long }, ...rest])}?from=oldest`)
  await button(c, "Export").click()
  const saved = async () => {
    const [download] = await Promise.all([c.page.waitForEvent("download"), button(c, "Save the file").click()])
    return readFileSync(await download.path(), "utf8")
      .trimEnd()
      .split("\n")
  }
  const lines = await saved()
  assert.equal(lines.length, 100)
  assert.ok(lines[0]!.endsWith(`"key":"=1+1","valueText":${JSON.stringify(long)},"headers":[]}`))
  await c.page.getByRole("combobox", { name: "Records" }).selectOption("all")
  await c.page.getByRole("combobox", { name: "Format" }).selectOption("CSV")
  const rows = await saved()
  assert.equal(rows.length, 1202)
  assert.ok(rows[1]!.includes(`"'=1+1","text","${long.replaceAll('"', '""')}","text"`))
})

test("producing is not offered without the right Write", async (c) => {
  const topic = await topicWith(c, [{ value: "a" }])
  await c.page.route("**/records.describe", (route) => route.fulfill({ json: { partitions: 1, mayWrite: false } }))
  await c.open(`topics/${topic}?record=0-0&action=copy`)
  await button(c, "More options").click()
  await c.page.getByPlaceholder("All 1").waitFor()
  await button(c, "Copy link").waitFor()
  assert.equal(await c.page.getByRole("button", { name: /Produce/, includeHidden: true }).count(), 0)
})

test("a copy leaves its partition when the key changes, unless the user has entered one", async (c) => {
  const topic = await topicWith(c, [{ key: "k", value: "a", partition: 0 }], 2)
  await c.open(`topics/${topic}?record=0-0&action=copy`)
  const partition = c.page.getByRole("dialog").getByLabel("Partition")
  await field(c, "Value").fill("b")
  assert.equal(await partition.inputValue(), "0")
  await field(c, "Key").fill("other")
  assert.equal(await partition.inputValue(), "")
  await partition.fill("1")
  await field(c, "Key").fill("third")
  assert.equal(await partition.inputValue(), "1")
})

test("the page says what is wrong with a time, a partition or the connection", async (c) => {
  const topic = await topicWith(c, [{ value: "a" }])
  await c.open(`topics/${topic}?from=time&time=soon`)
  await sees(c, '"soon" is not a valid time')
  await field(c, "Time (Europe/Prague)").fill("2026-01-31T10:00Z")
  await sees(c, "Understood as 2026-01-31 11:00:00")
  await c.open(`topics/${topic}?partition=7`)
  await c.page.getByRole("alert").waitFor()
  assert.equal(await button(c, "Continue").count(), 0)
  await c.open(`topics/${topic}?from=live`)
  await c.page.route("**/records.tail", (route) => route.abort())
  await c.page.getByText("not connected", { exact: true }).waitFor()
})

test(
  "a phone shows the first value without scrolling",
  async (c) => {
    await c.open(`topics/${await topicWith(c, [{ key: "k", value: "first" }])}`)
    const { x, y, width } = (await c.page.getByRole("cell", { name: "first" }).boundingBox())!
    assert.ok(x + width <= 375 && y < 667, `${x}, ${y}`)
    await c.page.getByText("More options").click()
    await field(c, "Expression").waitFor()
    await c.checkAccessibility()
  },
  { browser: { viewport: { width: 375, height: 667 } } },
)

test(
  "records begin in the upper third, and details beside them fold, add columns and follow the keys",
  async (c) => {
    const order = (id: number) => ({ key: `k${id}`, value: `{"id":${id},"lines":[{"sku":"tea-${id}"}],"paid":true}` })
    await c.open(
      `topics/${await topicWith(
        c,
        Array.from({ length: 80 }, (_, id) => order(id)),
      )}`,
    )
    const first = c.page.getByRole("row").nth(1)
    const { y } = (await first.boundingBox())!
    assert.ok(y < 820 / 3, `${y}`)
    await first.click()
    await button(c, "Column lines.0.sku").click()
    await c.page.getByRole("cell", { name: "tea-78", exact: true }).waitFor()
    const [list, panel] = [(await first.boundingBox())!, (await region(c, "Record").boundingBox())!]
    assert.ok(panel.x > list.x + 500 && panel.y < list.y)
    await button(c, "Fold lines").click()
    assert.match(await region(c, "Value").locator("pre").innerText(), /"lines": \[ … \],\n {2}"paid"/)
    await c.checkAccessibility()
    for (const [key, offset] of [
      ["j", 78],
      ["ArrowDown", 77],
      ["k", 78],
    ] as const) {
      await c.page.keyboard.press(key)
      await region(c, "Key").getByText(`k${offset}`).waitFor()
    }
    await c.page.keyboard.press("Escape")
    await region(c, "Record").waitFor({ state: "hidden" })
  },
  { browser: { viewport: { width: 1360, height: 820 } } },
)

test("a narrow screen shows the top of a long record, and the lines of a header", async (c) => {
  const headers = Array.from({ length: 20 }, (_, index) => ({ key: `h${index}`, value: "first\nsecond" }))
  const topic = await topicWith(c, [{ key: "long", value: "v", headers }])
  await c.page.setViewportSize({ width: 390, height: 844 })
  await c.open(`topics/${topic}`)
  await c.page.locator(".record-list a").first().click()
  const last = c.page.locator(".record-headers .content").nth(headers.length - 1)
  assert.equal(await last.innerText(), "first\nsecond")
  await c.page.evaluate("new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))")
  const { y } = (await button(c, "Close").boundingBox())!
  assert.ok(y >= 0 && y < 400, `Close is at ${y}`)
})
