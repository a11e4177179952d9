/**
 * `npm run compat -- unreachable-broker`: cuts the network of a node that is not the active controller, and checks that
 * its broker is fenced as unreachable, that its partition gets a new leader, and that it returns.
 *
 * The session is longer than the check can last, so its end cannot be the cause. A controller whose timers are late
 * leaves a silent broker to its session. So the cut is repeated. If the machine stays too busy, the check is skipped.
 */
import { monitorEventLoopDelay } from "node:perf_hooks"
import { Client } from "../../src/client/index.js"
import type { Check } from "../check.js"
import { expect, expectEqual, Skip } from "../work.js"
import { Cluster, nodeCount } from "../../verify/harness/cluster.js"
import { NamespaceNetwork, namespacesArePossible } from "./namespaces.js"
import { clients } from "../../verify/harness/cluster-network.js"
import { ClusterView } from "./view.js"

const topic = "unreachable"
const settings = { "broker.session.timeout.ms": "3600000", "ottla.broker.unreachable.timeout.ms": "1500" }
const fencedWithinMs = 10_000
const cutsMax = 6
/** The check fails after this many cuts without effect, during which the timers of this process were on time. */
const missesMax = 3
const lateMs = 50

/** Cuts off a node that is not the active controller. Returns its id when the others lead its partitions. */
async function cutUntilFenced(cluster: Cluster): Promise<number> {
  const { network } = cluster
  const view = new ClusterView(cluster.bootstrap)
  let misses = 0
  for (let cut = 0; cut < cutsMax; cut++) {
    const partitions = await view.inSync(topic)
    const controller = await view.controller()
    const victim = partitions.find(({ leader }) => leader !== controller)?.leader
    expect(victim !== undefined, `node ${controller} leads all partitions`)
    const others = cluster.nodes.filter(({ id }) => id !== victim)
    for (const other of [clients, ...others.map(({ id }) => id)]) {
      await network.cut(victim, other)
      await network.cut(other, victim)
    }
    const delays = monitorEventLoopDelay()
    delays.enable()
    try {
      await new ClusterView(others.map(({ process }) => process.bootstrap).join(",")).until(
        topic,
        `broker ${victim} neither leads nor is in sync`,
        ({ leader, isr }) => leader >= 0 && !isr.includes(victim),
        fencedWithinMs,
      )
      return victim
    } catch (error) {
      if (delays.max / 1e6 < lateMs && ++misses === missesMax) throw error
      await network.heal()
    } finally {
      delays.disable()
    }
  }
  throw new Skip(`the machine is too busy: timers were over ${lateMs} ms late`)
}

/** Writes the value to each partition, with acks=all. */
async function write(bootstrap: string, value: string): Promise<void> {
  await using client = new Client({ bootstrap })
  const producer = client.producer()
  for (let partition = 0; partition < nodeCount; partition++) await producer.send({ topic, partition, value })
}

async function loseAndReturn(cluster: Cluster): Promise<string> {
  const view = new ClusterView(cluster.bootstrap)
  await view.ask((client) => client.createTopic(topic, nodeCount))
  await write(cluster.bootstrap, "before")
  const victim = await cutUntilFenced(cluster)
  const others = cluster.nodes.filter(({ id }) => id !== victim)
  await write(others.map(({ process }) => process.bootstrap).join(","), "during")
  await cluster.network.heal()
  await view.inSync(topic)
  for (let partition = 0; partition < nodeCount; partition++) {
    const values = await view.ask(async (client) => {
      const read: string[] = []
      for await (const { value } of client.readPartition(topic, partition)) read.push(String(value))
      return read
    })
    expectEqual(values.join(), "before,during", `records of partition ${partition}`)
  }
  const output = others.map((node) => node.output).join("\n")
  const fenced = new RegExp(`a broker is fenced brokerId=${victim} .*its address does not respond`)
  expect(fenced.test(output), `no controller has logged that broker ${victim} is unreachable:\n${output}`)
  return `broker ${victim} was fenced before its session ended, and is in sync again`
}

export const unreachableBroker: Check = {
  name: "unreachable-broker",
  about: "one of three nodes loses its network",
  needsBroker: false,
  async run() {
    const why = namespacesArePossible()
    if (why !== undefined) throw new Skip(`network namespaces are not available: ${why}`)
    const network = await NamespaceNetwork.open(nodeCount)
    const cluster = await Cluster.create({ network, settings })
    try {
      await cluster.start()
      return await loseAndReturn(cluster)
    } finally {
      await cluster.kill()
      await network.close()
    }
  },
}
