/**
 * Calculates the machines, brokers, controllers, partitions and memory that a load needs.
 *
 * The calculation is pure, and the measured costs are an argument. It assumes that the load is spread evenly.
 * `sizing-text.ts` explains each step to the user and must change with it. A rate is in bytes per second.
 */
import { indexCacheBytesMax } from "../../../core/config/budget-sizes.js"
import { configTables } from "../../../core/config/config-tables.js"
import { type Costs, type CpuCosts, cpuCostsOf, excess, furtherBrokerCores, type Traffic } from "./cpu-costs.js"
import { type DiskOperations, diskOperationsOf, usesJournal } from "./disk-operations.js"

/** The loss after which the remaining machines still handle the load. */
export type Reserve = "machine" | "rack" | "none"

export interface Requirements extends Traffic {
  readonly inRate: number
  readonly groups: number
  readonly retentionSeconds: number
  readonly replicas: number
  readonly partitionsMin: number
  readonly machine: {
    readonly diskBytes: number
    readonly diskRate: number
    readonly diskOperations: number
    /** In each direction. */
    readonly networkRate: number
    readonly cores: number
  }
  readonly freeDiskShare: number
  /** At least 2 if the reserve is a rack. */
  readonly racks: number
  readonly reserve: Reserve
}

export const testedSize = { brokers: 60, partitions: 10_000 } as const

/** These values are chosen, not measured. */
export const rules = {
  /** Of cores, network, disk speed and disk operations. The rest is for peaks and for replicas that catch up. */
  utilizationMax: 0.6,
  /** One member of a group must be able to process a partition. */
  partitionRateMax: 10e6,
  /** A replica of this size moves to another broker in minutes. */
  partitionBytesMax: 100e9,
  /** Of the disk space of a machine. Larger replicas cannot be spread evenly. */
  partitionDiskShareMax: 0.1,
  /** A consumer that is less than this time behind causes no reads from the disk. */
  pageCacheSeconds: 60,
  operatingSystemBytes: 1e9,
  controllers: 3,
  largeClusterMachines: 20,
  largeClusterControllers: 5,
} as const

const fullBrokerReplicas = 10_000
const cacheSettings: readonly string[] = ["ottla.hot.cache.bytes", "ottla.frame.buffer.pool.bytes"]
const [megabyte, gigabyte] = [1e6, 1e9]

export type Resource = "disk space" | "disk speed" | "disk operations" | "network" | "CPU"

export interface Need {
  /** Of the whole cluster: bytes, a rate, operations per second or cores. */
  readonly total: number
  /** The part of one machine that may be used, in the same unit. */
  readonly usable: number
  readonly machinesWithoutReserve: number
  readonly machines: number
}

export interface Sizing {
  readonly machines: number
  /** Machines that run after the loss that the reserve is for. */
  readonly remainingMachines: number
  readonly brokers: number
  readonly brokersPerMachine: number
  readonly controllers: number
  readonly partitions: number
  readonly decidedBy: Resource | "placement"
  readonly needs: Readonly<Record<Resource, Need>>
  /** Machines that replicas, racks and controllers need without any load. */
  readonly placementMachines: number
  readonly cpuCosts: CpuCosts
  /** What each broker after the first adds to the CPU of a machine. */
  readonly furtherBrokerCores: number
  /** Of one machine, if there are only as many as the disk operations need. */
  readonly diskOperations: DiskOperations
  readonly networkInRate: number
  readonly networkOutRate: number
  readonly partitionNeeds: { readonly byRate: number; readonly bySize: number; readonly bytesMax: number }
  /** The rates and the cores are those after the loss. */
  readonly perMachine: {
    readonly storedBytes: number
    readonly diskRate: number
    readonly diskOperations: number
    readonly networkInRate: number
    readonly networkOutRate: number
    readonly cores: number
    readonly replicas: number
    readonly memoryBytes: number
  }
  readonly memory: { readonly brokerBytes: number; readonly replicaBytes: number; readonly pageCacheBytes: number }
  readonly isTestedSize: boolean
}

/** Rounds up to at least 1. An error of floating-point arithmetic, as in 3.0000000000000004, does not add a machine. */
const roundUp = (value: number): number => Math.max(1, Math.ceil(Number(value.toPrecision(12))))
const roundUpToMultiple = (value: number, step: number): number => Math.ceil(value / step) * step

function needOf(
  total: number,
  usable: number,
  reserve: Reserve,
  racks: number,
  count: number = roundUp(total / usable),
): Need {
  const machines = reserve === "rack" ? roundUp(count / (racks - 1)) * racks : count + (reserve === "machine" ? 1 : 0)
  return { total, usable, machinesWithoutReserve: count, machines }
}

/** Finds the smallest number of machines that is enough, by doubling and halving. */
function fewestMachines(isEnough: (machines: number) => boolean): number {
  let count = 1
  while (!isEnough(count)) count *= 2
  for (let step = count / 4; step >= 1; step /= 2) if (isEnough(count - step)) count -= step
  return count
}

function partitionNeedsOf({ inRate, retentionSeconds, machine }: Requirements): Sizing["partitionNeeds"] {
  const bytesMax = Math.min(rules.partitionBytesMax, machine.diskBytes * rules.partitionDiskShareMax)
  return {
    byRate: roundUp(inRate / rules.partitionRateMax),
    bySize: roundUp((inRate * retentionSeconds) / bytesMax),
    bytesMax,
  }
}

function memoryOf({ emptyBroker, fullBroker }: Costs, receivedRate: number): Sizing["memory"] {
  const caches = configTables.broker.filter(({ name }) => cacheSettings.includes(name))
  return {
    brokerBytes: caches.reduce(
      (sum, entry) => sum + Number(entry.default),
      emptyBroker.value * megabyte + indexCacheBytesMax,
    ),
    replicaBytes: (excess(fullBroker.value, emptyBroker.value) * megabyte) / fullBrokerReplicas,
    pageCacheBytes: receivedRate * rules.pageCacheSeconds,
  }
}

function controllersOf(machines: number): number {
  if (machines >= rules.largeClusterMachines) return rules.largeClusterControllers
  return machines >= rules.controllers ? rules.controllers : 1
}

export function sizeCluster(requirements: Requirements, costs: Costs): Sizing {
  const { inRate, groups, retentionSeconds, replicas, machine, freeDiskShare, racks, reserve } = requirements
  const cpuCosts = cpuCostsOf(requirements, costs)
  const cost = cpuCosts.leader + (replicas - 1) * cpuCosts.follower + groups * cpuCosts.group
  const cores = (inRate / gigabyte) * cost
  const further = furtherBrokerCores(requirements, costs)
  const writeRate = inRate * replicas
  const storedBytes = writeRate * retentionSeconds
  const sendRate = inRate * (replicas - 1 + groups)
  // A broker is one thread, so it can use one core.
  const brokersOnEachOf = (count: number): number =>
    roundUp((cores / count - further) / (rules.utilizationMax - further))
  const partitionNeeds = partitionNeedsOf(requirements)
  const partitionsMin = Math.max(partitionNeeds.byRate, partitionNeeds.bySize, requirements.partitionsMin)
  const { batchBytes } = requirements
  const writesPerByte = usesJournal(batchBytes) ? 2 : 1
  const operationsOnEachOf = (count: number): DiskOperations =>
    diskOperationsOf({
      rate: writeRate / count,
      batchBytes,
      replicas: (partitionsMin * replicas) / count,
      brokers: brokersOnEachOf(count),
    })
  const usableOperations = machine.diskOperations * rules.utilizationMax
  const byOperations = fewestMachines((count) => operationsOnEachOf(count).total <= usableOperations)
  const diskOperations = operationsOnEachOf(byOperations)
  const loadNeed = (total: number, capacity: number): Need =>
    needOf(total, capacity * rules.utilizationMax, reserve, racks)
  // The replicas of a lost rack are not copied to other racks. Those of one machine can be moved to the others.
  const spaceReserve = reserve === "rack" ? "machine" : reserve
  // A machine has at most one replica of a partition. If it can take one of each, a loss adds nothing to that.
  const ofDisk = (need: Need): Need =>
    need.machinesWithoutReserve <= replicas ? { ...need, machines: Math.min(need.machines, replicas) } : need
  const needs: Sizing["needs"] = {
    "disk space": ofDisk(needOf(storedBytes, machine.diskBytes * (1 - freeDiskShare), spaceReserve, racks)),
    "disk speed": ofDisk(loadNeed(writeRate * writesPerByte, machine.diskRate)),
    "disk operations": ofDisk(
      needOf(diskOperations.total * byOperations, usableOperations, reserve, racks, byOperations),
    ),
    network: loadNeed(Math.max(writeRate, sendRate), machine.networkRate),
    CPU: needOf(cores, machine.cores * rules.utilizationMax - (machine.cores - 1) * further, reserve, racks),
  }

  const placementMachines = Math.max(replicas, racks, replicas > 1 ? rules.controllers : 1)
  const share = (resource: Resource): number => needs[resource].total / needs[resource].usable
  const largest = (Object.keys(needs) as Resource[]).toSorted(
    (a, b) => needs[b].machines - needs[a].machines || share(b) - share(a),
  )[0]!
  const machines = roundUpToMultiple(Math.max(needs[largest].machines, placementMachines), racks)
  const remainingMachines = machines - { machine: 1, rack: machines / racks, none: 0 }[reserve]
  const brokersPerMachine = brokersOnEachOf(remainingMachines)
  const brokers = machines * brokersPerMachine

  const partitions = roundUpToMultiple(partitionsMin, brokers)
  const replicasPerMachine = (partitions * replicas) / machines
  const receivedRate = Math.min(inRate, writeRate / remainingMachines)
  const memory = memoryOf(costs, receivedRate)
  const processBytes = brokersPerMachine * memory.brokerBytes + replicasPerMachine * memory.replicaBytes
  return {
    machines,
    remainingMachines,
    brokers,
    brokersPerMachine,
    controllers: controllersOf(machines),
    partitions,
    decidedBy: needs[largest].machines > placementMachines ? largest : "placement",
    needs,
    placementMachines,
    cpuCosts,
    furtherBrokerCores: further,
    diskOperations,
    networkInRate: writeRate,
    networkOutRate: sendRate,
    partitionNeeds,
    perMachine: {
      storedBytes: storedBytes / machines,
      diskRate: receivedRate * writesPerByte,
      diskOperations: operationsOnEachOf(Math.max(remainingMachines, replicas)).total,
      networkInRate: receivedRate,
      networkOutRate: sendRate / remainingMachines,
      cores: cores / remainingMachines + (brokersPerMachine - 1) * further,
      replicas: replicasPerMachine,
      memoryBytes: roundUpToMultiple(processBytes + memory.pageCacheBytes + rules.operatingSystemBytes, gigabyte),
    },
    memory,
    isTestedSize: brokers <= testedSize.brokers && partitions <= testedSize.partitions,
  }
}
