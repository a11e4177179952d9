/**
 * Writes and checks the metadata that exists since 8bed9e6: why a topic has few replicas, and remembered settings.
 *
 * They show only when a cluster grows or a file changes, so each kind has a cluster of its own, with one node.
 */
import { join } from "node:path"
import type { Admin } from "ottla/client"
import { BrokerProcess, ownProgram, type Settings } from "../../verify/harness/broker-process.js"
import { freePort } from "../../verify/harness/free-port.js"
import { run } from "../../verify/harness/processes.js"
import { expectEqual } from "../work.js"
import { type DataKind, type Stage, succeeded, waitFor } from "./stage.js"

/** Runs a node with the version of `stage` until `work` is done, and then kills it. */
async function withNode(
  stage: Stage,
  name: string,
  settings: Settings,
  work: (admin: Admin) => Promise<unknown>,
  port?: number,
): Promise<void> {
  const dataDirectory = join(stage.cluster.folder, name)
  const node = await BrokerProcess.start({ program: join(stage.root, "dist/ottla.js"), port, dataDirectory, settings })
  try {
    await using client = stage.connect({ bootstrap: node.bootstrap })
    await work(client.admin())
    node.expectAlive()
  } finally {
    await node.kill()
  }
}

const [growing, chosen] = ["one-machine", "one-by-choice"]

const replicaChoices: DataKind = async (old) => {
  const [port, controller] = [await freePort(), `127.0.0.1:${await freePort()}`]
  const common = { "controller.quorum.voters": `1@${controller}`, "ottla.balancer.delay.ms": "1000" }
  const first = { ...common, "node.id": "1", listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://${controller}` }
  const second = { ...common, "node.id": "2", "process.roles": "broker" }
  const topics = [{ name: growing }, { name: chosen, replicationFactor: 1 }]
  await withNode(old, "first-machine", first, async (admin) => succeeded(await admin.createTopics(topics)), port)

  async function expectGrowth(admin: Admin): Promise<void> {
    const replicasOf = async (topic: string): Promise<number> =>
      succeeded(await admin.describeTopics([topic]))[0]!.partitions[0]!.replicas.length
    await waitFor("the topic that lacked a machine grows", async () => (await replicasOf(growing)) === 2)
    expectEqual(await replicasOf(chosen), 1, "replicas of the topic with a chosen number")
    // Without its choice, the topic would not grow either, but it would get a warning.
    const health = [ownProgram, "cluster", "health", "-b", `127.0.0.1:${port}`, "-o", "json"]
    const { stdout } = await run(process.execPath, health, { env: { OTTLA_PROFILE: "" } })
    const { warnings } = JSON.parse(stdout) as { warnings: readonly string[] }
    const named = warnings.filter((warning) => warning.includes(chosen))
    expectEqual(named, [], "warnings about the topic with a chosen number")
  }
  return (now) =>
    withNode(now, "first-machine", first, () => withNode(now, "second-machine", second, expectGrowth), port)
}

const rememberedSettings: DataKind = async (old) => {
  const name = "remembering"
  await withNode(old, name, { "log.retention.hours": "8760" }, async (admin) =>
    succeeded(await admin.createTopics([{ name }])),
  )
  // The line of the retention is missing. A minimum in a file counts only if the cluster remembers that it had none.
  return (now) =>
    withNode(now, name, { "min.insync.replicas": "2" }, async (admin) => {
      const { configs } = succeeded(await admin.describeConfigs([{ type: "topic", name }]))[0]!
      const textOf = (setting: string): unknown => configs.find((each) => each.name === setting)?.value
      expectEqual(textOf("retention.ms"), String(8760 * 3_600_000), "the remembered retention")
      expectEqual(textOf("min.insync.replicas"), "2", "the first minimum that a file has")
    })
}

export const metadataData: Readonly<Record<string, DataKind>> = {
  "replica choices": replicaChoices,
  "remembered settings": rememberedSettings,
}
