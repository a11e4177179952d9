import assert from "node:assert/strict"
import { type ConsoleWorld, consoleTests, isKafka, unique } from "./fixtures/console-test.js"
import { failJobs, startMirror, storeTiered, tieredSettings } from "./fixtures/features.js"
import { hostile, injected, short, storeHostileData } from "./fixtures/hostile-cluster.js"
import { startBroker } from "./fixtures/servers.js"

const settings = [
  "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users=User:ANONYMOUS",
  `broker.rack=${short("rack")}`,
]
const test = consoleTests(isKafka ? undefined : () => startBroker([...settings, ...tieredSettings()]))

/** Addresses of the same kind show the same components. */
function kindOf(place: string): string {
  const [path, query] = place.split("?") as [string, string?]
  const params = new URLSearchParams(query)
  return [path.replace(/\/.*/, "/NAME"), params.get("tab"), ...[...params.keys()].sort()].join(" ")
}

/** Follows links, and opens every dialog. `visit` gets the first state of each kind. */
async function crawl(c: ConsoleWorld, starts: readonly string[], visit: () => Promise<void>): Promise<string[]> {
  const places = [...starts]
  const kinds = new Set(starts.map(kindOf))
  const opened = new Set<string>()
  for (const place of places) {
    await c.open(place)
    await visit()
    const links = await c.page.evaluate<string[]>(`[...document.links].map(({ hash }) => hash.slice(2))`)
    for (const link of links) if (kinds.size < kinds.add(kindOf(link)).size) places.push(link)
    const buttons = c.page.locator("body:not(:has(dialog)) main button[aria-haspopup=dialog]")
    for (const [index, name] of (await buttons.allTextContents()).entries()) {
      if (opened.size === opened.add(`${place.replace(/[/?].*/, "")} ${name}`).size) continue
      await buttons.nth(index).click()
      await c.page.getByRole("dialog").waitFor()
      await c.settled()
      await visit()
      await c.page.keyboard.press("Escape")
      await c.page.getByRole("dialog").waitFor({ state: "detached" })
    }
  }
  return [...kinds, ...opened]
}

test("every page and dialog shows HTML as text, passes axe in both colours, and fits a phone", async (c) => {
  await using data = await storeHostileData(c.server)
  await using _ = isKafka ? undefined : await startMirror(c.client, "east")
  if (!isKafka) await storeTiered(c.client, "tiered")
  const queue = unique("queue")
  await failJobs(c.client, queue, [short("letter")])
  const { clusterId } = await c.client.admin().describeCluster()
  const named = (section: string, name: string) => `${section}/${encodeURIComponent(name)}`
  const starts = [
    ...["", named("topics", data.topic), named("groups", short("group")), named("schemas", short("subject"))],
    named("transactions", short("transaction")),
    `queues/${queue}?tab=dead+letters`,
  ]
  let [text, count] = ["", 0]
  const visited = await crawl(c, starts, async () => {
    text += await c.page.textContent("body")
    assert.deepEqual(await c.page.locator(injected).allTextContents(), [], c.page.url())
    await c.page.locator(".cluster", { hasText: clusterId! }).waitFor()
    await c.page.emulateMedia({ colorScheme: count++ % 2 === 0 ? "dark" : "light" })
    await c.checkAccessibility()
    await c.page.setViewportSize({ width: 375, height: 700 })
    await c.page.evaluate("new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))")
    assert.equal(await c.page.evaluate("document.documentElement.scrollWidth"), 375, c.page.url())
    await c.page.setViewportSize({ width: 1280, height: 720 })
  })
  assert.ok(visited.length >= 35, visited.join("\n"))
  for (const kind of [
    "queues Drop",
    "brokers Move replicas",
    "brokers tiered storage",
    isKafka ? "mirrors" : "mirrors Pause",
  ])
    assert.ok(
      visited.some((each) => each.startsWith(kind)),
      kind,
    )
  const missing = [...data.fields, "letter", ...(isKafka ? [] : ["rack"])].filter(
    (field) => !text.includes(`${field}:<img src=x`),
  )
  assert.deepEqual(missing, [])
})

test("each name opens its own page, and HTML in an address is text too", async (c) => {
  await using data = await storeHostileData(c.server)
  for (const name of [hostile("long group"), "__proto__", "..", "a/b?c#d%"]) {
    await c.open(`groups/${encodeURIComponent(name)}`)
    assert.equal(await c.page.textContent("h1 bdi"), name)
    await c.page.getByRole("link", { name: data.topic }).first().waitFor()
  }
  const names = "q sort tab action from offset partition time filter record version id range key value".split(" ")
  const query = new URLSearchParams(names.map((name): [string, string] => [name, short(name)]))
  for (const section of [
    "topics",
    "groups",
    "queues",
    "mirrors",
    "brokers",
    "schemas",
    "transactions",
    "security",
    "%",
  ])
    for (const name of ["", `/${encodeURIComponent(short("name"))}`, `/${data.topic}`]) {
      await c.open(`${section}${name}?${query}`)
      assert.deepEqual(await c.page.locator(injected).allTextContents(), [], c.page.url())
    }
})
