/**
 * The faults and operations that the large cluster goes through.
 *
 * Each scenario begins and ends with all nodes running, all replicas in sync and the preferred leaders. So its figures
 * include the return of the lost nodes.
 */
import type { SeededRandom } from "../../src/core/sim/random.js"
import type { Administrator } from "./administrator.js"
import type { Leaderships } from "./leaderships.js"
import type { Member, Nodes } from "./nodes.js"
import type { Size } from "./size.js"
import { partitionsOf, type Placed, type Spread, spreadOf } from "./spread.js"
import type { Traffic } from "./traffic.js"

export interface Stage {
  readonly size: Size
  readonly random: SeededRandom
  readonly nodes: Nodes
  readonly traffic: Traffic
  readonly leaderships: Leaderships
  readonly administrator: Administrator
}

export interface Scenario {
  readonly title: string
  /** Returns the spread before the cluster is repaired. */
  run(stage: Stage): Promise<Spread>
}

const quietMs = 3000
/** Lost nodes stay away for this time after all partitions can be written again. */
const awayMs = 500

/** Silent brokers come late: their consumers would still ask for metadata during a long scenario after them. */
export const scenarios = {
  quiet: {
    title: "no fault",
    run: async ({ nodes }) => {
      await nodes.world.sleep(quietMs)
      return spreadOf(nodes.commonImage)
    },
  },
  controller: { title: "active controller silent", run: (stage) => lose(stage, [stage.nodes.active!], "power") },
  killed: { title: "broker killed", run: (stage) => lose(stage, [stage.random.pick(stage.nodes.brokers)], "kill") },
  restart: { title: "rolling restart", run: restartAll },
  silent: { title: "broker silent", run: (stage) => lose(stage, [stage.random.pick(stage.nodes.brokers)], "power") },
  rack: {
    title: "rack silent, with the active controller",
    run: (stage) => {
      const { all, active } = stage.nodes
      return lose(
        stage,
        all.filter(({ rack }) => rack === active!.rack),
        "power",
      )
    },
  },
  move: { title: "move of partitions", run: movePartitions },
  create: { title: "creation of a large topic", run: createLargeTopic },
} as const satisfies Record<string, Scenario>

export type ScenarioName = keyof typeof scenarios
export const scenarioNames = Object.keys(scenarios) as readonly ScenarioName[]

export const allWritten = ({ nodes, traffic, leaderships }: Stage): Promise<void> =>
  nodes.until(
    "all partitions have a leader and accept records",
    () => leaderships.areAllLed && traffic.openProbes === 0,
  )

/** Waits until every running broker knows a state in which `isWanted` holds for all partitions. */
function untilAll({ nodes }: Stage, what: string, isWanted: (placed: Placed) => boolean): Promise<void> {
  let checked: unknown
  return nodes.until(what, () => {
    const image = nodes.commonImage
    if (image.topics === checked) return false
    checked = image.topics
    return partitionsOf(image).every(isWanted)
  })
}

const allInSync = (stage: Stage): Promise<void> =>
  untilAll(stage, "all replicas are in sync", ({ state }) => state.isr.length === state.replicas.length)

async function repair(stage: Stage): Promise<void> {
  await allInSync(stage)
  await stage.administrator.electPreferredLeaders()
  await untilAll(stage, "the preferred leaders lead", ({ state }) => state.leader === state.replicas[0])
  await allWritten(stage)
}

async function lose(stage: Stage, members: readonly Member[], how: "kill" | "power"): Promise<Spread> {
  const { nodes, leaderships } = stage
  for (const member of members) nodes.crash(member, how)
  leaderships.lost(members)
  await allWritten(stage)
  await nodes.until("a controller is active", () => nodes.active?.node !== undefined)
  await nodes.world.sleep(awayMs)
  const spread = spreadOf(nodes.commonImage)
  await nodes.start(members)
  await repair(stage)
  return spread
}

/** Restarts the controllers and then the brokers, each when all replicas are in sync again. */
async function restartAll(stage: Stage): Promise<Spread> {
  const { nodes, leaderships, size } = stage
  for (const member of [...nodes.controllers, ...nodes.brokers.slice(0, size.restartedBrokers)]) {
    await nodes.stop(member)
    leaderships.lost([member])
    await nodes.start([member])
    await allInSync(stage)
  }
  const spread = spreadOf(nodes.commonImage)
  await repair(stage)
  return spread
}

/** Moves one replica of each chosen partition to another broker of the same rack. A third of them are leaders. */
async function movePartitions(stage: Stage): Promise<Spread> {
  const { nodes, random, size } = stage
  const chosen = random.shuffle(partitionsOf(nodes.commonImage)).slice(0, size.movedPartitions)
  const moves = chosen.map((from) => {
    const { replicas } = from.state
    const leaving = nodes.brokers[random.pick(replicas) - 1]!
    const target = random.pick(nodes.brokers.filter(({ id, rack }) => rack === leaving.rack && id !== leaving.id))
    return { from, replicas: replicas.map((id) => (id === leaving.id ? target.id : id)) }
  })
  await stage.administrator.reassign(moves)
  await nodes.until("the partitions have moved", () => {
    const { topics } = nodes.commonImage
    return moves.every(
      ({ from, replicas }) =>
        String(topics.get(from.topic.name)!.partitions[from.index]!.replicas) === String(replicas),
    )
  })
  await repair(stage)
  return spreadOf(nodes.commonImage)
}

/** The clients start together with the request, so their first records wait for the whole creation. */
async function createLargeTopic(stage: Stage): Promise<Spread> {
  const { size, traffic, administrator, nodes } = stage
  traffic.addTopic("large", size.newTopicPartitions)
  await administrator.createTopics(["large"], size.newTopicPartitions)
  await allWritten(stage)
  return spreadOf(nodes.commonImage)
}
