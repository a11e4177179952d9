/**
 * Defines the faults of a cluster under load: killed nodes, paused nodes, planned restarts, and broken network links.
 *
 * Each fault chooses its nodes and its duration. When a fault has ended, every node runs and all links work.
 */
import type { ForgetfulDisk } from "../power-cut/forgetful-disk.js"
import type { SeededRandom } from "../random.js"
import { expect } from "../work.js"
import type { Cluster, ClusterNode } from "../../verify/harness/cluster.js"
import { clients, type ClusterNetwork } from "../../verify/harness/cluster-network.js"
import type { PartitionView } from "./view.js"

export interface Scene {
  readonly cluster: Cluster
  readonly network: ClusterNetwork
  /** The disk of each node. Empty if the nodes use ordinary directories. */
  readonly disks: readonly ForgetfulDisk[]
  readonly random: SeededRandom
  readonly controller: number
  readonly partitions: readonly PartitionView[]
  /** Returns the current state of the partitions. */
  partitionsNow(): Promise<readonly PartitionView[]>
  /** Resolves when these partitions accept records again. */
  recovered(partitions: readonly number[]): Promise<void>
}

export interface FaultTarget {
  readonly nodes: readonly ClusterNode[]
  /** The partitions whose producers may be affected. */
  readonly partitions: readonly number[]
}

export interface Fault {
  readonly name: string
  readonly weight: number
  /** True: a node may still act as leader after it has lost the leadership. */
  readonly leavesStaleLeaders?: boolean
  choose(scene: Scene): FaultTarget
  /**
   * Starts the fault. Resolves when the cluster has recovered from it. If the cluster cannot recover before `end`,
   * resolves without waiting for that.
   */
  begin(scene: Scene, target: FaultTarget): Promise<void>
  end(scene: Scene, target: FaultTarget): Promise<void>
}

const downMsMax = 400
const silentMs = 3_500
const slowMs = 5_000
const delayMsMin = 50
const delayMsMax = 150

const ledBy = (scene: Scene, nodes: readonly ClusterNode[]): number[] =>
  scene.partitions.filter(({ leader }) => nodes.some(({ id }) => id === leader)).map(({ partition }) => partition)

export const targetOf = (scene: Scene, nodes: readonly ClusterNode[]): FaultTarget => ({
  nodes,
  partitions: ledBy(scene, nodes),
})

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

export function shuffled<T>(list: readonly T[], random: SeededRandom): T[] {
  const rest = [...list]
  return list.map(() => rest.splice(random.int(rest.length), 1)[0]!)
}

/**
 * Chooses a node that leads a partition and is not the active controller. If only the controller leads partitions,
 * chooses the controller: the other nodes were paused recently and do not become leaders for some time.
 */
export const chooseLeader = (scene: Scene): FaultTarget => {
  const leaders = scene.cluster.nodes.filter(({ id }) => scene.partitions.some(({ leader }) => leader === id))
  const others = leaders.filter(({ id }) => id !== scene.controller)
  const among = others.length > 0 ? others : leaders
  return targetOf(scene, [among[scene.random.int(among.length)]!])
}

const killOne = {
  async begin(scene: Scene, { nodes, partitions }: FaultTarget): Promise<void> {
    await Promise.all(nodes.map((node) => node.kill()))
    await scene.recovered(partitions)
    await pause(scene.random.int(downMsMax))
  },
  end: (scene: Scene, { nodes }: FaultTarget) => scene.cluster.start(nodes),
}

/** If a majority of the nodes is down, no records are accepted until one of them is back. */
const killMany = {
  async begin({ random }: Scene, { nodes }: FaultTarget): Promise<void> {
    await Promise.all(nodes.map((node) => node.kill()))
    await pause(random.int(downMsMax))
  },
  async end(scene: Scene, { nodes, partitions }: FaultTarget): Promise<void> {
    await scene.cluster.start(nodes)
    await scene.recovered(partitions)
  },
}

/** Needs a network that can delay data. This fault occurs only if `--faults` names it. */
const slowLinks: Fault = {
  name: "slow-links",
  weight: 5,
  choose: (scene) => targetOf(scene, scene.cluster.nodes),
  async begin(scene) {
    for (const { id } of scene.cluster.nodes)
      for (const other of scene.cluster.nodes)
        if (other.id !== id) await scene.network.delay(id, other.id, delayMsMin, delayMsMax)
    await pause(slowMs)
  },
  /** A delay of 100 ms +- 50 ms must not cause a leader election. */
  async end(scene, { partitions }) {
    await scene.network.heal()
    await scene.recovered(partitions)
    const epochs = (all: readonly PartitionView[]) => all.map(({ leaderEpoch }) => leaderEpoch).join(" ")
    const [before, after] = [epochs(scene.partitions), epochs(await scene.partitionsNow())]
    expect(before === after, `leaders were elected, although no node failed: epochs ${before} became ${after}`)
  },
}

export const faults: readonly Fault[] = [
  { name: "leader", weight: 40, choose: chooseLeader, ...killOne },
  {
    name: "controller",
    weight: 20,
    choose: (scene) => targetOf(scene, [scene.cluster.node(scene.controller)]),
    ...killOne,
  },
  {
    name: "pair",
    weight: 6,
    choose: (scene) => targetOf(scene, shuffled(scene.cluster.nodes, scene.random).slice(1)),
    ...killMany,
  },
  { name: "all", weight: 6, choose: (scene) => targetOf(scene, scene.cluster.nodes), ...killMany },
  {
    name: "silent",
    weight: 8,
    leavesStaleLeaders: true,
    choose: chooseLeader,
    async begin(scene, { nodes, partitions }) {
      for (const node of nodes) node.process.pause()
      await Promise.all([scene.recovered(partitions), pause(silentMs)])
    },
    async end(_, { nodes }) {
      for (const node of nodes) node.process.resume()
    },
  },
  {
    name: "planned",
    weight: 10,
    choose: (scene) => targetOf(scene, [scene.cluster.nodes[scene.random.int(scene.cluster.nodes.length)]!]),
    async begin(scene, { nodes, partitions }) {
      for (const node of nodes) await node.stop()
      await scene.recovered(partitions)
    },
    end: (scene, { nodes }) => scene.cluster.start(nodes),
  },
  {
    name: "isolated",
    weight: 5,
    leavesStaleLeaders: true,
    choose: chooseLeader,
    async begin(scene, { nodes, partitions }) {
      for (const { id } of nodes)
        for (const other of [clients, ...scene.cluster.nodes.map((node) => node.id)])
          if (other !== id) for (const [from, to] of both(id, other)) await scene.network.cut(from, to)
      await scene.recovered(partitions)
      await pause(scene.random.int(downMsMax))
    },
    end: ({ network }) => network.heal(),
  },
  {
    name: "deaf",
    weight: 5,
    leavesStaleLeaders: true,
    choose: chooseLeader,
    async begin(scene, { nodes }) {
      // Either the node receives nothing from the others, or they receive nothing from it. Connections of clients are
      // not affected.
      const hears = scene.random.int(2) === 0
      for (const { id } of nodes)
        for (const other of scene.cluster.nodes)
          if (other.id !== id) await scene.network.cut(hears ? id : other.id, hears ? other.id : id)
      await pause(silentMs)
    },
    async end(scene, { partitions }) {
      await scene.network.heal()
      await scene.recovered(partitions)
    },
  },
  slowLinks,
]

const both = (a: number, b: number): [number, number][] => [
  [a, b],
  [b, a],
]

export function drawFault(among: readonly Fault[], random: SeededRandom): Fault {
  let drawn = random.int(among.reduce((sum, { weight }) => sum + weight, 0))
  for (const fault of among) {
    drawn -= fault.weight
    if (drawn < 0) return fault
  }
  throw new Error("there are no faults to choose from")
}
