/** Reads what an application has left at the brokers: its offsets, its members, and records of its internal topics. */
import type { Admin } from "../../client/admin/admin.js"
import type { ConsumerRecord } from "../../client/record.js"
import type { ClientCore } from "../../client/core.js"
import { within } from "../../core/env/waiting.js"
import { decodeCommitMetadata } from "../engine/commit-metadata.js"
import { StreamsError } from "../errors.js"
import type { Settings } from "../runtime/options.js"
import { withoutWaiting } from "../../client/options/options.js"

/** The last offsets of one partition that are read to check a codec. */
const sampledOffsets = 32n

export interface Content {
  readonly wasWritten: boolean
  /** It has records that the application will read. */
  readonly isFilled: boolean
  /** Some of these records, with the last value of each key. */
  readonly samples: readonly ConsumerRecord[]
}

export interface EarlierOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
  readonly metadata: string
}

export class EarlierRun {
  readonly #contents = new Map<string, Promise<Content>>()
  #offsets: Promise<readonly EarlierOffset[]> | undefined
  #copies: readonly EarlierOffset[] = []

  constructor(
    readonly client: ClientCore,
    readonly admin: Admin,
    readonly settings: Settings,
    /** The numbers of partitions of all topics. */
    readonly topics: ReadonlyMap<string, number>,
  ) {}

  async offsets(): Promise<EarlierOffset[]> {
    this.#offsets ??= this.admin.listGroupOffsets(this.settings.applicationId)
    return [...(await this.#offsets), ...this.#copies]
  }

  /** These copies replace offsets that have expired. */
  addOffsets(copies: readonly EarlierOffset[]): void {
    this.#copies = copies
  }

  /** Returns a view with the same copies that asks the brokers again. */
  again(): EarlierRun {
    const run = new EarlierRun(this.client, this.admin, this.settings, this.topics)
    run.addOffsets(this.#copies)
    return run
  }

  async #offsetsOf(topic: string): Promise<EarlierOffset[]> {
    return (await this.offsets()).filter((each) => each.topic === topic)
  }

  /** The offsets of a reset have no time. */
  async hasProcessed(topic: string): Promise<boolean> {
    return (await this.#offsetsOf(topic)).some(({ metadata }) => decodeCommitMetadata(metadata).partitionTime >= 0)
  }

  async hasMembers(): Promise<boolean> {
    const [group] = await this.admin.describeGroupDetails([this.settings.applicationId])
    if (group!.error === undefined) return group!.members.length > 0
    if (group!.error.code === "GROUP_ID_NOT_FOUND") return false
    throw group!.error
  }

  /** Reads up to the present end. Errors: StreamsError; those of a consumer. */
  async read(topic: string, partition: number, from?: bigint): Promise<ConsumerRecord[]> {
    const records: ConsumerRecord[] = []
    await this.visit(topic, partition, from, (record) => records.push(record), "read_uncommitted")
    return records
  }

  /** Records of aborted transactions do not count. Errors: as `read`. */
  async hasRecords(topic: string, partition: number): Promise<boolean> {
    let isFound = false
    await this.visit(topic, partition, undefined, () => {
      isFound = true
      return "stop"
    })
    return isFound
  }

  /** Like `read`, but it keeps no records. It ends early if `take` returns "stop". */
  async visit(
    topic: string,
    partition: number,
    from: bigint | undefined,
    take: (record: ConsumerRecord) => unknown,
    isolationLevel: "read_committed" | "read_uncommitted" = "read_committed",
  ): Promise<void> {
    const { taskTimeoutMs } = this.settings
    await using consumer = this.client.consumer(
      withoutWaiting({ partitions: [{ topic, partition }], until: "latest", maxWait: 10, isolationLevel }),
    )
    if (from !== undefined) consumer.seek(topic, partition, from)
    const readAll = async (): Promise<void> => {
      for await (const record of consumer) if (take(record) === "stop") return
    }
    const reading = readAll()
    let hasEnded = false
    await within(
      this.client.cluster.env.timers,
      taskTimeoutMs,
      Promise.allSettled([reading]).then(() => (hasEnded = true)),
    )
    if (!hasEnded)
      throw new StreamsError("TIMED_OUT", `${topic}-${partition} was not read within taskTimeout = ${taskTimeoutMs} ms`)
    await reading
  }

  contentOf(topic: string): Promise<Content> {
    if (!this.#contents.has(topic)) this.#contents.set(topic, this.#inspect(topic, "unprocessed"))
    return this.#contents.get(topic)!
  }

  /** Of one partition, also if the application has processed them. */
  async lastRecordsOf(topic: string): Promise<readonly ConsumerRecord[]> {
    return (await this.#inspect(topic, "all")).samples
  }

  async #bounds(topic: string, at: "earliest" | "latest"): Promise<bigint[]> {
    const queries = Array.from({ length: this.topics.get(topic)! }, (_, partition) => ({ topic, partition, at }))
    return (await this.admin.listOffsets(queries)).map((found) => {
      if (found.error !== undefined) throw found.error
      return found.offset
    })
  }

  async #inspect(topic: string, range: "all" | "unprocessed"): Promise<Content> {
    if (!this.topics.has(topic)) return { wasWritten: false, isFilled: false, samples: [] }
    const [starts, ends, offsets] = await Promise.all([
      this.#bounds(topic, "earliest"),
      this.#bounds(topic, "latest"),
      range === "all" ? [] : this.#offsetsOf(topic),
    ])
    for (const { partition, offset } of offsets) if (offset > starts[partition]!) starts[partition] = offset
    const sizes = ends.map((end, partition) => end - starts[partition]!)
    const size = sizes.reduce((most, each) => (each > most ? each : most))
    const partition = sizes.indexOf(size)
    const from = ends[partition]! - (size < sampledOffsets ? size : sampledOffsets)
    const records = size > 0n ? await this.read(topic, partition, from) : []
    const samples = [...new Map(records.map((record) => [record.key?.toString("latin1"), record])).values()]
    // A single offset may be the marker of a transaction.
    return { wasWritten: ends.some((end) => end > 0n), isFilled: size > 1n || samples.length > 0, samples }
  }
}
