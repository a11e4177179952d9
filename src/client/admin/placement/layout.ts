/** Holds the placement of replicas while a plan changes it, with the counts and rules that all its steps use. */
import type { BrokerId } from "../../../core/base/ids.js"
import { moveFreeShareMin } from "../../../core/base/thresholds.js"
import type { BrokerState, ClusterState, PartitionState } from "../cluster-state.js"
import { nameOf } from "./read-state.js"
import { type DirectoryUsage, partitionBytes, type Usage } from "./usage.js"

/** An empty replica also needs memory and files. It counts as this many bytes, so empty ones are distributed too. */
export const replicaOverheadBytes = 16 * 2 ** 20
/**
 * Free parts of a disk. A replica that must move may fill a disk up to `needed`, and one that could stay up to `spare`.
 * Below `nearlyFull`, replicas leave until `spare` is free. The gap between these two keeps them from moving back.
 * A move in progress is cancelled if it would leave less than `least`.
 */
export const freeShares = { least: 0.05, needed: moveFreeShareMin, nearlyFull: 0.15, spare: 0.2 } as const
/** A replica is small if it is below `replicaOverheadBytes` and below this part of the disk. */
const smallShare = 0.001
/** The conflict of two replicas on one machine. It is larger than any number of conflicts in a rack. */
export const sameMachine = 10_000

/** One log directory of a broker, or the sum of them. The brokers of one machine share it. Infinity: not known. */
export interface Disk {
  readonly totalBytes: number
  usableBytes: number
}

export interface Broker {
  readonly id: BrokerId
  readonly rack: string | null
  readonly machine: string
  readonly isRunning: boolean
  /** It may get new replicas. */
  readonly isOpen: boolean
  /** The sum of its directories. */
  readonly disk: Disk
  /** See `BrokerUsage`. The plan does not change their free space. */
  readonly directories?: readonly DirectoryUsage[] | undefined
  /** The sum of the weights of its replicas. */
  load: number
  readonly replicas: Map<Topic, Set<Partition>>
}

export type Topic = Partition[]

export interface Partition {
  readonly state: PartitionState
  readonly topic: Topic
  readonly bytes: number
  readonly weight: number
  /** Its replicas without the plan. */
  readonly before: readonly Broker[]
  /** The first one is the preferred leader. */
  replicas: Broker[]
}

/** The replicas of a partition after the reassignment in progress. */
export const target = ({ replicas, removing }: PartitionState): readonly BrokerId[] =>
  replicas.filter((id) => !removing.includes(id))

/** Returns the disk of each broker. Brokers of one machine that report the same size share one. */
export function disksOf(brokers: readonly BrokerState[], usage: Usage): Map<BrokerId, Disk> {
  const shared = new Map<string, Disk>()
  return new Map(
    brokers.map(({ id, machine }) => {
      const { totalBytes = Infinity, usableBytes = Infinity } = usage.get(id) ?? {}
      const key = `${machine}/${totalBytes}`
      const disk = shared.get(key) ?? { totalBytes, usableBytes }
      disk.usableBytes = Math.min(disk.usableBytes, usableBytes)
      shared.set(key, disk)
      return [id, disk]
    }),
  )
}

export class Layout {
  /** Those that are registered. */
  readonly brokers: readonly Broker[]
  readonly topics = new Map<string, Topic>()

  constructor(state: ClusterState, usage: Usage, mayHold: (id: BrokerId) => boolean) {
    const disks = disksOf(state.brokers, usage)
    this.brokers = state.brokers
      .map(({ id, rack, machine, fenced }): Broker => {
        const isOpen = !fenced && !usage.get(id)?.isCordoned && mayHold(id)
        const directories = usage.get(id)?.directories
        return { ...absent(id), rack, machine, isRunning: !fenced, isOpen, disk: disks.get(id)!, directories }
      })
      .sort((a, b) => a.id - b.id)
    const byId = new Map(this.brokers.map((broker) => [broker.id, broker]))
    for (const each of state.partitions) {
      for (const id of each.replicas) if (!byId.has(id)) byId.set(id, absent(id))
      const topic = this.topics.get(each.topic) ?? []
      this.topics.set(each.topic, topic)
      const bytes = partitionBytes(usage, nameOf(each), each.replicas)
      const before = target(each).map((id) => byId.get(id)!)
      const weight = bytes + replicaOverheadBytes
      const partition: Partition = { state: each, topic, bytes, weight, before, replicas: [...before] }
      topic.push(partition)
      for (const broker of before) enter(broker, partition)
      // The free space is that after the move in progress.
      for (const id of each.replicas) {
        const isLeaving = each.removing.includes(id)
        if (isLeaving || each.adding.includes(id))
          byId.get(id)!.disk.usableBytes += partitionBytes(usage, nameOf(each), [id]) - (isLeaving ? 0 : bytes)
      }
    }
  }
}

const absent = (id: BrokerId): Broker => ({
  id,
  rack: null,
  machine: `broker ${id}`,
  isRunning: false,
  isOpen: false,
  disk: { totalBytes: Infinity, usableBytes: Infinity },
  load: 0,
  replicas: new Map(),
})

const none: ReadonlySet<Partition> = new Set()

export const replicasOn = (broker: Broker, topic: Topic): ReadonlySet<Partition> => broker.replicas.get(topic) ?? none
export const countOn = (broker: Broker, topic: Topic): number => replicasOn(broker, topic).size

function enter(broker: Broker, partition: Partition): void {
  broker.replicas.set(partition.topic, (broker.replicas.get(partition.topic) ?? new Set()).add(partition))
  broker.load += partition.weight
}

/** Replaces a replica and keeps its position. Without `from` it adds one, and without `to` it removes one. */
export function replace(partition: Partition, from: Broker | undefined, to: Broker | undefined): void {
  const position = from === undefined ? partition.replicas.length : partition.replicas.indexOf(from)
  partition.replicas.splice(position, 1, ...(to === undefined ? [] : [to]))
  if (from !== undefined) {
    from.replicas.get(partition.topic)!.delete(partition)
    from.load -= partition.weight
    from.disk.usableBytes += partition.bytes
  }
  if (to !== undefined) {
    enter(to, partition)
    to.disk.usableBytes -= partition.bytes
  }
}

/** Counts the replicas that would fail together with one on `broker`. Brokers without a rack form one rack. */
export function conflicts(partition: Partition, broker: Broker, except: Broker | undefined): number {
  let sum = 0
  for (const other of partition.replicas)
    if (other !== except) sum += other.machine === broker.machine ? sameMachine : Number(other.rack === broker.rack)
  return sum
}

/** Whether this part of the disk is free, after `bytes` more are written. */
export const keepsFree = ({ totalBytes, usableBytes }: Disk, share: number, bytes = 0): boolean =>
  totalBytes === Infinity || usableBytes - bytes >= totalBytes * share

export const isSmall = ({ bytes }: Pick<Partition, "bytes">, { totalBytes }: Disk): boolean =>
  bytes < Math.min(replicaOverheadBytes, totalBytes * smallShare)

/** For a replica that must move. The layout has already removed the replicas `leaving`, but their disks have not. */
export function hasRoom({ disk, directories }: Broker, partition: Partition, leaving: readonly Broker[] = []): boolean {
  const copies = 1 + leaving.filter((each) => each.disk === disk).length
  const fitsOne =
    directories?.some((each) => each.isOpen && keepsFree(each, freeShares.needed, partition.bytes)) ?? true
  return fitsOne && keepsFree(disk, freeShares.needed, copies * partition.bytes)
}

/** Small replicas also move between two disks without spare room, as in a cluster on one laptop. */
const hasSpareRoom = (partition: Partition, from: Disk, to: Disk): boolean =>
  keepsFree(to, freeShares.spare, partition.bytes) || (isSmall(partition, to) && !keepsFree(from, freeShares.spare))

/** Whether a replica that could stay may move. It never moves to a place where it is less safe. */
export const mayMove = (partition: Partition, from: Broker, to: Broker): boolean =>
  to.isOpen &&
  from.isRunning &&
  partition.state.leader >= 0 &&
  !partition.replicas.includes(to) &&
  hasSpareRoom(partition, from.disk, to.disk) &&
  conflicts(partition, to, from) <= Math.min(sameMachine - 1, conflicts(partition, from, from))

/** Whether the move adds a copy to the plan. It does not if it undoes or redirects another move of the plan. */
export const needsCopy = ({ before }: Partition, from: Broker, to: Broker): boolean =>
  before.includes(from) && !before.includes(to)

/** Returns the first item with the lowest keys. Later keys break ties. */
export function best<T>(items: Iterable<T>, keysOf: (item: T) => readonly number[]): T | undefined {
  let found: { item: T; keys: readonly number[] } | undefined
  for (const item of items) {
    const keys = keysOf(item)
    const differing = found === undefined ? -1 : keys.findIndex((key, index) => key !== found!.keys[index])
    if (found === undefined || (differing >= 0 && keys[differing]! < found.keys[differing]!)) found = { item, keys }
  }
  return found?.item
}
