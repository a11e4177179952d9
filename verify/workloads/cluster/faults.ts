/**
 * Starts and ends the faults of the cluster workload.
 *
 * The options decide the kinds of faults, their frequency and duration. After `heal` there are none. If a topic's
 * policy does not protect its records from a fault, the model is informed, and these records are no longer checked.
 * This is done here before a disk is replaced, and in `cluster-workload.ts` when a process ends.
 */
import { Names } from "../../../src/core/sim/names.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import type { ClusterModel } from "./model.js"
import type { ClusterMember } from "./cluster-member.js"
import { beginOnMachine, capacityBytes } from "./machine-faults.js"
import type { FaultClass } from "./options.js"
import { type End, type Hands, PartitionFaults, type Places } from "./partition-faults.js"
import { controllerMissesNews } from "./quorum-faults.js"
import type { Replays } from "./replays.js"

const openFilesMax = 4096
const pauseMsMax = 30_000

const diskFaults: readonly FaultClass[] = [
  "failed sync",
  "failed directory",
  "failed write",
  "failed read",
  "full disk",
]
/** Returns whether a log directory or a start may fail. */
export const hasDiskFaults = (faults: readonly FaultClass[]): boolean =>
  diskFaults.some((each) => faults.includes(each))

export class ClusterFaults {
  /** True while messages are delayed. */
  holdsUpMessages = false
  readonly #active = new Set<End>()
  readonly #working = new Set<Promise<void>>()
  #isOver = false
  /** Pauses and hanging disks cannot be ended early. */
  #lastPauseEndsMs = 0
  #hasNewDisk = false
  #areSwapped = false
  /** The disk contents of a broker when it first stopped. */
  #backup: { readonly member: ClusterMember; readonly names: Names } | undefined
  readonly #hands: Hands
  readonly partitions: PartitionFaults

  constructor(
    readonly model: ClusterModel,
    readonly members: readonly ClusterMember[],
    readonly clients: readonly SimulatedNode[],
    /** The leader of the metadata quorum, as far as it is known. */
    readonly activeController: () => ClusterMember | undefined,
    places: Places,
    readonly replays: Replays,
    readonly random: SeededRandom,
  ) {
    this.#hands = {
      members,
      takeDown: (down: readonly ClusterMember[], power: boolean) => this.#takeDown(down, power),
      cut: (pairs: readonly (readonly [string, string])[], bothWays: boolean) => this.#cut(pairs, bothWays),
      replaceDisk: (member: ClusterMember) => this.#replaceDisk(member),
    }
    this.partitions = new PartitionFaults(model, this.#hands, places, random)
  }

  get world(): World {
    return this.model.world
  }

  /** Starts faults until `heal`. */
  async run(): Promise<void> {
    const { options } = this.model
    const { random, world } = this
    while (!this.#isOver) {
      await world.sleep(random.between(1, 2 * options.faultGapMs))
      if (this.#isOver || options.faults.length === 0) return
      if (random.chance(0.1)) await world.sleep(random.int(5_000))
      if (this.#isOver || this.#active.size >= options.faultsAtOnce) continue
      const what = random.pick(options.faults)
      const ms = random.between(1, 2 * options.faultMs)
      const end = this.#begin(what, ms)
      if (end === undefined) continue
      this.model.counts.faults += 1
      world.scheduler.note("faults", what, ms)
      this.model.remark(() => `FAULT ${what} for ${ms} ms`)
      let isDone = false
      const once = () => {
        if (isDone) return
        isDone = true
        this.#active.delete(once)
        this.model.remark(() => `FAULT ${what} ends`)
        end()
      }
      this.#active.add(once)
      world.at(ms, `end of ${what}`, once)
    }
  }

  /** Ends all faults. Resolves when there are none; nodes may still be starting. */
  async heal(): Promise<void> {
    this.#isOver = true
    for (const end of [...this.#active]) end()
    this.world.network.heal()
    this.holdsUpMessages = false
    for (const { node } of this.members) {
      node.disk.heal()
      node.disk.options.capacityBytes = capacityBytes
      node.disk.options.openFilesMax = openFilesMax
      node.clock.setDrift(0)
    }
    const busyUntilMs = this.members.map(({ node }) => node.disk.busyUntilMs)
    await this.world.sleep(Math.max(0, ...[this.#lastPauseEndsMs, ...busyUntilMs].map((ms) => ms - this.world.nowMs)))
    await Promise.all(this.#working)
    // A process does not use a disk again after it has failed: only a restart helps.
    for (const member of this.members) if (member.diskFailed) member.kill(this.random.chance(0.5))
    for (const member of this.random.shuffle([...this.members])) member.start()
  }

  #begin(what: FaultClass, ms: number): End | undefined {
    const { random, members, world } = this
    const { options } = this.model
    const { network } = world
    const up = members.filter(({ state }) => state !== "down")
    const leader = random.chance(options.aim) ? this.partitions.someLeader() : undefined
    const someone = leader !== undefined && up.includes(leader) ? leader : up.length === 0 ? undefined : random.pick(up)
    const names = members.map(({ name }) => name)
    const clientNames = this.clients.map(({ name }) => name)
    switch (what) {
      case "kill":
        return someone && this.#takeDown([someone], false)
      case "power cut":
        return someone && this.#takeDown([someone], true)
      case "kill of a majority":
        return this.#takeDown(
          random.shuffle([...members]).slice(0, Math.floor(members.length / 2) + 1),
          random.chance(0.3),
        )
      case "power cut of all":
        return this.#takeDown(members, true)
      case "controller loss": {
        const active = this.activeController()
        return active === undefined ? undefined : this.#takeDown([active], random.chance(0.3))
      }
      case "controller misses news": {
        // This fault has its own pauses: a voter that is away only briefly misses nothing.
        const working = controllerMissesNews(this.#hands, random, world, () => !this.#isOver).finally(() =>
          this.#working.delete(working),
        )
        this.#working.add(working)
        return () => {}
      }
      case "pause": {
        const pauseMs = Math.min(ms, pauseMsMax)
        const node = random.chance(0.8) && someone !== undefined ? someone.node : random.pick(this.clients)
        node.pause(pauseMs)
        // The pause of a node that is paused already begins after the first one.
        this.#lastPauseEndsMs = Math.max(this.#lastPauseEndsMs, node.incarnation.pausedUntilNs / 1e6)
        return () => {}
      }
      case "rolling restart":
        return this.#goesOn((goesOn) => this.#roll(goesOn))
      case "one leader after another":
        return this.#goesOn((goesOn) => this.partitions.oneLeaderAfterAnother(goesOn, world))
      case "leader cut from a follower":
        return this.partitions.leaderFromFollower()
      case "leader cut from all nodes":
        return this.partitions.leaderFromNodes()
      case "all replicas but one":
        return this.partitions.allButOne(() => !this.#isOver, world)
      case "empty disk first":
        if (!this.#mayReplaceDisk()) return undefined
        this.#hasNewDisk = true
        return this.partitions.emptyDiskFirst(() => !this.#isOver && !this.#areSwapped, world)
      case "messages again":
        return this.#goesOn(async (goesOn) => {
          while (goesOn()) {
            await this.replays.again(random.pick(this.clients))
            await world.sleep(random.between(1, options.replayGapMs))
          }
        })
      case "partition of one": {
        const one = random.pick(names)
        const others = names.filter((name) => name !== one)
        const withClients = random.chance(0.5) ? clientNames : []
        return this.#cut([one].flatMap((a) => [...others, ...withClients].map((b): [string, string] => [a, b])))
      }
      case "partition in two": {
        const everyone = random.shuffle([...names, ...clientNames])
        const half = random.between(1, everyone.length - 1)
        return this.#cut(
          everyone.slice(0, half).flatMap((a) => everyone.slice(half).map((b): [string, string] => [a, b])),
        )
      }
      case "one-way cut": {
        const [a, b] = random.shuffle([...names, ...(random.chance(0.3) ? clientNames : [])])
        return a === undefined || b === undefined ? undefined : this.#cut([[a, b]], false)
      }
      case "bridge": {
        if (names.length < 3) return undefined
        const [, ...others] = random.shuffle([...names])
        const half = Math.max(1, Math.floor(others.length / 2))
        return this.#cut(others.slice(0, half).flatMap((a) => others.slice(half).map((b): [string, string] => [a, b])))
      }
      case "ring": {
        if (names.length < 4) return undefined
        const ring = random.shuffle([...names])
        return this.#cut(
          ring.flatMap((a, i) =>
            ring.flatMap((b, j): [string, string][] =>
              j > i + 1 && !(i === 0 && j === ring.length - 1) ? [[a, b]] : [],
            ),
          ),
        )
      }
      case "clients cut off": {
        const some = names.filter(() => random.chance(0.5))
        const cutOff = clientNames.filter(() => random.chance(0.7))
        return this.#cut(
          some.flatMap((a) => cutOff.map((b): [string, string] => [a, b])),
          random.chance(0.7),
        )
      }
      case "controllers cut off": {
        const controllers = members.filter(({ spec }) => spec.isController).map(({ name }) => name)
        const some = controllers.filter(() => random.chance(0.5))
        const others = names.filter((name) => !some.includes(name))
        return this.#cut(some.flatMap((a) => others.map((b): [string, string] => [a, b])))
      }
      case "busy processor": {
        // The processor of one machine, or one that all nodes share.
        const busy = (random.chance(0.5) ? members : [someone ?? random.pick(members)]).map(({ node }) => node)
        for (const node of busy)
          Object.assign(node, { slowTurnMsMax: options.slowTurnMsMax, msPerRecord: options.msPerRecord })
        return () => {
          for (const node of busy) Object.assign(node, { slowTurnMsMax: 0, msPerRecord: 0 })
        }
      }
      case "slow links": {
        const leastMs = random.magnitude(1, 200)
        const spread = leastMs * 1e6
        const pairs = names.flatMap((a) =>
          names.flatMap((b): [string, string][] => (a !== b && random.chance(0.5) ? [[a, b]] : [])),
        )
        for (const [a, b] of pairs) network.slowLink(a, b, { least: leastMs * 1e6, spread })
        return () => {
          for (const [a, b] of pairs) network.quickLink(a, b)
        }
      }
      case "resets":
        network.options.resetChance = options.resetChance
        return () => {
          network.options.resetChance = 0
        }
      case "stalls":
        network.options.stallChance = options.stallChance
        return () => {
          network.options.stallChance = 0
        }
      case "delayed message":
        if (options.delayedApis.length === 0) return undefined
        this.holdsUpMessages = true
        return () => {
          this.holdsUpMessages = false
        }
      default:
        return this.#beginOnMachine(what, ms, (someone ?? random.pick(members)).node)
    }
  }

  #beginOnMachine(what: FaultClass, ms: number, machine: SimulatedNode): End | undefined {
    switch (what) {
      case "hung disk": {
        const hungMs = Math.min(ms, pauseMsMax)
        machine.disk.hang(hungMs)
        this.#lastPauseEndsMs = Math.max(this.#lastPauseEndsMs, this.world.nowMs + hungMs)
        return () => {}
      }
      case "new disk":
        return this.#newDisk()
      case "swapped disks":
        return this.#swapDisks()
      default:
        return beginOnMachine(what, machine, this.model.options, this.random)
    }
  }

  #takeDown(down: readonly ClusterMember[], power: boolean): End {
    for (const member of down) {
      member.holds += 1
      member.kill(power)
      if (this.#backup === undefined && this.model.options.faults.includes("new disk") && this.#mayReplaceDisk())
        if (member.spec.isBroker && !member.spec.isController)
          this.#backup = { member, names: member.node.disk.names.copy() }
    }
    return () => {
      for (const member of this.random.shuffle([...down])) {
        member.holds -= 1
        if (this.random.chance(0.7)) member.start()
        else member.startLater()
      }
    }
  }

  #cut(pairs: readonly (readonly [string, string])[], bothWays = true): End {
    const { network } = this.world
    for (const [a, b] of pairs) network.cutLink(a, b, bothWays)
    return () => {
      for (const [a, b] of pairs) network.healLink(a, b)
    }
  }

  async #roll(goesOn: () => boolean): Promise<void> {
    const { model, world } = this
    for (const member of this.random.shuffle([...this.members])) {
      if (!goesOn()) return
      if (member.state !== "up") continue
      member.holds += 1
      try {
        await member.stop()
      } catch (error) {
        model.violated(String(error))
      }
      member.holds -= 1
      member.start()
      for (let waited = 0; waited < 50 && !member.isUp && goesOn(); waited++) await world.sleep(100)
    }
  }

  #goesOn(work: (goesOn: () => boolean) => Promise<void>): End {
    let goesOn = true
    const working = work(() => goesOn && !this.#isOver).finally(() => this.#working.delete(working))
    this.#working.add(working)
    return () => {
      goesOn = false
    }
  }

  /**
   * True if a broker's disk may be replaced by an empty one: once per run, which topics with two in-sync copies
   * survive.
   */
  #mayReplaceDisk(): boolean {
    const brokers = this.members.filter(({ spec }) => spec.isBroker && !spec.isController)
    return !this.#hasNewDisk && !this.#areSwapped && brokers.length >= 3
  }

  #newDisk(): End | undefined {
    if (!this.#mayReplaceDisk()) return undefined
    // Either an empty disk or one restored from a copy.
    const backup = this.random.chance(0.5) ? this.#backup : undefined
    const member =
      backup?.member ?? this.random.pick(this.members.filter(({ spec }) => spec.isBroker && !spec.isController))
    const end = this.#takeDown([member], true)
    this.#replaceDisk(member, backup?.names)
    return end
  }

  #replaceDisk(member: ClusterMember, names = new Names()): void {
    this.#hasNewDisk = true
    const allowLoss = () => {
      for (const topic of this.model.everyTopic)
        if (topic.minInsyncReplicas < 2 || topic.flushPolicy !== "flush") this.model.allowLoss(topic)
        else this.model.allowLoss(topic, (partition) => !topic.hasCommitted.has(partition))
    }
    allowLoss()
    // Until the process runs with the new disk, the old disk counts as a replica of newly created topics.
    member.onNextUp = allowLoss
    member.node.disk.replaceWith(names)
    member.onNewDisk()
  }

  /** Swaps the disks of two nodes: neither may start. */
  #swapDisks(): End | undefined {
    const { random } = this
    // A node whose disk is still empty may start with any empty disk.
    const [a, b] = random.shuffle(this.members.filter(({ isUp }) => isUp))
    if (a === undefined || b === undefined || this.#areSwapped) return undefined
    this.#areSwapped = true
    const end = this.#takeDown([a, b], true)
    a.node.disk.swapWith(b.node.disk)
    for (const member of [a, b]) {
      member.mustRefuse = true
      member.holds -= 1
      member.start()
    }
    return () => {
      for (const member of [a, b]) {
        member.holds += 1
        member.kill(true)
        member.mustRefuse = false
      }
      a.node.disk.swapWith(b.node.disk)
      this.#areSwapped = false
      end()
    }
  }
}
