/** Lists the faults that stay until an operator repairs them, and draws one of them for a seed. */
import type { DiskOperationKind } from "../../../src/core/sim/disk.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { End } from "./partition-faults.js"

interface LastingFault {
  readonly isOfDisk: boolean
  /** With a good majority, clients with default settings get no answer for at most this time. */
  readonly gapMsMax: number
  /** The node still works, with delays of `slowMs`. */
  readonly isSlowness?: true
  /** Returns the repair. */
  begin(machine: SimulatedNode, others: readonly SimulatedNode[], random: SeededRandom, slowMs: number): End
}

const changes: readonly DiskOperationKind[] = [
  "write",
  "truncate",
  "makeDirectory",
  "rename",
  "unlink",
  "removeDirectory",
]

function withDisk({ disk }: SimulatedNode, options: Partial<SimulatedNode["disk"]["options"]>): End {
  const before = { ...disk.options }
  Object.assign(disk.options, options)
  return () => void Object.assign(disk.options, before)
}

/** Strikes again and again, so that the node is delayed for most of the time. */
function repeatedly({ world }: SimulatedNode, slowMs: number, strike: () => void): End {
  let isOver = false
  const run = async (): Promise<void> => {
    for (; !isOver; await world.sleep(1.2 * slowMs)) strike()
  }
  void run()
  return () => {
    isOver = true
  }
}

const slowness = { isOfDisk: false, gapMsMax: 20_000, isSlowness: true } as const

const slowNodes = {
  "slow disk": {
    ...slowness,
    begin: (machine, _others, _random, slowMs) =>
      withDisk(machine, { syncLatencyNs: { least: slowMs * 1e6, spread: (slowMs * 1e6) / 16 } }),
  },
  "stuttering disk": {
    ...slowness,
    begin: (machine, _others, _random, slowMs) => repeatedly(machine, slowMs, () => machine.disk.hang(slowMs)),
  },
  "slow processor": {
    ...slowness,
    begin: (machine, _others, _random, slowMs) => repeatedly(machine, slowMs, () => machine.pause(slowMs)),
  },
  "slow links": {
    ...slowness,
    begin({ name, world: { network } }, others, _random, slowMs) {
      const ways = others.flatMap((other) => [[name, other.name] as const, [other.name, name] as const])
      for (const [from, to] of ways) network.slowLink(from, to, { least: (slowMs * 1e6) / 2, spread: 0 })
      return () => {
        for (const [from, to] of ways) network.quickLink(from, to)
      }
    },
  },
} satisfies Record<string, LastingFault>

const brokenNodes = {
  "full disk": {
    isOfDisk: true,
    gapMsMax: 8000,
    begin: (machine) => withDisk(machine, { capacityBytes: machine.disk.usedBytes }),
  },
  "full disk that loses each freed byte": {
    isOfDisk: true,
    gapMsMax: 8000,
    begin: (machine) => withDisk(machine, { capacityBytes: 1 }),
  },
  "read-only disk": {
    isOfDisk: true,
    gapMsMax: 8000,
    begin({ disk }) {
      disk.intercept = ({ kind }) => (changes.includes(kind) ? { error: "EROFS" } : undefined)
      return () => {
        disk.intercept = undefined
      }
    },
  },
  "very slow disk": {
    isOfDisk: false,
    gapMsMax: 15_000,
    begin(machine, _others, random) {
      const least = random.magnitude(2000, 30_000) * 1e6
      const slow = { least, spread: least / 16 }
      return withDisk(machine, { syncLatencyNs: slow, ...(random.chance(0.5) && { latencyNs: slow }) })
    },
  },
  "no descriptors": {
    isOfDisk: true,
    gapMsMax: 25_000,
    begin(machine) {
      const { network } = machine.world
      const repairDisk = withDisk(machine, { openFilesMax: 0 })
      network.withoutDescriptors.add(machine.name)
      return () => {
        network.heal()
        repairDisk()
      }
    },
  },
  "packets pass in one direction": {
    isOfDisk: false,
    gapMsMax: 45_000,
    begin({ name, world: { network } }, others, random) {
      const isOutgoing = random.chance(0.5)
      const ends = (random.chance(0.6) ? [random.pick(others)] : others).map((other) => other.name)
      for (const end of ends) network.cutLink(isOutgoing ? name : end, isOutgoing ? end : name, false)
      return () => network.heal()
    },
  },
  "connections open in one direction": {
    isOfDisk: false,
    gapMsMax: 45_000,
    begin({ name, world: { network } }, others) {
      for (const other of others) network.blockConnections(other.name, name)
      return () => network.heal()
    },
  },
} satisfies Record<string, LastingFault>

export const lastingFaults: Record<LastingOptions["fault"], LastingFault> = { ...brokenNodes, ...slowNodes }

export interface LastingOptions {
  readonly fault: keyof typeof brokenNodes | keyof typeof slowNodes
  /** Each broker leads, follows and coordinates. `most` leaves no good majority. */
  readonly on: "active controller" | "other voter" | "broker" | "most"
  readonly minInsyncReplicas: number
  /** For how long writes must continue without a break. The longer time includes `replica.lag.time.max.ms`. */
  readonly steadyMs: number
}

const faultsOfKind = { any: lastingFaults, broken: brokenNodes, slow: slowNodes }
export type LastingKind = keyof typeof faultsOfKind

export const drawLasting = (random: SeededRandom, kind: LastingKind): LastingOptions => ({
  fault: random.pick(Object.keys(faultsOfKind[kind]) as LastingOptions["fault"][]),
  on: random.pick(["active controller", "active controller", "other voter", "broker", "broker", "most"] as const),
  minInsyncReplicas: random.pick([1, 2, 2]),
  steadyMs: random.chance(0.1) ? 45_000 : 12_000,
})
