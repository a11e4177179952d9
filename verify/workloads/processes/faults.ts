/**
 * Faults during one process of a single broker.
 *
 * The options decide the kinds of faults. A quarter of the processes start without new faults. Disk faults end with the
 * process. Network faults may continue during the next process, until `heal` ends them.
 */
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"

/** Kinds of faults and their frequency, drawn with the options of a seed. */
export interface FaultOptions {
  readonly lifeMs: number
  readonly crashAtOperation: boolean
  readonly crashPower: boolean
  readonly cleanStops: boolean
  readonly slowChance: number
  readonly syncErrorChance: number
  readonly writeErrorChance: number
  readonly readErrorChance: number
  readonly fullChance: number
  readonly openFilesChance: number
  readonly resetChance: number
  readonly stallChance: number
  readonly cutLinks: boolean
  readonly pauses: boolean
  readonly clockJumps: boolean
  readonly syncFileSystem: boolean
  readonly readLatencyFactor: number
  readonly syncLatencyFactor: number
}

/** Returns whether responses may be missing for reasons other than a fault in the broker. */
export const hasNetworkFaults = (options: FaultOptions): boolean =>
  options.resetChance > 0 || options.stallChance > 0 || options.cutLinks || options.pauses

/** Returns whether a log directory may fail. */
export const hasDiskErrors = (options: FaultOptions): boolean =>
  options.syncErrorChance > 0 || options.writeErrorChance > 0 || options.readErrorChance > 0

export const capacityBytes = 1 << 30
const openFilesMax = 4096
const dayMs = 86_400_000

export class Faults {
  #incarnation = 0
  /** From now on, the wall clock may show any time. */
  constructor(
    readonly world: World,
    readonly options: FaultOptions,
    readonly random: SeededRandom,
    readonly broker: SimulatedNode,
    readonly clients: readonly SimulatedNode[],
    readonly clockMoved: () => void,
  ) {}

  /**
   * Starts the faults of one process. Returns true for a quarter of the processes, which have no faults and no delays
   * on the broker's machine.
   */
  begin(): boolean {
    const { options, random, world, broker } = this
    const incarnation = ++this.#incarnation
    const { disk } = broker
    const during = (atMs: number, what: string, run: () => void) =>
      world.at(atMs, what, () => {
        if (this.#incarnation === incarnation) run()
      })
    const some = () => random.int(options.lifeMs)
    if (random.chance(0.25)) return true
    disk.options.slowChance = options.slowChance
    world.network.options.resetChance = options.resetChance
    world.network.options.stallChance = options.stallChance
    during(some(), "disk errors begin", () => {
      disk.options.syncErrorChance = options.syncErrorChance
      disk.options.writeErrorChance = options.writeErrorChance
      disk.options.readErrorChance = options.readErrorChance
    })
    if (random.chance(options.fullChance)) {
      // Ranges may begin at the start of the file: a full disk must not make an existing log unreadable.
      const from = random.chance(0.3) ? 0 : some()
      during(from, "disk fills", () => {
        disk.options.capacityBytes = disk.usedBytes + random.magnitude(1, 65_536)
      })
      during(from + random.magnitude(10, 20_000), "disk has room", () => {
        disk.options.capacityBytes = capacityBytes
      })
    }
    if (random.chance(options.openFilesChance)) {
      const from = some()
      during(from, "handles run out", () => {
        disk.options.openFilesMax = disk.openFiles + random.int(4)
      })
      during(from + random.magnitude(1, 5000), "handles are there", () => {
        disk.options.openFilesMax = openFilesMax
      })
    }
    if (options.cutLinks && random.chance(0.5)) {
      const client = random.pick(this.clients)
      const from = some()
      during(from, "link cut", () => world.network.cutLink(broker.name, client.name, random.chance(0.5)))
      world.at(from + random.magnitude(10, 30_000), "link healed", () =>
        world.network.healLink(broker.name, client.name),
      )
    }
    if (options.pauses && random.chance(0.5)) {
      const node = random.chance(0.5) ? broker : random.pick(this.clients)
      during(some(), "pause", () => node.pause(random.magnitude(10, 20_000)))
    }
    if (options.clockJumps && random.chance(0.5))
      during(some(), "clock jumps", () => {
        this.clockMoved()
        broker.clock.jump(random.between(-dayMs, dayMs))
        this.clockMoved()
      })
    return false
  }

  /** The process has ended. The next one has a working disk. Network faults continue. */
  end(): void {
    this.#incarnation += 1
    const { disk } = this.broker
    disk.intercept = undefined
    disk.heal()
    disk.options.capacityBytes = capacityBytes
    disk.options.openFilesMax = openFilesMax
  }

  heal(): void {
    this.end()
    this.world.network.heal()
  }
}
