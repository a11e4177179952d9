import assert from "node:assert/strict"
import { freePort } from "../../../../verify/harness/free-port.js"
import { until } from "../../../../verify/harness/until.js"
import { translatedMirrors } from "../../mirror/translated/index.js"
import { consoleTests, isKafka, unique } from "./fixtures/console-test.js"
import { startMirror, storeTiered, tieredSettings } from "./fixtures/features.js"
import { startBroker } from "./fixtures/servers.js"

const controller = `127.0.0.1:${await freePort()}`
const voters = `controller.quorum.voters=1@${controller}`
const listeners = `listeners=PLAINTEXT://127.0.0.1:${await freePort()},CONTROLLER://${controller}`
const store = tieredSettings()
const test = consoleTests(isKafka ? undefined : () => startBroker(["node.id=1", voters, listeners, ...store]))

test("tiered storage shows which offsets are in the store, or that the brokers do not report it", async (c) => {
  await c.open("brokers?tab=tiered+storage")
  await c.page.getByText(isKafka ? "kafka-get-offsets.sh" : "No topic is tiered").waitFor()
  if (isKafka) return
  await c.client.admin().createTopics([{ name: "plain" }])
  await storeTiered(c.client, "events")
  await c.open("brokers?tab=tiered+storage")
  await c.row("events").waitFor()
  assert.equal(await c.row("plain").count(), 0)
  await c.checkAccessibility()
  await c.row("events").getByRole("link").click()
  await c.row(/^00-2none\d+ B0 B0 B1/).waitFor()
  await c.checkAccessibility()
})

test(
  "a mirror shows what would be lost, and is paused and resumed",
  async (c) => {
    await using _ = await startMirror(c.client, "east")
    await c.open("mirrors")
    await c
      .row(/east1 MIRRORING.*exact/)
      .getByRole("link")
      .click()
    await c.page.getByText("Lost if the source fails now: 0 offsets.").waitFor()
    await c.checkAccessibility()
    await c.button("Pause").click()
    await c.submit()
    await c.row("orders0PAUSED").waitFor()
    await c.page.getByText("It can be more").waitFor()
    await c.button("Resume").click()
    assert.match(await c.runShownCommand(), /1 MIRRORING/)
    await c.client.admin().mirrors.stop("east")
  },
  { onlyOttla: "Apache Kafka has no exact mirrors" },
)

test("a translated mirror without topics shows the command that starts it", async (c) => {
  const name = unique("west")
  await translatedMirrors(c.client).create({ name, settings: { "bootstrap.servers": c.server.bootstrap } })
  await c.open("mirrors")
  await c.checkAccessibility()
  await c
    .row(new RegExp(`${name}.*translated`))
    .getByRole("link")
    .click()
  await c.page.getByText(`ottla mirror start ${name}`).waitFor()
})

test("a plan that is impossible says why, and cannot be started", async (c) => {
  await c.open("brokers?tab=moves+of+replicas&action=move")
  await c.page.getByLabel("Goal").selectOption("drain")
  await c.page.getByLabel("Broker", { exact: true }).fill("77")
  await c.button("Show the plan").click()
  await c.page.getByRole("alert").getByText("there is no broker 77").waitFor()
  assert.equal(await c.button("Start").isDisabled(), true)
})

test(
  "replicas move after a preview, and a move that cannot end is listed and cancelled",
  async (c) => {
    const admin = c.client.admin()
    await admin.createTopics([{ name: "moved", partitions: 2 }, { name: "stuck" }])
    const second = await startBroker(["node.id=2", "process.roles=broker", voters, ...store])
    try {
      await c.open("brokers?tab=moves+of+replicas&action=move")
      await c.page.getByLabel("Goal").selectOption("topic")
      await c.page.getByLabel("Topic", { exact: true }).fill("moved")
      await c.page.getByLabel("Brokers", { exact: true }).fill("2")
      await c.button("Show the plan").click()
      await c.row("moved-112").waitFor()
      await c.checkAccessibility()
      assert.match(await c.runShownCommand("--dry-run"), /moved-1 +1 +2\n2 partitions would move/)
      await c.submit()
      await until("the topic has moved", async () => {
        const topic = (await admin.describeTopics(["moved"]))[0]!
        return topic.error === undefined && topic.partitions.every(({ replicas }) => replicas.join() === "2")
      })
    } finally {
      await second.stop()
    }
    await admin.alterPartitionReassignments([{ topic: "stuck", partition: 0, replicas: [2] }])
    await c.open("brokers?tab=moves+of+replicas")
    await c.row(/^stuck-02\d+ %/).waitFor()
    await c.checkAccessibility()
    await c.button("Cancel moves").click()
    await c.submit()
    await c.page.getByText("No replica is being moved").waitFor()
  },
  { onlyOttla: "it starts a second broker" },
)
