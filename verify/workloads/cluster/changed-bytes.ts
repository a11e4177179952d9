/**
 * Changes stored batches of the cluster workload. No reader may get a changed batch (D1), and all are repaired (D2).
 *
 * A batch is changed on one replica only, while two others have it. Different batches are changed on all replicas. The
 * node is down meanwhile, because a process trusts what it has just written or checked.
 *
 * Blocks become unreadable at any time, in one replica of a partition. Its node runs on, and is repaired (D2).
 */
import { decodeOffsetCheckpoint, recoveryPointFile } from "../../../src/broker/storage/files/checkpoint-files.js"
import { batchChecksummedFrom } from "../../../src/core/protocol/batch-header.js"
import { Inode, pageBytes } from "../../../src/core/sim/inode.js"
import { Folder } from "../../../src/core/sim/names.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { type ChangedBatch, isStillChanged, noteChange } from "../../changed-batches.js"
import { DiskLogs, isDurable, type StoredBatch, type StoredLog } from "../../disk-logs.js"
import { ViolationError } from "../../history.js"
import type { ClusterMember } from "./cluster-member.js"
import { hasDiskFaults } from "./faults.js"
import type { ClusterModel, ClusterTopic } from "./model.js"
import type { ClusterOptionsDrawn, FaultClass } from "./options.js"
import type { ClusterWatch } from "./watch.js"

const seedsChance = 0.25
const changesAtOnceMax = 4
const zeroedBytesMax = 512
const repairedWithinMs = 30_000
/** With this rate, a broker checks its logs every three seconds. */
export const checkedBytesPerSecond = 6e9

/** A fault that takes a whole replica away could take the last intact copy. */
const losesReplica = (fault: FaultClass): boolean =>
  hasDiskFaults([fault]) || ["new disk", "empty disk first", "swapped disks"].includes(fault)

/** Gives some seeds this fault, and a topic for it. */
export function withChangedBytes(options: ClusterOptionsDrawn, seed: SeededRandom): ClusterOptionsDrawn {
  const random = seed.fork("changed bytes")
  if (options.nodes.filter(({ isBroker }) => isBroker).length < 3 || !random.chance(seedsChance)) return options
  const first = options.topics[0]!
  const changedBytesGapMs = random.magnitude(500, 8000)
  const hasUnreadableBlocks = random.chance(0.5)
  const minInsyncReplicas = hasUnreadableBlocks ? 2 : first.minInsyncReplicas
  const configs = { ...first.configs, "ottla.flush.policy": "flush", "min.insync.replicas": String(minInsyncReplicas) }
  return {
    ...options,
    topics: options.topics.with(0, {
      ...first,
      replicationFactor: 3,
      flushPolicy: "flush",
      minInsyncReplicas,
      configs,
    }),
    faults: options.faults.filter((fault) => !losesReplica(fault)),
    lasting: undefined,
    changedBytesGapMs,
    hasUnreadableBlocks,
  }
}

interface Change extends ChangedBatch {
  readonly member: ClusterMember
  readonly topic: ClusterTopic
  readonly partition: number
  readonly baseOffset: number
}

interface BadBlock {
  readonly member: ClusterMember
  readonly topic: ClusterTopic
  readonly partition: number
  readonly file: Inode
  readonly page: number
  /** Of the last batch with bytes in it. */
  readonly baseOffset: number
}

const keyOf = (topic: ClusterTopic, partition: number): string => `${topic.topicId}/${partition}`
const nameOf = ({ topic, partition, baseOffset, member }: Change | BadBlock): string =>
  `the batch at offset ${baseOffset} of ${topic.partitionName(partition)} on ${member.name}`

export class ChangedBytes {
  readonly #changes: Change[] = []
  /** By partition: the only node with changes that its start can find. It then gives up its whole replica. */
  readonly #changedAtEnd = new Map<string, ClusterMember>()
  readonly #blocks: BadBlock[] = []
  #isOver = false
  #restart: Promise<void> | undefined

  constructor(
    private readonly model: ClusterModel,
    private readonly members: readonly ClusterMember[],
    private readonly watch: ClusterWatch,
    private readonly random: SeededRandom,
  ) {
    watch.onRecords = (key, to, records) => {
      for (const change of this.#changes)
        if (keyOf(change.topic, change.partition) === key && records.includes(change.changed))
          model.violated(`no reader gets a changed record (D1): ${to} has received ${nameOf(change)}`)
    }
  }

  /** Changes bytes until `end`. */
  async run(): Promise<void> {
    const { world, options } = this.model
    while (options.changedBytesGapMs !== undefined) {
      await world.sleep(this.random.between(1, 2 * options.changedBytesGapMs))
      if (this.#isOver) return
      const member = this.random.pick(this.members.filter(({ spec }) => spec.isBroker))
      if (options.hasUnreadableBlocks) {
        for (const topic of this.#topics) this.#breakBlock(member, topic, this.random.int(topic.partitions))
        continue
      }
      this.#restart = this.#changeOn(member)
      await this.#restart
    }
  }

  async end(): Promise<void> {
    this.#isOver = true
    await this.#restart
  }

  /** To be called when there are no faults any more. */
  async repaired(): Promise<void> {
    const { world } = this.model
    const untilMs = world.nowMs + repairedWithinMs
    for (;;) {
      const left =
        this.#changes.find((change) => this.#isInUse(change) && isStillChanged(change)) ??
        this.#blocks.find((block) => this.#isInUse(block) && block.file.unreadable.has(block.page))
      if (left === undefined) return
      this.model.verify()
      if (world.nowMs > untilMs)
        throw new ViolationError(`damage is repaired (D2): ${nameOf(left)} is damaged after ${repairedWithinMs} ms`)
      await world.sleep(100)
    }
  }

  #isInUse({ member, topic, partition, baseOffset, file }: Change | BadBlock): boolean {
    if (!topic.isLive || baseOffset < new DiskLogs(member.node.disk).durableStartOf(topic.name, partition)) return false
    return logOf(member, topic, partition)?.batches.some((batch) => inSegment(batch).file === file) === true
  }

  get #topics(): ClusterTopic[] {
    return this.model.liveTopics.filter(
      ({ options, flushPolicy }) => options.replicationFactor >= 3 && flushPolicy === "flush",
    )
  }

  /** The number of other in-sync replicas that have the batch on their disks. */
  #copiesOf(member: ClusterMember, topic: ClusterTopic, partition: number, baseOffset: number): number {
    const isr = this.watch.states.isrOf(keyOf(topic, partition))
    return this.members.filter((other) => {
      const copy = logOf(other, topic, partition)?.at(baseOffset)
      return other !== member && isr.includes(other.spec.id) && copy && isDurable(copy)
    }).length
  }

  #breakBlock(member: ClusterMember, topic: ClusterTopic, partition: number): void {
    const key = keyOf(topic, partition)
    const stored = logOf(member, topic, partition)?.batches ?? []
    const all = stored.map(inSegment)
    if (all.length === 0 || (this.#changedAtEnd.get(key) ?? member) !== member) return
    const { file, from, to } = this.random.pick(all)
    const page = Math.floor(this.random.between(from, to - 1) / pageBytes)
    const [start, end] = [page * pageBytes, (page + 1) * pageBytes]
    const last = all.findLast((batch) => batch.file === file && batch.from < end)!
    // A write to a part of the block would fail the directory: an append, or a replay of the journal. The journal also
    // has records below the recovery point.
    if (stored.some(({ inSegment: twin }) => twin?.file === file && twin.from < end && start < twin.to)) return
    const safeEnd = Math.min(this.watch.committed.endOf(key), recoveryPointOf(member, topic, partition))
    if (last.nextOffset >= safeEnd || !file.isDurable(start, Math.min(end, file.size))) return
    if (topic.options.minInsyncReplicas < 2 || this.#copiesOf(member, topic, partition, last.baseOffset) < 2) return
    // The node may give up its whole replica.
    this.#changedAtEnd.set(key, member)
    file.unreadable.add(page)
    const block = { member, topic, partition, file, page, baseOffset: last.baseOffset }
    this.#blocks.push(block)
    this.model.counts.unreadableBlocks += 1
    this.model.remark(() => `FAULT unreadable block: ${nameOf(block)}, at byte ${start} of its file`)
  }

  async #changeOn(member: ClusterMember): Promise<void> {
    const { model, random } = this
    const wasUp = member.isUp
    member.holds += 1
    if (wasUp && random.chance(0.3)) member.kill(random.chance(0.5))
    await member.stop().catch((error: unknown) => model.violated(String(error)))
    const topics = this.#topics
    if (member.state === "down" && topics.length > 0)
      for (let left = random.between(1, changesAtOnceMax); left > 0; left--) {
        const topic = random.pick(topics)
        this.#changeIn(member, topic, random.int(topic.partitions))
      }
    member.holds -= 1
    member.start()
  }

  #changeIn(member: ClusterMember, topic: ClusterTopic, partition: number): void {
    const { random, watch } = this
    const key = keyOf(topic, partition)
    const log = logOf(member, topic, partition)
    // Above the recovery point, a start takes damage for an incomplete write.
    const end = Math.min(watch.committed.endOf(key), recoveryPointOf(member, topic, partition))
    const batches = log?.batches.filter(({ nextOffset }) => nextOffset <= end).map(inSegment) ?? []
    if (batches.length === 0) return
    const { file, from, to, baseOffset } = random.pick(batches)
    const isChanged = this.#changes.some(
      (each) => each.topic === topic && each.partition === partition && each.baseOffset === baseOffset,
    )
    if (this.#copiesOf(member, topic, partition, baseOffset) < 2 || isChanged) return
    if (file === batches.at(-1)!.file) {
      // It could become the only in-sync replica before its start. Its offline log would then wait for an operator.
      if (topic.options.minInsyncReplicas < 2 && watch.states.isrOf(key).includes(member.spec.id)) return
      if ((this.#changedAtEnd.get(key) ?? member) !== member) return
      this.#changedAtEnd.set(key, member)
    }
    const written = Buffer.from(file.view(from, to))
    // The checksum does not cover the first bytes.
    const at = from + random.int(random.chance(0.5) ? batchChecksummedFrom : to - from)
    const bit = 1 << random.int(8)
    if (random.chance(0.8)) file.corrupt(at, (byte) => byte ^ bit)
    else for (let each = at; each < Math.min(to, at + zeroedBytesMax); each++) file.corrupt(each, () => 0)
    const change = {
      member,
      topic,
      partition,
      baseOffset,
      file,
      from,
      written,
      changed: Buffer.from(file.view(from, to)),
    }
    if (change.changed.equals(written)) return
    noteChange(change)
    this.#changes.push(change)
    this.model.counts.changedBatches += 1
    this.model.remark(() => `FAULT changed bytes: ${nameOf(change)}, at byte ${at - from} of ${to - from}`)
  }
}

const inSegment = (batch: StoredBatch): StoredBatch => batch.inSegment ?? batch

const logOf = ({ node }: ClusterMember, topic: ClusterTopic, partition: number): StoredLog | undefined =>
  new DiskLogs(node.disk).log(keyOf(topic, partition), topic.name)

/** The lowest one that a power cut could leave. */
function recoveryPointOf({ node }: ClusterMember, topic: ClusterTopic, partition: number): number {
  const name = `${topic.name}-${partition}`
  const points = [...node.disk.names.root.cached.values()].flatMap((directory) => {
    if (!(directory instanceof Folder) || !directory.cached.has(name)) return []
    return [directory.cached, directory.durable].map((names) => {
      const file = names.get(recoveryPointFile)
      return (file instanceof Inode && decodeOffsetCheckpoint(Buffer.from(file.contents()))?.get(name)?.offset) || 0
    })
  })
  return Math.min(...points)
}
