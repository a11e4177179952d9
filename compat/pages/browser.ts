/**
 * Tests a page that follows a key in Chromium, while its instance is killed and another one takes its port.
 *
 * The page has no code for reconnections, so they are those of the browser's EventSource.
 */
import { Client } from "../../src/client/index.js"
import { eventually } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { launchChromium, type Page, playwright } from "../chromium.js"
import { RestartableBroker } from "../restartable-broker.js"
import { succeeded } from "../upgrade/stage.js"
import { expectEqual, freePort } from "../work.js"
import { Instance } from "./instance.js"

const [topic, key] = ["events", "ann"]
const partitions = [0, 1, 2]
const showMsMax = 60_000

async function follow(page: Page, bootstrap: string): Promise<string> {
  await using client = new Client({ bootstrap, logger: {} })
  const [admin, producer, port] = [client.admin(), client.producer(), await freePort()]
  succeeded(await admin.createTopics([{ name: topic, partitions: partitions.length }]))
  const send = (...values: string[]): Promise<unknown> =>
    producer.sendAll(values.flatMap((value) => [key, "bob"].map((key) => ({ topic, key, value }))))
  const deleteAll = async (): Promise<void> => {
    const ends = succeeded(await admin.listOffsets(partitions.map((partition) => ({ topic, partition }))))
    succeeded(await admin.deleteRecords(ends.map(({ partition, offset }) => ({ topic, partition, before: offset }))))
  }
  const expectInPage = (expression: string, expected: unknown): Promise<void> =>
    eventually(
      "the page is as expected",
      async () => expectEqual(await page.evaluate(expression), expected, expression),
      {
        withinMs: showMsMax,
      },
    )
  const expectShown = (values: string[], reloads = ""): Promise<void> =>
    expectInPage('[values, sessionStorage.reloads ?? ""]', [values, reloads])
  const untilPositionIsNew = async (): Promise<void> => expectInPage("position", await client.position({ topic, key }))

  let instance = Instance.application(bootstrap, topic, port, "node")
  const replace = async (form: "node" | "response", meanwhile: () => Promise<unknown>): Promise<void> => {
    await instance.kill()
    await expectInPage("events.readyState === EventSource.CONNECTING", true)
    await meanwhile()
    instance = Instance.application(bootstrap, topic, port, form)
    await instance.start()
  }
  try {
    await send("before the page")
    await instance.start()
    await page.goto(`http://application.test:${port}/?key=${key}`)
    await send("1", "2")
    await expectShown(["1", "2"])

    await replace("response", () => send("3", "4"))
    await send("5")
    await expectShown(["1", "2", "3", "4", "5"])

    // Only a heartbeat moves the page past these records, so that their deletion is no gap.
    await producer.sendAll(partitions.map((partition) => ({ topic, partition, key: "bob", value: "other" })))
    await untilPositionIsNew()
    await replace("node", () => deleteAll().then(() => send("6")))
    await expectShown(["1", "2", "3", "4", "5", "6"])

    await replace("response", () => send("deleted").then(deleteAll))
    await expectShown([], "deleted")
    await send("7")
    await expectShown(["7"], "deleted")
    return "the page misses no record over 2 kills. After a deletion in its gap, it reloads once and continues"
  } finally {
    await instance.kill()
  }
}

export const pagesBrowser: Check = {
  name: "pages-browser",
  about: `Chromium, ${playwright}`,
  needsBroker: false,
  async run({ against }) {
    const browser = await launchChromium()
    try {
      const broker = await RestartableBroker.start({ against, brokerSettings: {} })
      return await broker.during(async () => follow(await browser.newPage(), broker.bootstrap))
    } finally {
      await browser.close()
    }
  },
}
