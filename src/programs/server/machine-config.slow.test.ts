import assert from "node:assert/strict"
import { test } from "node:test"
import { startOttla } from "../../../verify/harness/broker-process.js"
import { temporaryDirectory } from "../../../verify/harness/processes.js"
import { loadServerConfig } from "../../core/config/server-config.js"
import { inBrokerWorld } from "../node/fixtures/broker-world.js"
import { brokersOfMachine, brokersToRun } from "./machine-config.js"
import { World } from "../../core/sim/world.js"

async function machine(properties: string, count: number) {
  const { config, errors } = loadServerConfig({ properties })
  assert.deepEqual(errors, [])
  const world = new World(1)
  const brokers = await world.run(() => brokersOfMachine(world.addNode("machine").env, config!, count))
  return brokers.map((overrides) => {
    const loaded = loadServerConfig({ properties, overrides })
    assert.deepEqual(loaded.errors, [])
    return loaded.config!
  })
}

test("without configuration, all brokers of a machine use the first as controller, which keeps its id, port and data", async () => {
  const brokers = await machine("", 3)
  assert.deepEqual(
    brokers.map(({ nodeId, logDirs, isController }) => ({ nodeId, logDirs, isController })),
    [
      { nodeId: 1, logDirs: ["data"], isController: true },
      { nodeId: 1001, logDirs: ["data/__cluster_metadata-1001"], isController: false },
      { nodeId: 2001, logDirs: ["data/__cluster_metadata-2001"], isController: false },
    ],
  )
  assert.deepEqual(
    brokers.map(({ listeners }) => listeners.advertised.map(({ port }) => port)),
    [[9092], [9102], [9112]],
  )
  for (const { quorum } of brokers) assert.deepEqual(quorum.voters, [{ id: 1, host: "127.0.0.1", port: 9093 }])
  assert.equal(new Set(brokers.map((each) => each.string("ottla.machine.id"))).size, 1)
})

test("further brokers on a machine of a cluster keep its voters and have ids that no other machine uses", async () => {
  const properties = `node.id=2
process.roles=broker,controller
listeners=PLAINTEXT://10.0.0.2:9092,CONTROLLER://10.0.0.2:9093
advertised.listeners=PLAINTEXT://two.example:9092
controller.quorum.voters=1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093
log.dirs=/a/,/b
metadata.log.dir=/m`
  const [first, second] = await machine(properties, 2)
  assert.equal(first!.listeners.listeners.length, 2)
  assert.equal(second!.nodeId, 1002)
  assert.deepEqual(
    second!.listeners.listeners.map(({ name, port }) => [name, port]),
    [["PLAINTEXT", 9102]],
  )
  assert.deepEqual(
    second!.listeners.advertised.map(({ host, port }) => [host, port]),
    [["two.example", 9102]],
  )
  assert.deepEqual(second!.logDirs, ["/a/__cluster_metadata-1002", "/b/__cluster_metadata-1002"])
  assert.deepEqual(
    [first, second].map((each) => each!.string("metadata.log.dir")),
    ["/m", ""],
  )
  assert.equal(second!.quorum.voters.length, 3)
  assert.equal(second!.string("ottla.machine.id"), "machine-2")
})

test("--brokers auto starts every broker that has partitions on the machine, and a smaller number is refused", async () => {
  await inBrokerWorld(
    async (t) => {
      const config = (settings: Record<string, string> = {}) =>
        loadServerConfig({ overrides: { "log.dirs": "/data", ...settings } }).config!
      const run = (asked: number | "auto", cores = 1) => brokersToRun(t.node.env, config(), asked, cores)
      assert.deepEqual([await run("auto", 4), await run(1)], [4, 1])
      await t.start({ "node.id": "2001", "log.dirs": "/data-2001" })
      await t.broker.stop()
      assert.equal(await run(1), 1, "nothing is lost without a broker that has no partitions")
      await t.start({ "node.id": "2001", "log.dirs": "/data-2001" })
      await t.createTopic()
      assert.equal(await run(1), 1, "it runs as a process of its own")
      await t.broker.stop()
      assert.deepEqual([await run("auto"), await run("auto", 8), await run(3)], [3, 8, 3])
      await assert.rejects(run(1), /\/data-2001 has partitions of broker 2001.*--brokers 3.*cluster drain 2001/)
      // Of another node.
      assert.equal(await brokersToRun(t.node.env, config({ "node.id": "5" }), 1, 1), 1)
    },
    { notStarted: true },
  )
})

test("the folder of a broker is found beside log.dirs and inside it, and two of them are refused", () =>
  inBrokerWorld(async (t) => {
    const { env } = t.node
    const config = loadServerConfig({ overrides: { "log.dirs": "/data" } }).config!
    const folder = async () => (await brokersOfMachine(env, config, 2))[1]!["log.dirs"]
    const beside = { "node.id": "1001", "log.dirs": "/data-1001" }
    await t.restart(beside)
    await t.createTopic()
    await t.broker.stop()
    assert.equal(await folder(), "/data-1001")
    await env.disk.rename("/data-1001", "/data/__cluster_metadata-1001")
    await t.start()
    assert.equal(await folder(), "/data/__cluster_metadata-1001")
    assert.equal(await brokersToRun(env, config, "auto", 1), 2)
    await t.restart(beside)
    await assert.rejects(folder(), /both belong to broker 1001/)
  }))

test("the brokers of a single machine find its controller at the port of its listener", async () => {
  const [, second] = await machine("listeners=PLAINTEXT://127.0.0.1:7000,CONTROLLER://:7001", 2)
  assert.deepEqual(second!.quorum.voters, [{ id: 1, host: "127.0.0.1", port: 7001 }])
})

test("settings that suit one node but not the brokers of a machine are refused with their reason", async (t) => {
  const settings = ["security.inter.broker.protocol=SSL", "listeners=PLAINTEXT://127.0.0.1:0", "ottla.http.listeners="]
  const flags = [...settings, `log.dirs=${temporaryDirectory("machine")}`].flatMap((each) => ["--set", each])
  const server = startOttla(["server", "start", "--brokers", "2", ...flags])
  t.after(() => server.kill())
  assert.equal(await server.ended(), 1)
  assert.match(server.stderr, /ottla: ottla\.node\.brokers \(--brokers\): security\.inter\.broker\.protocol is SSL/)
})
