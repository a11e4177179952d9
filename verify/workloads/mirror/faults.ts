/** Crashes nodes, moves leaders, and cuts the links between two clusters. Each fault ends by itself. */
import type { MirrorSite } from "../../../src/programs/node/fixtures/mirror-site.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"

export class Faults {
  readonly counts = { crashes: 0, elections: 0, cuts: 0 }
  /** One node of a cluster is down at a time, so that each start can finish. */
  readonly #down = new Map<MirrorSite, Promise<void>>()

  constructor(
    private readonly world: World,
    private readonly random: SeededRandom,
    private readonly sites: readonly [MirrorSite, MirrorSite],
    private readonly partitions: number,
  ) {}

  /** `site`: where crashes and elections happen. */
  async any(site = this.random.pick(this.sites)): Promise<void> {
    const kind = this.random.int(5)
    if (kind < 2) this.crash(site, this.random.pick([...site.machines.keys()]))
    else if (kind < 4) await this.elect(site, this.random.pick([1, 1, 1, 8]))
    else this.cut(this.random.magnitude(10, 2000))
  }

  crash(site: MirrorSite, id: number): void {
    if (this.#down.has(site)) return
    this.counts.crashes++
    site.crash(id, this.random.pick(["kill", "power"] as const))
    const back = this.world.sleep(this.random.magnitude(1, 2500)).then(() => site.start(id))
    this.#down.set(
      site,
      back.then(() => void this.#down.delete(site)),
    )
  }

  async elect(site: MirrorSite, times: number): Promise<void> {
    if (site.brokerIds.length === 1 || this.#down.has(site)) return
    const index = this.random.int(this.partitions)
    for (let count = 0; count < times; count++) await site.moveLeader(index)
    this.counts.elections += times
  }

  /** Cuts some of the links, or all. Without a time they stay cut until `end`. */
  cut(forMs?: number): void {
    const { network } = this.world
    const chance = forMs === undefined ? 1 : this.random.pick([0.5, 1])
    const [one, other] = this.sites.map((site) => [...site.machines.values()].map(({ name }) => name))
    const links = one!
      .flatMap((from) => other!.map((to) => [from, to] as const))
      .filter(() => this.random.chance(chance))
    this.counts.cuts++
    for (const [from, to] of links) network.cutLink(from, to)
    if (forMs === undefined) return
    this.world.at(forMs, "heal", () => {
      for (const [from, to] of links) network.healLink(from, to)
    })
  }

  /** Resolves when all nodes run. */
  async end(): Promise<void> {
    this.world.network.heal()
    await Promise.all(this.#down.values())
  }

  /** Cuts the power of all brokers at once, and starts them again. */
  async blackout(site: MirrorSite): Promise<void> {
    await this.end()
    for (const id of site.brokerIds) site.crash(id, "power")
    this.counts.crashes += site.brokerIds.length
    await Promise.all(site.brokerIds.map((id) => site.start(id)))
  }
}
