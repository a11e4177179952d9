/**
 * Decides whether the disks have room for moves while they run.
 *
 * An old replica is deleted only after its move has ended. So a move needs room for a whole copy, even between two
 * brokers that share a disk.
 */
import { bytesText } from "../../../core/base/format.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { BrokerState, ClusterState, PartitionState } from "../cluster-state.js"
import type { TopicPartition } from "../routing.js"
import { type Disk, disksOf, freeShares, isSmall, keepsFree, target } from "./layout.js"
import { nameOf } from "./read-state.js"
import { partitionBytes, type Usage } from "./usage.js"

/** A partition and the brokers that will have its replicas. */
interface Placement extends TopicPartition {
  readonly replicas: readonly BrokerId[]
}

interface Transfer extends Placement {
  /** The brokers that have the records. */
  readonly from: readonly BrokerId[]
}

type Reassigning = Pick<PartitionState, "topic" | "partition" | "replicas" | "adding">

export const transferOf = ({ topic, partition, replicas, adding }: Reassigning): Transfer => ({
  topic,
  partition,
  replicas,
  from: replicas.filter((id) => !adding.includes(id)),
})

/** The free space of one measurement, less what the reserved moves still have to copy. */
export class Room {
  readonly #disks: ReadonlyMap<BrokerId, Disk>
  readonly #reservedBytes = new Map<Disk, number>()
  /** A move that replaces another one must not reserve the same replica again. */
  readonly #reservedReplicas = new Set<string>()

  constructor(
    private readonly brokers: readonly BrokerState[],
    private readonly usage: Usage,
    running: readonly Reassigning[],
  ) {
    this.#disks = disksOf(brokers, usage)
    for (const each of running) if (each.adding.length > 0) this.#reserve(transferOf(each))
  }

  /** Returns the running brokers without whose answer the size of the partition or the room for it is unknown. */
  silentBrokers({ from, replicas }: Transfer): BrokerId[] {
    const targets = replicas.filter((id) => !from.includes(id))
    const asked = targets.length === 0 || from.some((id) => this.usage.has(id)) ? targets : [...targets, ...from]
    return asked.filter((id) => !this.usage.has(id) && this.brokers.some((each) => each.id === id && !each.fenced))
  }

  /** Reserves room for the move if its disks keep the part `share` free. Returns whether they do. */
  tryReserve(move: Transfer, share: number = freeShares.needed): boolean {
    const fits = this.#missingBytes([move], share).size === 0
    if (fits) this.#reserve(move)
    return fits
  }

  /** Counts the old replicas of a move as deleted. */
  complete(move: Transfer): void {
    for (const id of move.from) {
      const disk = this.#disks.get(id)
      if (disk !== undefined && !move.replicas.includes(id))
        this.#add(disk, -partitionBytes(this.usage, nameOf(move), [id]))
    }
  }

  /** Names the bytes that each disk lacks to take all these moves at once. Undefined: they fit. */
  shortage(moves: readonly Transfer[]): string | undefined {
    return this.#textOf(this.#missingBytes(moves, freeShares.needed))
  }

  /** Completes the moves one after the other, and names the most bytes that each disk lacks meanwhile. */
  completeAll(moves: Iterable<Transfer>): string | undefined {
    const most = new Map<Disk, number>()
    for (const move of moves) {
      for (const [disk, bytes] of this.#missingBytes([move], freeShares.needed))
        most.set(disk, Math.max(bytes, most.get(disk) ?? 0))
      this.#reserve(move)
      this.complete(move)
    }
    return this.#textOf(most)
  }

  #reserve(move: Transfer): void {
    for (const { key, disk, bytes } of this.#needsOf(move)) {
      this.#reservedReplicas.add(key)
      this.#add(disk, bytes)
    }
  }

  #textOf(missingBytes: ReadonlyMap<Disk, number>): string | undefined {
    if (missingBytes.size === 0) return undefined
    const missing = [...missingBytes].map(([disk, bytes]) => {
      const ids = [...this.#disks].filter(([, each]) => each === disk).map(([id]) => id)
      return `${bytesText(Math.ceil(bytes))} on broker ${ids.join("/")}`
    })
    return `disk space is missing: ${missing.join(", ")} (${freeShares.needed * 100} % of a disk must stay free)`
  }

  #missingBytes(moves: readonly Transfer[], share: number): Map<Disk, number> {
    const sums = new Map<Disk, number>()
    const missing = new Map<Disk, number>()
    for (const { disk, bytes, wholeBytes } of moves.flatMap((move) => this.#needsOf(move))) {
      const sum = (sums.get(disk) ?? this.#reservedBytes.get(disk) ?? 0) + bytes
      sums.set(disk, sum)
      // Replicas that are small in their sum also move to a disk without room, as in a cluster on one laptop.
      if (keepsFree(disk, share, sum) || isSmall({ bytes: Math.max(sum, wholeBytes) }, disk)) continue
      missing.set(disk, disk.totalBytes * share + sum - disk.usableBytes)
    }
    return missing
  }

  /** Returns what is left to copy for each new replica that has no reservation. */
  #needsOf(move: Transfer): { key: string; disk: Disk; bytes: number; wholeBytes: number }[] {
    const name = nameOf(move)
    const wholeBytes = partitionBytes(this.usage, name, [...move.from, ...move.replicas])
    return move.replicas.flatMap((id) => {
      const key = `${name}/${id}`
      const disk = this.#disks.get(id)
      if (disk === undefined || move.from.includes(id) || this.#reservedReplicas.has(key)) return []
      return [{ key, disk, bytes: wholeBytes - partitionBytes(this.usage, name, [id]), wholeBytes }]
    })
  }

  #add(disk: Disk, bytes: number): void {
    this.#reservedBytes.set(disk, (this.#reservedBytes.get(disk) ?? 0) + bytes)
  }
}

/**
 * Tries the moves one after the other, after those in progress. Returns those that find room, and the reason to refuse
 * the plan if some do not.
 */
export function fitMoves<M extends Placement>(
  { brokers, partitions }: ClusterState,
  usage: Usage,
  moves: readonly M[],
): { readonly fitting: readonly M[]; readonly refusal: string | undefined } {
  const room = new Room(brokers, usage, partitions)
  const planned = new Map(moves.map((move) => [nameOf(move), move]))
  const left = new Map<M, Transfer>()
  for (const each of partitions) {
    const move = planned.get(nameOf(each))
    if (move !== undefined) left.set(move, { ...transferOf(each), replicas: move.replicas })
    else if (each.removing.length > 0) room.complete({ ...transferOf(each), replicas: target(each) })
  }
  // A move can free the room for one that was tried before it.
  for (let before = Number.POSITIVE_INFINITY; left.size < before; ) {
    before = left.size
    for (const [move, transfer] of left) {
      if (!room.tryReserve(transfer)) continue
      room.complete(transfer)
      left.delete(move)
    }
  }
  const shortage = room.completeAll(left.values())
  return {
    fitting: moves.filter((move) => !left.has(move)),
    refusal: shortage && `the plan does not fit, because ${shortage}. Add a broker or free disk space first`,
  }
}
