/**
 * A node of the simulated world: a machine, and the processes that run on it one after the other.
 *
 * Crashes, restarts and pauses the node. After a crash, no pending call of the old process settles. A restart creates a
 * new `Env` with the data that survived on the disk.
 */
import type { Env, LogLevel } from "../env/env.js"
import { BufferPool, freeBytesDefault } from "../base/buffer-pool.js"
import { LongWork } from "../env/long-work.js"
import { windowsDisk } from "../env/windows/windows-disk.js"
import { type ClockOptions, MachineClock, SimulatedClock, SimulatedTimers } from "./clock.js"
import { type DiskOptions, SimulatedDisk } from "./disk.js"
import type { PowerCut } from "./inode.js"
import { Incarnation, type Machine } from "./machine.js"
import { IncarnationDisk } from "./process-disk.js"
import type { SeededRandom } from "./random.js"
import type { World } from "./world.js"

/** Chance that a turn of the event loop takes long on a busy processor. */
const slowTurnChance = 0.02

export interface NodeOptions {
  disk?: Partial<DiskOptions>
  clock?: ClockOptions
}

export class SimulatedNode implements Machine {
  powered = true
  incarnation: Incarnation
  readonly disk: SimulatedDisk
  readonly clock: MachineClock
  #env: Env
  #boots = 0
  /** CPU time for one metadata record: deciding, replaying and applying it. */
  msPerRecord = 0
  /** Maximum duration of a slow turn of the event loop, as on a busy processor. */
  slowTurnMsMax = 0
  readonly #slowness: SeededRandom

  constructor(
    readonly world: World,
    readonly name: string,
    readonly address: string,
    options: NodeOptions = {},
  ) {
    this.clock = new MachineClock(world.scheduler, options.clock)
    this.disk = new SimulatedDisk(world.scheduler, this.clock, world.random.fork(`disk of ${name}`), options.disk)
    this.#slowness = world.random.fork(`processor of ${name}`)
    this.disk.crashNode = (how) => this.crash(how)
    world.network.addMachine(this)
    this.incarnation = this.#newIncarnation()
    this.#env = this.#newEnv()
  }

  /** The environment of the current process. */
  get env(): Env {
    return this.#env
  }

  get alive(): boolean {
    return this.incarnation.alive
  }

  /**
   * `kill`: the process dies, and the page cache remains. `power`: the machine loses power, and only synced data is
   * sure to remain.
   */
  crash(how: "kill" | "power", cut: Partial<PowerCut> & { keepNames?: number } = {}): void {
    if (!this.incarnation.alive) return
    this.world.scheduler.note(this.name, `crash ${how}`)
    this.incarnation.alive = false
    this.world.network.crashed(this, this.incarnation, how)
    if (how === "kill") this.disk.kill()
    else {
      this.powered = false
      this.disk.powerCut(cut)
    }
  }

  /** Starts a new process after a crash, and returns its environment. */
  restart(): Env {
    if (this.incarnation.alive) throw new Error(`${this.name} has not crashed`)
    this.powered = true
    this.incarnation = this.#newIncarnation()
    this.world.scheduler.note(this.name, "restart", this.#boots)
    this.#env = this.#newEnv()
    return this.#env
  }

  /**
   * Stops the node for this time while the world and its clocks continue, as SIGSTOP, a long garbage collection or a
   * suspended machine does.
   */
  pause(ms: number): void {
    this.world.scheduler.note(this.name, "pause", ms)
    this.#standStill(this.incarnation, ms)
  }

  /** The current turn takes this long: the rest of the process waits. */
  #standStill(incarnation: Incarnation, ms: number): void {
    const fromNs = Math.max(incarnation.pausedUntilNs, this.world.scheduler.nowNs)
    incarnation.pausedUntilNs = fromNs + Math.floor(ms * 1e6)
  }

  #newIncarnation(): Incarnation {
    this.#boots += 1
    const incarnation = new Incarnation(this.name, this.#boots)
    incarnation.turned = () => {
      if (this.slowTurnMsMax > 0 && this.#slowness.chance(slowTurnChance))
        this.#standStill(incarnation, this.#slowness.int(this.slowTurnMsMax))
    }
    return incarnation
  }

  #newEnv(): Env {
    const { world, incarnation } = this
    const random = world.random.fork(`${this.name} life ${incarnation.number}`)
    const interleaving = random.fork("interleave")
    const clock = new SimulatedClock(this.clock)
    const timers = new SimulatedTimers(this.clock, incarnation)
    const env: Env = {
      clock,
      timers,
      longWork: new LongWork(clock, timers),
      buffers: new BufferPool(freeBytesDefault, true),
      disk: new IncarnationDisk(this.disk, incarnation),
      network: world.network.of(this, incarnation),
      objects: world.objects.of(incarnation),
      random,
      log: {
        log: (level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>) => {
          if (incarnation.alive) world.log(this.name, level, message, fields)
        },
      },
      interleave: (site: string) => {
        if (!incarnation.alive) return new Promise(() => {})
        if (!interleaving.chance(world.options.interleaveChance)) return Promise.resolve()
        return new Promise<void>((resolve) => {
          world.scheduler.after(
            interleaving.int(world.options.interleaveNsMax),
            incarnation,
            `interleave ${site}`,
            resolve,
          )
        })
      },
      work: (_site: string, records: number) => {
        if (this.msPerRecord > 0 && incarnation.alive) this.#standStill(incarnation, records * this.msPerRecord)
      },
      buggify: (site: string, chance?: number) => incarnation.alive && world.buggify(site, chance),
    }
    return this.disk.options.windows === undefined ? env : { ...env, disk: windowsDisk(env) }
  }
}
