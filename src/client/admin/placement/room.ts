/**
 * Decides whether the disks have room for moves while they run.
 *
 * An old replica is deleted only after its move has ended. So a move needs room for a whole copy, even between two
 * brokers that share a disk. A broker with several disks puts a new replica on the one with the most room. That may be
 * another one by then, and the broker does not know what its other moves will add. So a move starts only if the disk
 * with the most room could take all of them.
 */
import { bytesText } from "../../../core/base/format.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { BrokerState, ClusterState, PartitionState } from "../cluster-state.js"
import type { TopicPartition } from "../../cluster/routing.js"
import { best, type Disk, disksOf, freeShares, isSmall, keepsFree, target } from "./layout.js"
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

interface Directory {
  readonly disk: Disk
  readonly isOpen: boolean
  /** Undefined: all replicas of the broker. */
  readonly replicas?: ReadonlySet<string>
}

/** Returns the directories of each broker. Brokers of one machine that report the same sizes share their disks. */
function directoriesOf(brokers: readonly BrokerState[], usage: Usage): Map<BrokerId, readonly Directory[]> {
  const whole = disksOf(brokers, usage)
  const shared = new Map<string, Disk>()
  return new Map(
    brokers.map(({ id, machine }): [BrokerId, Directory[]] => {
      const several = usage.get(id)?.directories?.map(({ totalBytes, usableBytes, isOpen, replicas }, index) => {
        const key = `${machine}/${index}/${totalBytes}`
        const disk = shared.get(key) ?? { totalBytes, usableBytes }
        disk.usableBytes = Math.min(disk.usableBytes, usableBytes)
        shared.set(key, disk)
        return { disk, isOpen, replicas }
      })
      return [id, several ?? [{ disk: whole.get(id)!, isOpen: true }]]
    }),
  )
}

/** What a new replica needs of its disk. */
interface Need {
  readonly key: string
  readonly disk: Disk
  /** Left to copy. */
  readonly bytes: number
  readonly wholeBytes: number
  /** The other disks that the broker may still choose. */
  readonly others: readonly Disk[]
}

function add(sums: Map<Disk, number>, disk: Disk, bytes: number): void {
  sums.set(disk, (sums.get(disk) ?? 0) + bytes)
}

/** The free space of one measurement, less what the reserved moves still have to copy. */
export class Room {
  readonly #directories: ReadonlyMap<BrokerId, readonly Directory[]>
  readonly #reservedBytes = new Map<Disk, number>()
  /** The part of the reserved bytes whose moves are not complete. */
  readonly #copyingBytes = new Map<Disk, number>()
  /** A move that replaces another one must not reserve the same replica again. */
  readonly #reservedReplicas = new Map<string, Need>()

  constructor(
    private readonly brokers: readonly BrokerState[],
    private readonly usage: Usage,
    running: readonly Reassigning[],
  ) {
    this.#directories = directoriesOf(brokers, usage)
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

  /** Counts the new replicas of a move as copied, and the old ones as deleted. */
  complete(move: Transfer): void {
    const name = nameOf(move)
    for (const id of move.replicas) {
      const need = this.#reservedReplicas.get(`${name}/${id}`)
      if (need !== undefined) add(this.#copyingBytes, need.disk, -need.bytes)
    }
    for (const id of move.from) {
      const disk = this.#diskWith(name, id)
      if (disk !== undefined && !move.replicas.includes(id))
        add(this.#reservedBytes, disk, -partitionBytes(this.usage, name, [id]))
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
    for (const need of this.#needsOf(move)) {
      this.#reservedReplicas.set(need.key, need)
      add(this.#reservedBytes, need.disk, need.bytes)
      add(this.#copyingBytes, need.disk, need.bytes)
    }
  }

  #textOf(missingBytes: ReadonlyMap<Disk, number>): string | undefined {
    if (missingBytes.size === 0) return undefined
    const missing = [...missingBytes].map(([disk, bytes]) => {
      const ids = [...this.#directories].filter(([, all]) => all.some((each) => each.disk === disk)).map(([id]) => id)
      return `${bytesText(Math.ceil(bytes))} on broker ${ids.join("/")}`
    })
    return `disk space is missing: ${missing.join(", ")} (${freeShares.needed * 100} % of a disk must stay free)`
  }

  #missingBytes(moves: readonly Transfer[], share: number): Map<Disk, number> {
    const sums = new Map<Disk, number>()
    const missing = new Map<Disk, number>()
    for (const { disk, bytes, wholeBytes, others } of moves.flatMap((move) => this.#needsOf(move))) {
      const elsewhere = others.reduce((all, each) => all + (this.#copyingBytes.get(each) ?? 0), 0)
      const sum = (sums.get(disk) ?? (this.#reservedBytes.get(disk) ?? 0) + elsewhere) + bytes
      sums.set(disk, sum)
      // Replicas that are small in their sum also move to a disk without room, as in a cluster on one laptop.
      if (keepsFree(disk, share, sum) || isSmall({ bytes: Math.max(sum, wholeBytes) }, disk)) continue
      missing.set(disk, disk.totalBytes * share + sum - disk.usableBytes)
    }
    return missing
  }

  /** Returns what is left to copy for each new replica that has no reservation. */
  #needsOf(move: Transfer): Need[] {
    const name = nameOf(move)
    const wholeBytes = partitionBytes(this.usage, name, [...move.from, ...move.replicas])
    return move.replicas.flatMap((id) => {
      const key = `${name}/${id}`
      if (move.from.includes(id) || this.#reservedReplicas.has(key)) return []
      const chosen = this.#diskWith(name, id)
      const open = (this.#directories.get(id) ?? []).filter(({ isOpen }) => isOpen).map((each) => each.disk)
      const disk = chosen ?? best(open, (each) => [-this.#visibleRoom(each)])
      if (disk === undefined) return []
      const others = chosen === undefined ? open.filter((each) => each !== disk) : []
      return [{ key, disk, bytes: wholeBytes - partitionBytes(this.usage, name, [id]), wholeBytes, others }]
    })
  }

  #diskWith(name: string, id: BrokerId): Disk | undefined {
    return this.#directories.get(id)?.find(({ replicas }) => replicas?.has(name) ?? true)?.disk
  }

  /** The room that the broker measures after the complete moves. */
  #visibleRoom(disk: Disk): number {
    const completeBytes = (this.#reservedBytes.get(disk) ?? 0) - (this.#copyingBytes.get(disk) ?? 0)
    return disk.usableBytes - completeBytes - disk.totalBytes * freeShares.needed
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
    else if (each.adding.length + each.removing.length > 0)
      room.complete({ ...transferOf(each), replicas: target(each) })
  }
  // A move can free the room for one that was tried before it.
  for (let before = Number.POSITIVE_INFINITY; left.size < before;) {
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
