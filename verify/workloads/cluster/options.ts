/**
 * Draws the options of a seed of the cluster workload: the nodes, the work of the clients, the kinds of faults, their
 * frequency and duration. `simulate/seeds.ts` prints all values when a seed fails.
 */
import type { FlushPolicy } from "../../../src/core/config/log-config.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { type LastingKind, drawLasting } from "./lasting-faults.js"

export interface NodeSpec {
  readonly id: number
  readonly isBroker: boolean
  readonly isController: boolean
  readonly rack: string
}

export interface ClusterTopicOptions {
  readonly partitions: number
  readonly replicationFactor: number
  readonly minInsyncReplicas: number
  readonly flushPolicy: FlushPolicy
  /** The administrator deletes it and creates it again. */
  readonly isRecreated: boolean
  readonly configs: Readonly<Record<string, string>>
}

export interface BalancerOptions {
  readonly delayMs: number
  readonly absenceMs: number
  readonly bytesPerSecond: number
}

/** All kinds of faults. Each seed uses some of them. */
export const faultClasses = [
  "kill",
  "power cut",
  "kill of a majority",
  "power cut of all",
  "pause",
  "rolling restart",
  "controller loss",
  "partition of one",
  "partition in two",
  "one-way cut",
  "bridge",
  "ring",
  "clients cut off",
  "controllers cut off",
  "slow links",
  "resets",
  "stalls",
  "delayed message",
  "slow disk",
  "hung disk",
  "full disk",
  "failed sync",
  "failed directory",
  "failed write",
  "failed read",
  "clock jump",
  "clock drift",
  "wrong clock",
  "new disk",
  "swapped disks",
  "one leader after another",
  "leader cut from a follower",
  "leader cut from all nodes",
  "all replicas but one",
  "empty disk first",
  "messages again",
  "busy processor",
  "controller misses news",
] as const

export type FaultClass = (typeof faultClasses)[number]

/** Names of the messages that a link may delay. */
export const delayedApis = [
  "Fetch",
  "AlterPartition",
  "Vote",
  "Produce",
  "BrokerHeartbeat",
  "BeginQuorumEpoch",
] as const

function drawNodes(random: SeededRandom): NodeSpec[] {
  const racks = random.between(1, 3)
  const rack = (index: number) => `rack${index % racks}`
  const combined = (count: number) =>
    Array.from({ length: count }, (_, index) => ({
      id: index + 1,
      isBroker: true,
      isController: true,
      rack: rack(index),
    }))
  const apart = (brokers: number, controllers: number) => [
    ...Array.from({ length: brokers }, (_, index) => ({
      id: index + 1,
      isBroker: true,
      isController: false,
      rack: rack(index),
    })),
    ...Array.from({ length: controllers }, (_, index) => ({
      id: 100 + index,
      isBroker: false,
      isController: true,
      rack: rack(index),
    })),
  ]
  switch (random.int(10)) {
    case 0:
      return combined(1)
    case 1:
      return combined(5)
    case 2:
      return apart(4, 3)
    case 3:
      return apart(3, 5)
    case 4:
    case 5:
    case 6:
      return apart(3, 3)
    default:
      return combined(3)
  }
}

/** Faults that may lose records in memory without a crash. */
const memoryFaults: readonly FaultClass[] = [
  "full disk",
  "failed sync",
  "failed directory",
  "failed write",
  "failed read",
]

function drawTopic(random: SeededRandom, brokers: number, hasMemoryFaults: boolean): ClusterTopicOptions {
  const replicationFactor = Math.min(brokers, random.pick([1, 2, 3, 3, 3, 3]))
  const minInsyncReplicas = Math.min(replicationFactor, random.pick([1, 2, 2]))
  const drawn = random.pick([
    "flush",
    "flush",
    "flush",
    "flush",
    "flush",
    "replicated",
    "replicated",
    "memory",
  ] as const)
  const flushPolicy = drawn === "memory" && hasMemoryFaults ? "replicated" : drawn
  return {
    partitions: random.magnitude(1, 6),
    replicationFactor,
    minInsyncReplicas,
    flushPolicy,
    isRecreated: random.chance(0.2),
    configs: {
      "ottla.flush.policy": flushPolicy,
      "min.insync.replicas": String(minInsyncReplicas),
      "internal.segment.bytes": String(random.magnitude(32_768, 262_144)),
      "segment.index.bytes": String(random.magnitude(64, 4096)),
      "index.interval.bytes": String(random.magnitude(16, 4096)),
      "file.delete.delay.ms": String(random.magnitude(1, 4096)),
      "message.timestamp.after.max.ms": "9223372036854775807",
    },
  }
}

export function drawClusterOptions(random: SeededRandom) {
  const nodes = drawNodes(random)
  const brokers = nodes.filter(({ isBroker }) => isBroker).length
  const isCalm = random.chance(0.1)
  const faults = isCalm ? [] : faultClasses.filter(() => random.chance(0.35))
  const hasMemoryFaults = memoryFaults.some((each) => faults.includes(each))
  // Many short faults, or a few long ones.
  const areShort = random.chance(0.6)
  return {
    nodes,
    topics: Array.from({ length: random.between(1, 3) }, () => drawTopic(random, brokers, hasMemoryFaults)),
    runMs: random.magnitude(4_000, 60_000),
    clients: random.between(2, 4),
    producers: random.between(2, 5),
    consumers: random.between(1, 3),
    batches: random.magnitude(64, 1024),
    recordsPerBatchMax: random.magnitude(1, 12),
    valueBytesMax: random.pick([32, 128, 512, 2048]),
    thinkMsMax: random.magnitude(4, 512),
    patienceMs: random.magnitude(512, 16_000),
    administrations: random.magnitude(2, 24),
    followsRacks: random.chance(0.3),
    directories: random.pick([1, 2, 2]),
    hotCacheBytes: random.pick([0, 10_000, 1 << 20]),
    lagTimeMaxMs: random.pick([30_000, 30_000, 5_000, 1_500]),
    checkpointMs: random.magnitude(250, 10_000),
    snapshotBytes: random.magnitude(1024, 65_536),
    /** Interval at which a broker looks for expired data. */
    expiryCheckMs: random.magnitude(250, 10_000),
    syncFileSystem: random.chance(0.7),
    readLatencyFactor: random.magnitude(1, 16),
    syncLatencyFactor: random.magnitude(1, 64),
    linkSpreadMs: random.pick([0.2, 0.2, 1, 5, 50]),
    chunkBytesMax: random.pick([1 << 16, 1 << 16, 4096]),
    interleaveChance: random.pick([0, 0, 0.1]),
    faults,
    faultGapMs: areShort ? random.magnitude(200, 4_000) : random.magnitude(4_000, 20_000),
    faultMs: areShort ? random.magnitude(50, 3_000) : random.magnitude(3_000, 30_000),
    /** Chance that a fault of one machine affects a leader. */
    aim: random.pick([0, 0, 0.5, 1]),
    replayGapMs: random.magnitude(1, 500),
    /** Chance that a broker begins to return errors for batches that it has stored. */
    refusesStoredChance: isCalm ? 0 : random.pick([0, 0.02, 0.2]),
    faultsAtOnce: random.pick([1, 1, 2, 3]),
    /** Maximum time until a process that has ended is restarted. */
    restartMsMax: random.magnitude(100, 10_000),
    delayedApis: delayedApis.filter(() => random.chance(0.4)),
    delayChance: 1 / random.magnitude(4, 400),
    delayMsMax: random.magnitude(100, 60_000),
    resetChance: 1 / random.magnitude(100, 5000),
    stallChance: 1 / random.magnitude(100, 5000),
    diskErrorChance: 1 / random.magnitude(10, 1000),
    slowDiskFactor: random.magnitude(10, 1000),
    slowTurnMsMax: random.magnitude(10, 1000),
    msPerRecord: random.pick([0, 0.1, 1, 5]),
    /** Interval at which the logs of the nodes are compared. */
    inspectMs: random.magnitude(200, 5_000),
    /** A fault that begins after the others have ended, and stays. */
    lasting: brokers >= 3 && random.chance(0.2) ? drawLasting(random, "any") : undefined,
    /** False: the run ends without a busy processor and a power cut of all nodes. */
    hasLongEnding: true,
    /** Mean time between changes of stored bytes. Undefined: there are none. */
    changedBytesGapMs: undefined as number | undefined,
    hasUnreadableBlocks: false,
    balancer: undefined as BalancerOptions | undefined,
  }
}

export type ClusterOptionsDrawn = ReturnType<typeof drawClusterOptions>

/** Short runs with only a lasting fault. */
export function drawLastingOptions(random: SeededRandom, kind: LastingKind): ClusterOptionsDrawn {
  const options = drawClusterOptions(random)
  // Larger clusters take longer, so half of them are drawn again.
  if (options.nodes.length < 3 || (options.nodes.length > 3 && random.chance(0.5)))
    return drawLastingOptions(random, kind)
  const clients = { producers: 1, consumers: 1, batches: 48, thinkMsMax: 512, refusesStoredChance: 0 }
  return {
    ...options,
    ...clients,
    faults: [],
    faultGapMs: 1,
    runMs: 500,
    inspectMs: 5000,
    lasting: drawLasting(random, kind),
    hasLongEnding: false,
  }
}

/** Runs with the balancer. Its times are so short that it takes a broker for lost during a usual fault. */
export function drawBalancerOptions(random: SeededRandom): ClusterOptionsDrawn {
  const options = drawClusterOptions(random)
  const brokers = options.nodes.filter(({ isBroker }) => isBroker).length
  // With three brokers, only topics with fewer replicas can move.
  if (brokers < 3 || (brokers === 3 && random.chance(0.8))) return drawBalancerOptions(random)
  const balancer = {
    delayMs: random.pick([1000, 1000, 2000]),
    absenceMs: random.magnitude(1000, 4000),
    bytesPerSecond: random.magnitude(100_000, 10_000_000),
  }
  // Long faults with pauses between them, because the balancer waits for a calm cluster.
  const times = { faultMs: random.magnitude(3000, 15_000), faultGapMs: random.magnitude(1000, 8000) }
  const faults = options.faults.length === 0 ? [] : [...options.faults, "kill" as const, "power cut" as const]
  const runMs = random.magnitude(15_000, 45_000)
  return { ...options, ...times, faults, runMs, balancer, lasting: undefined, hasLongEnding: random.chance(0.2) }
}
