/**
 * Tests when waiting fetches are answered (F1): those of followers, and of consumers at leaders and followers.
 *
 * Records are rare and waits are long, because the next write would hide a fetch that was not woken. Transactions stay
 * open for a while, records are deleted, and leaders lose records and lead again. Machines and disks are never slow.
 */
import type { Admin } from "../../src/client/admin/admin.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import type { Member } from "../../src/programs/testing/cluster.js"
import { FetchesWake } from "../checkers/fetches-wake.js"
import { ViolationError } from "../history.js"
import { drawWaitsOptions, type WaitsOptions } from "./waits/options.js"
import { runReader } from "./waits/reader.js"
import { topic, WaitsSite } from "./waits/site.js"
import type { Workload } from "./workload.js"

const inspectMs = 300
/** After this time all replicas know of a new leader or log start offset. */
const settlesWithinMs = 2500
const electsWithinMs = 60_000

class WaitsRun {
  readonly #random: SeededRandom
  readonly #checker: FetchesWake
  readonly #site: WaitsSite
  #leadersReturned = 0

  constructor(
    private readonly world: World,
    private readonly options: WaitsOptions,
  ) {
    this.#random = world.random.fork("workload")
    world.network.watcher = this.#checker = new FetchesWake(world)
    this.#site = new WaitsSite(world, options, (what) => this.#checker.violations.push(what))
  }

  async run(): Promise<Readonly<Record<string, number>>> {
    const { options } = this
    const site = this.#site
    const { violations, counts } = this.#checker
    await site.cluster.start()
    const client = site.client()
    const admin = client.admin()
    await this.#disturb(() => this.#createTopic(admin))
    const actors = site.cluster.members.map((member) => this.#inspect(member))
    for (let index = 0; index < options.readers; index++)
      actors.push(runReader(site, this.#random.fork(`reader ${index}`)))
    for (let index = 0; index < options.transactionalWriters; index++) actors.push(this.#writeTransactions(`w${index}`))
    for (let step = 0; step < options.steps && violations.length === 0; step++) await this.#step(admin)
    site.isOver = true
    await Promise.all(actors)
    await client.close()
    if (violations.length > 0) throw new ViolationError(violations.slice(0, 5).join("\n"))
    return { ...counts, leadersReturned: this.#leadersReturned }
  }

  async #createTopic(admin: Admin): Promise<void> {
    const { brokers, flushPolicy, segmentBytes } = this.options
    const { cluster, partitions } = this.#site
    const assignments = partitions.map((partition) =>
      cluster.members.map((_, place) => ((partition + place) % brokers) + 1),
    )
    const configs = { "ottla.flush.policy": flushPolicy, "internal.segment.bytes": String(segmentBytes) }
    const created = (await admin.createTopics([{ name: topic, assignments, configs }]))[0]!
    if (created.error !== undefined) throw created.error
    this.#site.topicId = this.#checker.topicId = created.topicId
  }

  async #step(admin: Admin): Promise<void> {
    const random = this.#random
    const partition = random.pick(this.#site.partitions)
    const leader = this.#site.cluster.members[partition % this.options.brokers]!
    if (this.options.brokers > 1 && random.chance(0.05))
      await this.#disturb(() => this.#loseRecordAndReturn(admin, leader, partition))
    else if (random.chance(0.03)) {
      const before = BigInt(random.between(0, this.#site.logOf(leader, partition)?.endOffset ?? 0))
      await this.#disturb(() => admin.deleteRecords([{ topic, partition, before }]))
    }
    const sizes = Array.from({ length: random.pick([1, 1, 1, 2, 8]) }, () =>
      random.between(1, this.options.valueBytesMax),
    )
    await Promise.all(sizes.map((bytes) => this.#site.write(leader, partition, bytes)))
    await this.world.sleep(random.between(1, 1500))
  }

  /** Makes a change that may end waits without records. */
  async #disturb(change: () => Promise<unknown>): Promise<void> {
    this.#checker.calmSinceMs = Number.POSITIVE_INFINITY
    await change()
    await this.world.sleep(settlesWithinMs)
    this.#checker.calmSinceMs = this.world.nowMs
  }

  /** The leader is replaced while it has a record that no follower has. It truncates its log, and leads again. */
  async #loseRecordAndReturn(admin: Admin, leader: Member, partition: number): Promise<void> {
    const { network } = this.world
    const site = this.#site
    const others = site.cluster.members.filter((each) => each !== leader)
    for (const { machine } of others) network.cutLink(leader.machine.name, machine.name)
    await site.write(leader, partition, 1)
    const isKilled = this.#random.chance(0.5)
    if (isKilled) site.cluster.crash(leader.id)
    await this.#until("another leader is elected", async () => {
      const named = await Promise.all(others.map((member) => site.leaderKnownTo(member, partition)))
      return named.every((leaderId) => others.some(({ id }) => id === leaderId))
    })
    network.heal()
    // A connection continues only with its next retransmission.
    this.#checker.excuse(network.options.retransmitNs / 1e6)
    if (isKilled) await site.cluster.start([leader.id])
    const partitions = site.partitions.map((each) => ({ topic, partition: each }))
    await this.#until("the preferred leaders return", () =>
      admin.electLeaders(partitions).then(
        (results) => results.every(({ error }) => error === undefined),
        () => false,
      ),
    )
    this.#leadersReturned++
  }

  async #until(what: string, holds: () => Promise<boolean>): Promise<void> {
    for (const endMs = this.world.nowMs + electsWithinMs; !(await holds()); await this.world.sleep(500))
      if (this.world.nowMs > endMs) throw new ViolationError(`liveness: not within ${electsWithinMs} ms: ${what}`)
  }

  /** After a failure, a new producer with the same id aborts the open transaction. */
  async #writeTransactions(transactionalId: string): Promise<void> {
    const random = this.#random.fork(transactionalId)
    const pause = (): Promise<void> => this.world.sleep(random.between(1, 2000))
    while (!this.#site.isOver) {
      const client = this.#site.client()
      const producer = client.producer({ transactionalId })
      try {
        while (!this.#site.isOver) {
          const transaction = await producer.begin()
          for (let left = random.between(1, 3); left > 0; left--) {
            await transaction.send({
              topic,
              partition: 0,
              value: "x".repeat(random.between(1, this.options.valueBytesMax)),
            })
            await pause()
          }
          await (random.chance(0.7) ? transaction.commit() : transaction.abort())
          await pause()
        }
      } catch {
        await pause()
      }
      await client.close()
    }
  }

  async #inspect(member: Member): Promise<void> {
    while (!this.#site.isOver) {
      this.#checker.inspect(member.machine.name, await this.#site.readableBytes(member))
      await this.world.sleep(inspectMs)
    }
  }
}

export const waitsWorkload: Workload = {
  name: "waits",
  prepare(seed) {
    const options = drawWaitsOptions(new SeededRandom(seed).fork("options"))
    return { options: { ...options }, world: {}, run: (world) => new WaitsRun(world, options).run() }
  },
}
