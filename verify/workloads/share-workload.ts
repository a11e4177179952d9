/**
 * Tests share groups while brokers crash, are cut off, and leaders move.
 *
 * `share/model.ts` checks each delivery: no lock has two owners, no count is used twice or above the limit, and a
 * finished record does not return. In the end each record is accepted or set aside, and the stored start offset is at
 * the end of the log. In seeds with Kafka's dead letters, each record that was set aside has one.
 */
import { shareStateTopic } from "../../src/broker/coordinator/share/contract.js"
import { MirrorSite, topic } from "../../src/programs/node/fixtures/mirror-site.js"
import { kafkaLetterSettings } from "../../src/core/config/kafka-letters.js"
import { AbortedTransactions } from "../../src/core/protocol/aborted-transactions.js"
import { batchBaseOffset, batchProducerId, isControlBatch } from "../../src/core/protocol/batch-header.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { incrementalAlterConfigs } from "../../src/core/protocol/messages/incremental-alter-configs.js"
import { shareGroupHeartbeat } from "../../src/core/protocol/messages/share-group-heartbeat.js"
import { readShareGroupStateSummary } from "../../src/core/protocol/messages/share-state.js"
import { notBeforeHeader } from "../../src/core/protocol/not-before.js"
import { controlRecordType, controlRecordTypes, recordsOf } from "../../src/core/protocol/record-batch.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { Faults } from "./mirror/faults.js"
import { entriesOf, expect } from "./mirror/model.js"
import { Writer } from "./mirror/writer.js"
import { type Letter, PartitionModel, type Time } from "./share/model.js"
import { drawOptions, type Options } from "./share/options.js"
import { groupId, Worker } from "./share/worker.js"
import type { Workload } from "./workload.js"

const [brokerResource, groupResource] = [4, 32]
const letterPauseMsMax = 10_000
const letterTopic = "dlq.g"
/** After all replicas are in sync again, requests from the time of the fault may still end. */
const afterFaultMs = 500

const nodeSettings = ({ updatesPerSnapshot }: Options) => ({
  "replica.lag.time.max.ms": "2000",
  "replica.socket.timeout.ms": "2000",
  "log.cleaner.backoff.ms": "500",
  "group.share.min.record.lock.duration.ms": "1000",
  "share.coordinator.state.topic.num.partitions": "2",
  "share.coordinator.state.topic.min.isr": "1",
  "share.coordinator.snapshot.update.records.per.snapshot": String(updatesPerSnapshot),
  "share.coordinator.state.topic.prune.interval.ms": "1000",
})

class ShareRun implements Time {
  readonly #random: SeededRandom
  readonly #site: MirrorSite
  readonly #faults: Faults
  readonly #writer: Writer
  readonly #models: PartitionModel[]
  readonly #counts = { deliveries: 0, redeliveries: 0, renewals: 0, refusals: 0, letters: 0 }
  #phase: "working" | "finishing" | "over" = "working"
  #calmFromMs = 0
  #healedLeaders = ""
  #fault: Promise<void> | undefined
  #values = 0

  constructor(
    private readonly world: World,
    private readonly options: Options,
  ) {
    this.#random = world.random.fork("workload")
    const site = (this.#site = new MirrorSite(world, "a", options.brokers, nodeSettings(options)))
    this.#faults = new Faults(world, this.#random, [site, site], options.partitions)
    this.#writer = new Writer(site, this.#random, options.partitions)
    this.#models = Array.from(
      { length: options.partitions },
      (_, index) => new PartitionModel(`partition ${index}`, options, this),
    )
  }

  get nowMs(): number {
    return this.world.nowMs
  }

  isCalmSince(ms: number): boolean {
    // Leaderships return to a broker some seconds after its fault has ended.
    if (this.#calmFromMs > 0 && this.#calmFromMs <= ms && this.#leaders !== this.#healedLeaders) this.#calmDown()
    return this.#calmFromMs <= ms
  }

  get #leaders(): string {
    const { topics } = this.#site.image
    return [topic, shareStateTopic].flatMap((name) => topics.get(name)?.partitions.map(({ leader }) => leader)).join()
  }

  #calmDown(): void {
    this.#healedLeaders = this.#leaders
    this.#calmFromMs = this.nowMs + afterFaultMs
  }

  async run(): Promise<Record<string, number>> {
    const { options } = this
    await this.#setUp()
    const home = { site: this.#site, random: this.#random, options, time: this, counts: this.#counts }
    const workers = this.#models.flatMap((model, index) =>
      Array.from({ length: options.workers }, (_, number) =>
        new Worker({ ...home, phase: () => this.#phase }, `w${index}.${number}`, index, model).run(),
      ),
    )
    await Promise.race([Promise.all(workers), this.#work()])
    expect(this.#site.fatal.length === 0, `a node has stopped: ${this.#site.fatal[0]}`)
    return { ...this.#counts, ...this.#faults.counts }
  }

  async #setUp(): Promise<void> {
    const site = this.#site
    const { story, partitions, lockMs, deliveryLimit, maxLocks, letters } = this.options
    await site.startAll()
    const compacted = { "cleanup.policy": "compact", "internal.segment.bytes": "400", "min.cleanable.dirty.ratio": "0" }
    await site.createTopic(partitions, story === "compaction" ? compacted : {})
    if (letters !== "late") await this.#allowLetters()
    await this.#configure(groupResource, groupId, {
      "share.auto.offset.reset": "earliest",
      "share.isolation.level": story === "transactions" ? "read_committed" : "read_uncommitted",
      "share.record.lock.duration.ms": lockMs,
      "share.delivery.count.limit": deliveryLimit,
      "share.partition.max.record.locks": maxLocks,
      [kafkaLetterSettings.topic]: letters === "none" ? "" : letterTopic,
      [kafkaLetterSettings.copiesRecord]: String(letters !== "headers"),
    })
    await site.until("the group has initialized its partitions", async () => {
      const join = { groupId, memberId: "first", memberEpoch: 0, subscribedTopicNames: [topic] }
      const answer = await site.ask(await this.#coordinator(0, groupId), shareGroupHeartbeat, join)
      return answer?.assignment?.topicPartitions[0]?.partitions.length === partitions
    })
    await this.#heal()
  }

  #allowLetters(): Promise<void> {
    return this.#configure(brokerResource, "", { [kafkaLetterSettings.createsTopics]: "true" })
  }

  async #configure(resourceType: number, resourceName: string, values: Record<string, string | number>): Promise<void> {
    const configs = Object.entries(values).map(([name, value]) => ({ name, value: String(value), configOperation: 0 }))
    const request = { resources: [{ resourceType, resourceName, configs }], validateOnly: false }
    await this.#site.until("the settings are stored", async () => {
      return (await this.#site.askAny(incrementalAlterConfigs, request))?.responses[0]?.errorCode === Errors.NONE
    })
  }

  async #coordinator(keyType: number, key: string): Promise<number> {
    const answer = await this.#site.askAny(findCoordinator, { key: "", keyType, coordinatorKeys: [key] })
    return answer?.coordinators[0]?.nodeId ?? -1
  }

  async #work(): Promise<void> {
    const [site, random] = [this.#site, this.#random]
    const { story, steps, faultChance } = this.options
    for (let step = 0; step < steps; step++) {
      const index = random.int(this.#models.length)
      if (story === "transactions" && random.chance(0.6)) await this.#writer.transact(index)
      else await this.#write(index)
      if (story === "delete-records" && random.chance(0.1)) {
        const model = this.#models[index]!
        model.deletedBelow = Math.max(model.deletedBelow, this.#writer.endOf(index))
        await this.#writer.deleteSome(index)
      }
      if (random.chance(faultChance)) this.#fault ??= this.#disturb()
      if (random.chance(0.7)) await this.world.sleep(random.magnitude(5, 800))
    }
    await this.#fault
    await site.until("no transaction is open", async () => {
      for (const index of this.#models.keys())
        if ((await site.offset(index, -1, 1)) < (await site.offset(index, -1)))
          return void (await this.#writer.transact(0))
      return true
    })
    if (faultChance > 0 && random.chance(0.3)) await this.#disturb(() => this.#faults.blackout(site))
    if (this.options.letters === "late") await this.#allowLetters()
    this.#phase = "finishing"
    for (const index of this.#models.keys()) await this.#drain(index)
    // The members wait in long fetches now.
    await this.world.sleep(2 * this.options.lockMs)
    await this.#write(0, false)
    const writtenMs = this.nowMs
    await this.#drain(0)
    // If the jobs whose letters had failed were deleted, the next letter still begins with the pause of a retry.
    const pauseMs = story === "delete-records" && this.options.letters === "late" ? letterPauseMsMax : 0
    expect(
      this.nowMs - writtenMs < 2000 + pauseMs,
      `waiting members got new records after ${this.nowMs - writtenMs} ms`,
    )
    for (const index of this.#models.keys()) await this.#checkEnd(index)
    this.#phase = "over"
  }

  async #write(index: number, mayDelay = this.options.story === "delays"): Promise<void> {
    const random = this.#random
    const wallMs = Math.floor(this.#site.machines.get(1)!.clock.wallMs())
    const records = Array.from({ length: random.between(1, this.options.batchRecordsMax) }, () => {
      const notBefore = Buffer.from(String(wallMs + random.pick([-1000, 300, 2000, 12_000])))
      return {
        key: Buffer.from(`k${random.int(30)}`),
        value: Buffer.from(`v${this.#values++}`),
        headers: mayDelay && random.chance(0.15) ? [{ key: notBeforeHeader, value: notBefore }] : [],
      }
    })
    await this.#writer.write(index, { records, compression: random.pick(["none", "none", "gzip"] as const) })
  }

  async #disturb(fault = (): Promise<void> | void => this.#anyFault()): Promise<void> {
    this.#calmFromMs = Number.POSITIVE_INFINITY
    await fault()
    await this.#heal()
    this.#calmDown()
    this.#fault = undefined
  }

  async #anyFault(): Promise<void> {
    const [site, random] = [this.#site, this.#random]
    const ids = [...site.machines.keys()]
    const kind = random.int(ids.length > 1 ? 4 : 2)
    if (kind < 2) return this.#faults.crash(site, random.pick(ids))
    if (kind === 2) return this.#faults.elect(site, random.pick([1, 4]))
    // Members still reach the broker. If only the controller does not, it also reaches the share coordinator.
    const id = random.pick(site.brokerIds)
    this.#faults.counts.cuts++
    for (const other of random.chance(0.5) ? [0] : ids.filter((each) => each !== id))
      this.world.network.cutLink(`a-${id}`, `a-${other}`)
    await this.world.sleep(random.pick([500, 4000, 4000, 18_000]))
  }

  async #heal(): Promise<void> {
    const site = this.#site
    await this.#faults.end()
    await site.until("all replicas are in sync", () => {
      const partitions = [topic, shareStateTopic].flatMap((name) => site.image.topics.get(name)!.partitions)
      const isKnown = [...site.nodes.values()].every(({ image }) => image.offset === site.image.offset)
      return isKnown && partitions.every(({ isr, replicas }) => isr.length === replicas.length)
    })
  }

  /** Resolves when the stored start offset is at the end of the log. */
  async #drain(partition: number): Promise<void> {
    const site = this.#site
    const { topicId } = site
    const request = { groupId, topics: [{ topicId, partitions: [{ partition, leaderEpoch: -1 }] }] }
    await site.until(`the group finishes partition ${partition}`, async () => {
      const end = await site.offset(partition, -1)
      const coordinator = await this.#coordinator(2, `${groupId}:${topicId}:${partition}`)
      const summary = (await site.ask(coordinator, readShareGroupStateSummary, request))?.results[0]?.partitions[0]
      if (summary?.errorCode !== Errors.NONE) return false
      const { startOffset, deliveryCompleteCount } = summary
      const lag = (await site.offset(partition, -1)) - startOffset - Math.max(0, deliveryCompleteCount)
      expect(lag >= 0, `partition ${partition} has the lag ${lag}`)
      return startOffset === end
    })
  }

  async #checkEnd(index: number): Promise<void> {
    const { batches } = await this.#site.read(index)
    const aborted = new AbortedTransactions(abortedIn(batches))
    const hidden = batches.filter((batch) => aborted.passes(batch, 0, batch.length))
    const records = entriesOf(batches.filter((batch) => !hidden.includes(batch)))
    const values = new Map(records.map(({ offset, value }) => [offset, value!]))
    const hiddenOffsets = new Set(entriesOf(hidden).map(({ offset }) => offset))
    this.#models[index]!.checkEnd(values, hiddenOffsets)
    if (this.options.letters === "none") return
    const letters = await this.#lettersOf(index)
    this.#counts.letters += letters.length
    this.#models[index]!.checkLetters(values, hiddenOffsets, letters)
  }

  async #lettersOf(index: number): Promise<Letter[]> {
    if (!this.#site.image.topics.has(letterTopic)) return []
    const { batches } = await this.#site.read(0, letterTopic)
    return batches
      .flatMap((batch) => [...recordsOf(batch)])
      .flatMap(({ headers, value }) => {
        const [, partition, offset, , count, reason] = headers.map((header) => String(header.value))
        const letter = { offset: Number(offset), count: Number(count), reason: reason!, value: value?.toString() }
        return Number(partition) === index ? letter : []
      })
  }
}

/** Finds the aborted transactions by the markers of a whole log. */
function abortedIn(batches: readonly Buffer[]): { producerId: number; firstOffset: number }[] {
  const firstOffsets = new Map<number, number>()
  return batches.flatMap((batch) => {
    const producerId = batchProducerId(batch)
    const firstOffset = firstOffsets.get(producerId) ?? batchBaseOffset(batch)
    firstOffsets.set(producerId, firstOffset)
    if (!isControlBatch(batch)) return []
    firstOffsets.delete(producerId)
    const [marker] = recordsOf(batch)
    return controlRecordType(marker!.key) === controlRecordTypes.abort ? [{ producerId, firstOffset }] : []
  })
}

export const shareWorkload: Workload = {
  name: "share",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return {
      options: { ...options },
      world: { buggifyArmChance: 0.3 },
      run: (world) => new ShareRun(world, options).run(),
    }
  },
}
