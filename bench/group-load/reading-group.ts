/**
 * Reads a whole topic as the only member of a consumer group, which sends heartbeats and commits its offsets.
 *
 * Like Kafka's consumer, it has one connection for fetches and one for the coordinator. It decodes only batch headers.
 */
import { WireClient } from "../../verify/harness/wire-client.js"
import { visitBatches } from "../fetched-batches.js"
import { host } from "../systems.js"
import { checkCommitAnswer, commitRequest } from "./commits.js"
import { ConsumerMember } from "./consumer-members.js"
import { pause } from "./coordinator.js"
import type { ReadingTask } from "./tasks.js"

/** The defaults of Kafka's consumer. */
const fetchLimits = { maxWaitMs: 500, minBytes: 1, partitionMaxBytes: 1 << 20 }
/** Shorter than the default of 5 s, so that every measurement contains commits. */
const commitEveryMs = 1000
const askAgainMs = 10
const joinTimeoutMs = 60_000
/** The reader fails if no record arrives for this time. */
const silenceMsMax = 120_000

export class ReadingGroup {
  /** The next offset of each partition. */
  readonly #offsets: number[]
  /** The last periodic commit. If it fails, the unhandled rejection ends the process. */
  #committed: Promise<void> = Promise.resolve()

  private constructor(
    private readonly task: ReadingTask,
    private readonly member: ConsumerMember,
    private readonly coordinator: WireClient,
    private readonly fetcher: WireClient,
  ) {
    this.#offsets = Array.from({ length: task.partitions }, () => 0)
  }

  /** Resolves when the member of each group has all partitions. */
  static joinAll(task: ReadingTask): Promise<ReadingGroup[]> {
    const join = async (_: unknown, index: number): Promise<ReadingGroup> => {
      const member = new ConsumerMember(`${task.topic}.${index}`, task.topic)
      const coordinator = await WireClient.connect({ host, port: task.port })
      for (const deadlineMs = performance.now() + joinTimeoutMs; member.partitions < task.partitions;) {
        if (performance.now() > deadlineMs) throw new Error(`${member.groupId} does not get its partitions`)
        await member.beat(coordinator)
        await pause(askAgainMs)
      }
      return new ReadingGroup(
        task,
        member,
        coordinator,
        await WireClient.connect({ host, port: task.port }, { reuseFrames: true }),
      )
    }
    return Promise.all(Array.from({ length: task.groups }, join))
  }

  /** Reads until the topic has given `records` records. `visit` gets each batch. */
  async read(records: number, visit: (bytes: Buffer, at: number, end: number) => void): Promise<void> {
    const offsets = this.#offsets
    const committing = setInterval(() => {
      this.#committed = this.#committed.then(() => this.#commit())
    }, commitEveryMs)
    for (let count = 0, heardMs = performance.now(); count < records;) {
      const positions = offsets.map((offset, partition) => ({ partition, offset }))
      for (const { partition, records: bytes } of await this.fetcher.fetchAll(this.task.topic, positions, fetchLimits))
        offsets[partition] = visitBatches(bytes, visit) ?? offsets[partition]!
      const before = count
      count = offsets.reduce((sum, offset) => sum + offset)
      if (count > before) heardMs = performance.now()
      else if (performance.now() - heardMs > silenceMsMax) throw new Error(`only ${count} of ${records} records came`)
    }
    clearInterval(committing)
  }

  /** Commits for the last time and leaves the group. */
  async leave(): Promise<void> {
    await this.#committed
    await this.#commit()
    await this.member.leave(this.coordinator)
  }

  async #commit(): Promise<void> {
    const { member, coordinator } = this
    await member.beat(coordinator)
    const partitions = this.#offsets.map((_, partition) => partition)
    const offsetOf = (partition: number) => this.#offsets[partition]!
    const request = commitRequest(member.groupId, member.memberId, member.epoch, this.task.topic, partitions, offsetOf)
    checkCommitAnswer(await coordinator.requestEncoded([request]))
  }
}
