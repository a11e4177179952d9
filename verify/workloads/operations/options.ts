/**
 * Draws the options of a seed of the operations workload: the nodes, how they find each other, the guarantees of their
 * topic, and the stories. Each story draws its own values from another part of the seed.
 */
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { type Story, stories } from "./stories.js"

export interface NodeSpec {
  readonly id: number
  readonly isBroker: boolean
  readonly isController: boolean
}

const combined = (id: number): NodeSpec => ({ id, isBroker: true, isController: true })
const broker = (id: number): NodeSpec => ({ id, isBroker: true, isController: false })
const controller = (id: number): NodeSpec => ({ id, isBroker: false, isController: true })

const layouts: readonly (readonly NodeSpec[])[] = [
  [combined(1), combined(2), combined(3)],
  [combined(1), combined(2), combined(3), broker(4)],
  [broker(1), broker(2), controller(9)],
  [broker(1), broker(2), broker(3), controller(9)],
]

export function drawOperationsOptions(random: SeededRandom) {
  const first = random.pick(stories)
  const nodes = random.pick(layouts.filter((layout) => first.fits(layout)))
  const drawn = [first]
  // A cluster has only one first start.
  const further = stories.filter((story) => story.begin === undefined && story !== first && story.fits(nodes))
  if (random.chance(0.3) && further.length > 0) drawn.push(random.pick(further))
  const brokers = nodes.filter(({ isBroker }) => isBroker).length
  return {
    stories: drawn.map(({ name }) => name),
    nodes,
    /** Otherwise it uses `controller.quorum.bootstrap.servers`. */
    namesVoters: random.chance(0.6),
    partitions: random.between(1, 3),
    replicationFactor: Math.min(3, brokers),
    minInsyncReplicas: random.pick([1, 2, 2]),
    flushPolicy: random.pick(["flush", "flush", "replicated"] as const),
    /** Number of log directories of each broker. */
    directories: random.pick([1, 1, 2]),
    recordsMax: random.pick([1, 3, 8]),
    /** At the end all nodes lose power or are killed, and start again. */
    endsAll: random.chance(0.2),
  }
}

export type OperationsOptions = ReturnType<typeof drawOperationsOptions>

export const storiesOf = ({ stories: names }: OperationsOptions): Story[] =>
  names.map((name) => stories.find((story) => story.name === name)!)
