/**
 * Tests exact mirroring between two clusters: copying, pausing, stopping and the fail-back, while nodes of both crash,
 * leaders move and the link between them fails.
 *
 * After a stop, the destination's log is a prefix of the source's committed log, byte for byte, on every replica. A
 * record that an alignment removes is in a file.
 */
import { withOlderBrokers } from "../../src/client/fixtures/older-brokers.js"
import { MirrorSite, type ReadLog } from "../../src/programs/node/fixtures/mirror-site.js"
import { batchLeaderEpoch } from "../../src/core/protocol/batch-header.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { apis } from "../../src/core/protocol/messages/index.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { Faults } from "./mirror/faults.js"
import { checkCompacted, checkPrefix, checkReplicas, entriesOf, expect } from "./mirror/model.js"
import { drawOptions, type Options } from "./mirror/options.js"
import { sharedProducerId, Writer } from "./mirror/writer.js"
import type { Workload } from "./workload.js"

const nodeSettings = {
  "replica.lag.time.max.ms": "2000",
  "replica.socket.timeout.ms": "2000",
  "log.cleaner.backoff.ms": "200",
  "log.cleaner.dedupe.buffer.size": "2097152",
}
const deleteRetentionMs = 1500
const followUnclean = { "mirror.support.unclean.leader.election": "true" }

/** Versions of Kafka 2.1. The destination's own brokers need their newest Fetch. */
const oldVersions = {
  ...Object.fromEntries(apis.map(({ name, maxVersion }) => [name, maxVersion])),
  ...{ Fetch: 10, Metadata: 7, ListOffsets: 4, OffsetForLeaderEpoch: 2, OffsetFetch: 5 },
}

class MirrorRun {
  readonly #random: SeededRandom
  readonly #a: MirrorSite
  readonly #b: MirrorSite
  readonly #faults: Faults
  readonly #writer: Writer
  readonly #indexes: number[]
  /** The highest offset that the destination has reported as mirrored, by partition. */
  readonly #mirrored: number[]
  readonly #isCompacted: boolean
  readonly counts = { records: 0, failBacks: 0, saved: 0, gaps: 0, failures: 0, copiedAgain: 0, groups: 0 }

  constructor(
    private readonly world: World,
    private readonly options: Options,
  ) {
    this.#random = world.random.fork("workload")
    const a = (this.#a = new MirrorSite(world, "a", options.sourceBrokers, nodeSettings))
    this.#b = new MirrorSite(world, "b", options.destinationBrokers, nodeSettings)
    if (options.hasOldFetch)
      this.#b.envOf = (env) => {
        const old = withOlderBrokers(env, oldVersions).network
        const connect: typeof old.connect = (to) =>
          (a.bootstrap.includes(`${to.host}:`) ? old : env.network).connect(to)
        return { ...env, network: { listen: old.listen, connect } }
      }
    this.#faults = new Faults(world, this.#random, [this.#a, this.#b], options.partitions)
    this.#writer = new Writer(this.#a, this.#random, options.partitions)
    this.#indexes = Array.from({ length: options.partitions }, (_, index) => index)
    this.#mirrored = this.#indexes.map(() => 0)
    this.#isCompacted = options.story.endsWith("compaction")
  }

  get #topicSettings(): Record<string, string> {
    const retention = this.options.story === "late-compaction" && { "delete.retention.ms": String(deleteRetentionMs) }
    const compaction = { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", ...retention }
    return { "internal.segment.bytes": "400", ...(this.#isCompacted && compaction) }
  }

  async #startMirror(to: MirrorSite, from: MirrorSite): Promise<void> {
    const { fetchBytes, hasGroup, followsUncleanElections, story } = this.options
    const settings = {
      "request.timeout.ms": "1500",
      "mirror.fetch.max.bytes": String(fetchBytes),
      // The records wait at the source, so the group is ahead of them.
      ...(hasGroup && { "mirror.groups.refresh.interval.ms": "150", "mirror.fetch.min.bytes": "100000" }),
      ...(story === "late-compaction" && { "mirror.compaction.lag.min.ms": "0" }),
    }
    const refusal = await to.mirror(from, settings, {
      ...this.#topicSettings,
      ...(followsUncleanElections && followUnclean),
    })
    expect(refusal === null, `the mirror is refused: ${refusal}`)
  }

  async run(): Promise<Record<string, number>> {
    const { options } = this
    const [a, b, faults] = [this.#a, this.#b, this.#faults]
    await Promise.all([a.startAll(), b.startAll()])
    await a.createTopic(options.partitions, this.#topicSettings)
    for (let count = this.#random.int(6); count > 0; count--) await this.#write()
    await faults.elect(a, options.earlyElections)
    await this.#startMirror(b, a)
    if (options.hasGroup) await this.#firstCommit()
    await this.#steps(options.steps)
    if (options.story === "unclean-election") await this.#uncleanElection()
    if (options.story === "late-compaction") await this.#lateCompaction()
    if (options.story === "deletion") await this.#behindRetention()
    if (options.ending === "planned") await this.#catchUp(b, a)
    else await this.#steps(3)
    await this.#stop()
    if (options.failsBack) await this.#failBack()
    for (const { fatal } of [a, b]) expect(fatal.length === 0, `a node has stopped: ${fatal[0]}`)
    return { ...this.counts, ...faults.counts }
  }

  async #firstCommit(): Promise<void> {
    const reader = new Writer(this.#b, this.#random, 0)
    await this.#b.until("the group is copied", async () => {
      await this.#writer.commit(0)
      return (await reader.committed(0)) >= 0
    })
  }

  async #write(): Promise<void> {
    const { story, hasTransactions, hasGroup, partitions } = this.options
    const index = this.#random.int(partitions)
    if (hasTransactions && this.#random.chance(0.4)) await this.#writer.transact(index)
    else if (this.#random.chance(0.3)) await this.#writer.idempotent(index)
    else await this.#writer.write(index)
    if (story === "deletion" && this.#random.chance(0.25)) await this.#writer.deleteSome(index)
    if (hasGroup) await this.#writer.commit(index)
  }

  async #steps(count: number): Promise<void> {
    const [b, random] = [this.#b, this.#random]
    for (let step = 0; step < count; step++) {
      await this.#write()
      if (random.chance(this.options.faultChance)) await this.#faults.any()
      if (random.chance(0.05)) await this.#pause()
      if (random.chance(0.5)) await this.world.sleep(random.magnitude(1, 200))
      const index = random.pick(this.#indexes)
      if (random.chance(0.3))
        this.#mirrored[index] = Math.max(this.#mirrored[index]!, (await b.progress(index))?.mirroredOffset ?? 0)
      if (random.chance(0.1)) await this.#checkReadOnly(b, index)
    }
  }

  async #checkReadOnly(site: MirrorSite, index: number): Promise<void> {
    const answer = await site.write(
      index,
      buildBatch({ records: [{ key: Buffer.from("k"), value: Buffer.from("local") }] }),
    )
    expect(answer?.errorCode !== Errors.NONE, `${site.name} accepts a write while it is mirrored`)
  }

  async #pause(): Promise<void> {
    const b = this.#b
    await b.alter("pause")
    if (this.#random.chance(0.5)) await this.#faults.any(b)
    await b.reach("PAUSED")
    for (let count = this.#random.int(8); count > 0; count--) await this.#write()
    await b.alter("resume")
  }

  /** Resolves when the destination has all records of the source, and all replicas are in sync. */
  async #catchUp(to: MirrorSite, from: MirrorSite): Promise<void> {
    await this.#faults.end()
    for (const index of this.#indexes) {
      await this.#inSync(from, index)
      await to.catchUp(from, index)
    }
  }

  async #inSync(site: MirrorSite, index: number): Promise<void> {
    await site.until("all replicas are in sync", () => site.partition(index).isr.length === site.brokerIds.length)
  }

  /** The source loses records that the destination has, and writes others at their offsets. */
  async #uncleanElection(): Promise<void> {
    const [a, b, writer] = [this.#a, this.#b, this.#writer]
    await this.#catchUp(b, a)
    const { leader } = a.partition(0)
    const stale = 3 - leader
    const kept = writer.endOf(0)
    a.crash(stale)
    await a.until("the follower is out of sync", () => a.partition(0).isr.length === 1)
    await writer.surely(0)
    await b.catchUp(a, 0)
    const lost = [...writer.acknowledged[0]!].filter(([, offset]) => offset >= kept).map(([value]) => value)
    for (const value of lost) writer.acknowledged[0]!.delete(value)
    // The destination sees the new log only when it may be longer than the old one.
    if (this.#random.chance(0.7)) this.#faults.cut()
    a.crash(leader)
    await a.start(stale)
    await a.until("the stale replica leads", () => a.elect(0, 1).then(() => a.partition(0).leader === stale))
    for (let count = this.#random.int(4); count > 0; count--) await writer.surely(0)
    await a.start(leader)
    await this.#faults.end()
    this.#mirrored[0] = 0
    if (!this.options.followsUncleanElections) {
      await b.until("the partition fails", () => b.mirrored(0)?.state === "FAILED")
      const values = entriesOf((await b.read(0)).batches).map(({ value }) => value)
      expect(
        lost.every((value) => values.includes(value)),
        "a failed partition has lost records",
      )
      this.counts.failures++
      await b.alter("updateTopics", {
        settings: Object.entries(followUnclean).map(([name, value]) => ({ name, value })),
      })
      await b.alter("recover")
    }
    await this.#disturb(b)
    await writer.surely(0)
    await b.until("the saved records are reported", () => b.mirrored(0)!.remark?.includes("saved") === true)
    await this.#catchUp(b, a)
    await this.#checkSaved(b, lost)
  }

  /** The source deletes records before the destination has read them. */
  async #behindRetention(): Promise<void> {
    const [a, b, writer] = [this.#a, this.#b, this.#writer]
    await writer.surely(0)
    await this.#catchUp(b, a)
    await b.alter("pause")
    await b.reach("PAUSED")
    const before = await b.read(0)
    const endsAtGap = this.#random.chance(0.4)
    await a.until("records are deleted", async () => {
      await writer.surely(0)
      await writer.deleteSome(0)
      const start = await a.offset(0, -2)
      return start > before.highWatermark && (!endsAtGap || start === writer.endOf(0))
    })
    if (!endsAtGap) await writer.surely(0)
    await b.alter("resume")
    await this.#disturb(b)
    await this.#catchUp(b, a)
    const isEmpty = endsAtGap && (await b.offset(0, -2)) === writer.endOf(0)
    if (this.#random.chance(0.5)) await this.#faults.blackout(b)
    // A follower may not have learnt where an empty log begins. As the new leader it asks the source.
    if (isEmpty) await this.#catchUp(b, a)
    const after = await b.read(0)
    const end = endsAtGap ? Math.max(after.highWatermark, b.mirrored(0)!.gapEndOffset) : after.highWatermark
    expect(end === (await a.offset(0, -1)), "the records after a gap are lost")
    // Records from an open transaction on are moved to a file.
    if (this.options.hasTransactions || before.batches.length === 0) return
    checkPrefix("before a gap", before, after, before.highWatermark)
    expect(after.logStartOffset < before.highWatermark, "the records before a gap were dropped")
    expect(b.mirrored(0)!.remark?.includes("deleted") === true, "a gap is not reported")
  }

  /** The source removes a tombstone before the destination has read it. */
  async #lateCompaction(): Promise<void> {
    const [a, b, writer] = [this.#a, this.#b, this.#writer]
    await this.#faults.end()
    const write = (value: Buffer | null) =>
      a.until(
        "a write",
        async () => (await writer.write(0, { records: [{ key: Buffer.from("gone"), value }] })) === Errors.NONE,
      )
    await write(Buffer.from("old"))
    await this.#catchUp(b, a)
    await b.until("no repeated copy is in progress", () => !b.mirrored(0)!.isRepeated)
    await b.alter("pause")
    await b.reach("PAUSED")
    await write(null)
    await a.until("the tombstone is removed", async () => {
      for (let count = 0; count < 4; count++) await writer.surely(0)
      await this.world.sleep(deleteRetentionMs / 2)
      return entriesOf((await a.read(0)).batches).every(({ key }) => key !== "gone")
    })
    await b.alter("resume")
    await this.#disturb(b)
    await this.#catchUp(b, a)
    checkCompacted("after a long pause", await a.read(0), await b.read(0), true)
    this.counts.copiedAgain++
  }

  /** Faults within the next milliseconds, in which a state usually has its steps. */
  async #disturb(site: MirrorSite): Promise<void> {
    for (let count = this.#random.int(3); count > 0; count--) {
      await this.world.sleep(this.#random.magnitude(1, 30) - 1)
      if (this.#random.chance(0.5)) await this.#faults.any(site)
      else this.#faults.crash(site, Math.max(1, site.partition(0).leader))
    }
  }

  async #stop(): Promise<void> {
    const [a, b, random] = [this.#a, this.#b, this.#random]
    const { ending, hasGroup, story } = this.options
    if (random.chance(0.5)) this.#faults.cut()
    await b.alter("stop")
    await this.#disturb(b)
    await b.reach("STOPPED")
    await (random.chance(0.4) ? this.#faults.blackout(b) : this.#faults.end())
    const local = new Writer(b, random, this.options.partitions)
    for (const index of this.#indexes) {
      const name = `partition ${index}`
      const [source, copy] = [await a.read(index), await b.read(index)]
      const { lastMirrored, gapEndOffset, remark, activeState } = b.mirrored(index)!
      const end = lastMirrored?.offset ?? 0
      // A partition that is copied again has fewer records for a time.
      const least =
        ending === "planned"
          ? source.highWatermark
          : story === "late-compaction" || activeState !== "MIRRORING"
            ? 0
            : this.#mirrored[index]!
      expect(end >= least || remark?.includes("saved") === true, `${name} ends at ${end}, below ${least}`)
      expect(copy.highWatermark >= gapEndOffset, `${name} would use the offsets of its gap again`)
      this.#compare(name, source, copy, end, ending === "planned" && !this.options.hasTransactions)
      expect(copy.logStartOffset <= source.logStartOffset || story === "deletion", `${name} starts after the source`)
      const { leaderEpoch } = b.partition(index)
      expect(
        copy.batches.every((batch) => batchLeaderEpoch(batch) <= leaderEpoch),
        `${name} has a later epoch`,
      )
      expect((await b.offset(index, -1, 1)) === copy.highWatermark, `${name} has an open transaction after the stop`)
      const colliding = { producerId: sharedProducerId, producerEpoch: 0, baseSequence: 0 }
      const errorCode = await b.until("a response", async () => {
        const code = await local.write(index, colliding)
        return (code === Errors.NONE || code === Errors.INVALID_PRODUCER_EPOCH) && code
      })
      expect(errorCode === Errors.NONE, `${name} refuses a producer with the id of a mirrored one: error ${errorCode}`)
      await this.#checkReplicas(b, index, source.logStartOffset)
      const committed =
        hasGroup && story !== "unclean-election" && story !== "late-compaction" ? await local.committed(index) : -1
      expect(
        committed <= Math.max(end, copy.logStartOffset),
        `${name}: the group is at ${committed}, after the end ${end}`,
      )
      this.counts.groups += Number(committed >= 0)
      this.counts.gaps += Number(gapEndOffset >= 0)
      this.counts.records += entriesOf(copy.batches).length
    }
  }

  #compare(name: string, source: ReadLog, copy: ReadLog, end: number, isComplete: boolean): void {
    if (this.#isCompacted) checkCompacted(name, source, copy, isComplete)
    else checkPrefix(name, source, copy, end)
  }

  /** Replicas may differ in records that were deleted or compacted meanwhile. */
  async #checkReplicas(site: MirrorSite, index: number, from: number): Promise<void> {
    if (this.#isCompacted) return
    await this.#inSync(site, index)
    const log = await site.read(index)
    checkReplicas(site, index, log, Math.max(log.logStartOffset, from))
  }

  /** Both clusters write the same offsets. Then the old source mirrors the new one. */
  async #failBack(): Promise<void> {
    const [a, b, random] = [this.#a, this.#b, this.#random]
    const local = new Writer(b, random, this.options.partitions)
    // Without a large step at the stop, the old source would reach the epochs of the new one.
    for (let count = a.brokerIds.length > 1 ? random.pick([0, 0, 0, 12]) : 0; count > 0; count--) {
      await a.moveLeader(0)
      for (const writer of [this.#writer, local, local]) await writer.surely(0)
    }
    for (let count = random.between(1, 6); count > 0; count--) {
      await this.#writer.surely(random.pick(this.#indexes))
      await local.surely(random.pick(this.#indexes))
    }
    const before = await Promise.all(this.#indexes.map((index) => a.read(index)))
    if (a.brokerIds.length > 1 && random.chance(0.3)) this.#faults.crash(a, random.pick(a.brokerIds))
    await this.#startMirror(a, b)
    await this.#disturb(a)
    await a.reach("MIRRORING")
    await this.#checkReadOnly(a, 0)
    await this.#disturb(a)
    for (const index of this.#indexes) await local.surely(index)
    await this.#catchUp(a, b)
    if (random.chance(0.3)) await this.#faults.blackout(a)
    for (const index of this.#indexes) {
      await a.catchUp(b, index)
      const [source, copy] = [await b.read(index), await a.read(index)]
      this.#compare(`partition ${index} after the fail-back`, source, copy, Number.POSITIVE_INFINITY, false)
      await this.#checkReplicas(a, index, Math.max(source.logStartOffset, before[index]!.logStartOffset))
      if (this.#isCompacted) continue
      const end = b.mirrored(index)!.lastMirrored?.offset ?? 0
      const removed = entriesOf(before[index]!.batches).filter(
        ({ offset }) => offset >= Math.max(end, before[index]!.logStartOffset),
      )
      await this.#checkSaved(
        a,
        removed.map(({ value }) => value!),
      )
    }
    this.counts.failBacks++
  }

  async #checkSaved(site: MirrorSite, values: readonly string[]): Promise<void> {
    const saved = Buffer.concat(await site.savedBatches())
    for (const value of values) expect(saved.includes(value), `${site.name} has removed ${value} without saving it`)
    this.counts.saved += values.length
  }
}

export const mirrorWorkload: Workload = {
  name: "mirror",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return { options: { ...options }, world: {}, run: (world) => new MirrorRun(world, options).run() }
  },
}
