/**
 * Checks the balancer in a cluster of `ottla security init` under load. No command moves a replica: a fourth node gets
 * its share, and then the node that does the balancer's work is killed for good.
 */
import type { Admin } from "../../src/client/index.js"
import { ownProgram } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { expect, run } from "../work.js"
import { CreatedCluster, loopbackPlace, ottla } from "./created-cluster.js"
import { expectStored, Load, partitions, topic } from "./load.js"

const loadPauseMs = 50
const times = ["ottla.balancer.delay.ms=3000", "ottla.balancer.broker.absence.ms=20000"]
const patience = { everyMs: 500 }

export const selfRepair: Check = {
  name: "balancer",
  about: "a secured cluster grows and repairs itself",
  needsBroker: false,
  async run() {
    const cluster = new CreatedCluster([await loopbackPlace(), await loopbackPlace(), await loopbackPlace()])
    try {
      await cluster.create()
      return await exercise(cluster)
    } finally {
      await cluster.kill()
    }
  },
}

async function exercise(cluster: CreatedCluster): Promise<string> {
  await ottla("config", "set", "broker", ...times, ...cluster.adminFlags)
  await ottla("topic", "create", topic, "--partitions", String(partitions), ...cluster.adminFlags)
  await ottla("topic", "create", "idle", "--partitions", "12", ...cluster.adminFlags)
  const client = cluster.client()
  const admin = client.admin()
  const load = new Load(client, loadPauseMs)
  try {
    await load.progress()
    // This creates the topic of the offsets.
    await admin.describeGroups(["none"])
    await healthSays(cluster, /has nothing to move/, true)

    await cluster.addNode(await loopbackPlace())
    const isEven = async () => (await sharesOf(admin, 4)).every((share) => share >= 20 && share <= 30)
    await until("the share of the fourth node", isEven, patience)
    await healthSays(cluster, /4 brokers[^\n]*partitions\n.*has nothing to move/s, true)
    const shares = await sharesOf(admin, 4)
    await load.progress()

    await cluster.nodes[0]!.kill()
    await healthSays(cluster, /not in sync.*broker 1 is absent and may return/s, false)
    await until("three replicas of each partition", () => isRepaired(admin), patience)
    const repaired = await healthSays(cluster, /1 broker fenced.*has nothing to move/s, false)
    expect(!repaired.includes("not in sync"), `health does not see the repair:\n${repaired}`)
    await load.progress()
    await ottla("cluster", "remove-broker", "1", ...cluster.adminFlags)
    await ottla("cluster", "remove-controller", "1", ...cluster.adminFlags)
    await healthSays(cluster, /3 brokers/, true)
    await load.stop()
    await expectStored(client, load.acknowledged)
    return `node 4 got ${shares.join(", ")} % of the topics; after the loss of node 1 each partition has three replicas in sync; none of ${load.acknowledged.size} records is lost`
  } finally {
    await Promise.all([load.stop(), client.close()])
  }
}

/** Waits for this output of `cluster health`, checks its verdict, and returns it. */
async function healthSays(cluster: CreatedCluster, pattern: RegExp, isHealthy: boolean): Promise<string> {
  const health = () => run(process.execPath, [ownProgram, "cluster", "health", ...cluster.adminFlags])
  const matching = async () => [await health()].find(({ stdout }) => pattern.test(stdout))
  const { code, stdout } = await until(`health with ${pattern}`, matching, patience)
  expect((code === 0) === isHealthy, `health has the exit code ${code}:\n${stdout}`)
  return stdout
}

const replicasOf = async (admin: Admin) =>
  (await admin.describeTopics()).flatMap((each) => (each.error === undefined ? [each.partitions] : []))

/** For each topic: the percentage of its replicas that are in sync on this broker. */
const sharesOf = async (admin: Admin, id: number): Promise<number[]> =>
  (await replicasOf(admin)).map((all) =>
    Math.round(
      (100 * all.filter(({ isr }) => isr.includes(id)).length) / all.flatMap(({ replicas }) => replicas).length,
    ),
  )

const isRepaired = async (admin: Admin): Promise<boolean> =>
  (await replicasOf(admin)).flat().every(({ replicas, isr }) => replicas.length === 3 && isr.length === 3)
