import assert from "node:assert/strict"
import { RunningBroker } from "../../../programs/cli/fixtures/command.js"
import { freePort } from "../../../../verify/harness/free-port.js"
import { consoleTests } from "./fixtures/console-test.js"
import { startBroker } from "./fixtures/servers.js"

const test = consoleTests()

test(
  "an empty cluster shows first commands, and they work",
  async (c) => {
    await c.open("")
    await c.page.getByText("The cluster is healthy.").waitFor()
    const lines = await c.page.locator(".empty .command code").allInnerTexts()
    assert.match((await c.shell(lines.join(" && "))).out, /hello\n$/)
    await c.page.getByText("There are no topics yet").waitFor({ state: "detached" })
    await c.page.getByRole("cell", { name: "Topic orders was created" }).waitFor()
    await c.checkAccessibility()
  },
  { onlyOttla: "other tests have created topics" },
)

test("the overview counts the brokers and names the controller", async (c) => {
  await c.open("")
  assert.match(await c.page.innerText(".facts"), /Brokers\s+1 of 1 running.*Active controller\s+Node \d/s)
})

const second = new RunningBroker()

const withTwoBrokers = consoleTests(async () => {
  const controller = `127.0.0.1:${await freePort()}`
  const common = [`controller.quorum.voters=1@${controller}`, "broker.heartbeat.interval.ms=300"]
  const listeners = `listeners=PLAINTEXT://127.0.0.1:${await freePort()},CONTROLLER://${controller}`
  const first = await startBroker([
    ...common,
    "node.id=1",
    "process.roles=broker,controller",
    listeners,
    "broker.session.timeout.ms=2000",
  ])
  const stop = async () => void (await Promise.all([first.stop(), second.stop()]))
  await second.start(...common, "node.id=2", "process.roles=broker", "ottla.http.listeners=").catch(async (error) => {
    await stop()
    throw error
  })
  return { ...first, stop }
})

withTwoBrokers(
  "a stopped broker is named, with the topics that it affects",
  async (c) => {
    await c.client.admin().createTopics([{ name: "spread", partitions: 2, replicationFactor: 1 }])
    await c.open("")
    await c.page.getByText("The cluster is healthy.").waitFor()
    await second.stop()
    const health = c.page.getByRole("region", { name: "Health" })
    await health.getByText("Broker 2 does not serve clients.").waitFor()
    await health.getByText("1 partition without a leader").waitFor()
    await health.getByRole("link", { name: "spread" }).first().waitFor()
    await c.page.getByRole("cell", { name: "Broker 2 has left the cluster" }).waitFor()
    await c.checkAccessibility()
    await health.getByRole("link", { name: "Broker 2" }).click()
    await c.page.getByText("This broker does not serve clients.").waitFor()
  },
  { onlyOttla: "it starts its own brokers" },
)
