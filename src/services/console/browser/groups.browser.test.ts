import assert from "node:assert/strict"
import { type ConsoleWorld, consoleTests, isKafka, unique } from "./fixtures/console-test.js"
import { Streams } from "../../../streams/index.js"
import { wordCount } from "../../../streams/runtime/fixtures/topologies.js"
import { temporaryDirectory } from "../../../../verify/harness/processes.js"

const test = consoleTests()

/** A topic with two partitions of ten records, and a group that has committed 4 and 10. */
async function groupBehind({ client }: ConsoleWorld) {
  const [topic, group] = [unique("orders"), unique("billing")]
  const admin = client.admin()
  await admin.createTopics([{ name: topic, partitions: 2 }])
  await client
    .producer()
    .sendAll(Array.from({ length: 20 }, (_, index) => ({ topic, partition: index % 2, value: "v" })))
  await admin.alterGroupOffsets(
    group,
    [4n, 10n].map((offset, partition) => ({ topic, partition, offset })),
  )
  const offsets = async () => (await admin.listGroupOffsets(group)).map(({ offset }) => Number(offset))
  return { topic, group, offsets }
}

const reasons = ({ page }: ConsoleWorld) => page.getByRole("region", { name: "Reasons for the lag" })

async function openDialog({ page }: ConsoleWorld, name: string) {
  await page.getByRole("button", { name, exact: true }).click()
  return page.getByRole("dialog", { name })
}

test("the list leads to a group without members, whose page says how much waits", async (c) => {
  const { group } = await groupBehind(c)
  await c.open(`groups?q=${group}`)
  await c.page
    .getByRole("row", { name: `${group} 6 No members` })
    .getByRole("link", { name: group })
    .click()
  await reasons(c)
    .getByText(/No consumer is connected to this group. Its lag is 6 offsets. The oldest is/)
    .waitFor()
  await c.checkAccessibility()
  await c.page.getByRole("link", { name: "Rebalances" }).click()
  await c.page.getByText(isKafka ? "has not reported the rebalances" : /the group was created|no events/).waitFor()
})

test("a stuck member is named with a link to its record, and its offsets cannot be moved", async (c) => {
  const { topic, group } = await groupBehind(c)
  await c.client.consumer({ group, topics: [topic], autoCommit: false, from: "latest" }).poll()
  await c.open(`groups/${group}?tab=members`)
  await c.page.getByRole("cell", { name: `${topic} 0-1` }).waitFor()
  const dialog = await openDialog(c, "Move offsets")
  await dialog.getByText("Stop all consumers of the group first").waitFor()
  await dialog.getByRole("table", { name: "Preview" }).waitFor()
  assert.equal(await dialog.getByRole("button", { name: "Move the offsets" }).isDisabled(), true)
  await c.page.keyboard.press("Escape")
  const stuck = reasons(c).getByText(`has not advanced in partition ${topic} 0`)
  // On a busy machine, the page refreshes only once a minute.
  for (let left = 15; left > 0 && !(await stuck.isVisible()); left--)
    await stuck.waitFor({ timeout: 3000 }).catch(() => c.page.reload())
  await stuck.waitFor()
  const link = reasons(c).getByRole("link", { name: `Record 4 of ${topic}-0` })
  assert.equal(await link.getAttribute("href"), `#/topics/${topic}?from=offset&partition=0&offset=4`)
})

test("exactly the offsets of the preview are committed, also if records arrive after it", async (c) => {
  const { topic, group, offsets } = await groupBehind(c)
  await c.open(`groups/${group}`)
  const dialog = await openDialog(c, "Move offsets")
  await dialog.getByLabel("Move to").selectOption("The end")
  await dialog.getByRole("row", { name: `${topic} 0 4 10 skips 6` }).waitFor()
  await c.checkAccessibility()
  await c.client.producer().send({ topic, partition: 0, value: "late" })
  await dialog.getByRole("button", { name: "Move the offsets" }).click()
  await c.page.getByText("Moved the offsets of 1 partition. The group will skip 6 records").waitFor()
  assert.deepEqual(await offsets(), [10, 10])
})

test("the shown commands move and delete offsets as the forms would", async (c) => {
  const { group, offsets } = await groupBehind(c)
  const run = async () => {
    const { code, out, err } = await c.shell(await c.page.getByRole("dialog").locator(".command code").innerText())
    assert.equal(code, 0, out + err)
    return offsets()
  }
  await c.open(`groups/${group}?action=move`)
  await c.page.getByLabel("Move to").selectOption("Shift by a number of records")
  await c.page.getByLabel("Records", { exact: true }).fill("-3")
  await c.page.getByText("skip 0 records and read 6 records again").waitFor()
  assert.deepEqual(await run(), [1, 7])
  await c.page.getByRole("textbox", { name: "Partitions" }).fill("1")
  await c.page.getByLabel("Move to").selectOption("A time")
  await c.page.getByLabel("Time", { exact: true }).fill("2001-01-01 10:00")
  await c.page.getByText("read 7 records again").waitFor()
  assert.deepEqual(await run(), [1, 0])
  await c.open(`groups/${group}?action=delete-offsets`)
  assert.deepEqual(await run(), [])
})

test("a group is deleted after its name is typed", async (c) => {
  const { group, offsets } = await groupBehind(c)
  await c.open(`groups/${group}`)
  const dialog = await openDialog(c, "Delete group")
  const submit = dialog.getByRole("button", { name: "Delete the group" })
  assert.equal(await submit.isDisabled(), true)
  await dialog.getByLabel("Type the name to confirm").fill(group)
  await submit.click()
  await c.page.getByRole("heading", { name: "Groups", exact: true }).waitFor()
  assert.deepEqual(await offsets(), [])
})

test("a stream application shows the tasks of its members, with both protocols", async (c) => {
  await c.client.admin().createTopics([{ name: "lines", partitions: 2 }, { name: "counts" }])
  const common = { bootstrap: c.server.bootstrap, stateDir: temporaryDirectory("state"), logger: {} }
  const all = (["classic", "streams"] as const).map((groupProtocol) => {
    const applicationId = unique(groupProtocol)
    return {
      applicationId,
      streams: new Streams(wordCount("words"), { ...common, group: applicationId, groupProtocol }),
    }
  })
  try {
    await Promise.all(all.map(({ streams }) => streams.start()))
    for (const { applicationId } of all) {
      await c.open(`groups/${applicationId}?tab=tasks`)
      await c.row("0_0,0_1,1_0,1_1").waitFor()
    }
    await c.checkAccessibility()
  } finally {
    await Promise.all(all.map(({ streams }) => streams.close()))
  }
})
