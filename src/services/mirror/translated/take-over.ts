/**
 * Reads how far MirrorMaker 2 has copied, so that a mirror continues there.
 *
 * Kafka Connect stores the offset of the last copied record. Offset syncs name single records, so an offset between two
 * of them translates to the record after the first: consumers repeat some records and skip none.
 */
import { nameOf } from "../../../client/cluster/routing.js"
import { ConfigError } from "../../../client/errors.js"
import type { Link } from "./link.js"
import { offsetSyncOf, offsetSyncsTopic } from "./mirror-maker.js"
import { hasAt, lastRecord, type Pair, type Placement } from "./placement.js"
import type { Run } from "./runs.js"
import { all } from "./side.js"

/** The newest are kept. Compaction leaves far fewer. */
const syncsPerPartitionMax = 10_000

/** Whether a worker of MirrorMaker 2 is a member of its group. */
export async function isMirrorMakerRunning({ destination, settings }: Link): Promise<boolean> {
  const group = (await destination.admin.listGroups()).find(({ groupId }) => groupId === settings.takeOver.group)
  return group !== undefined && !["empty", "dead"].includes(group.state.toLowerCase())
}

function parsed(bytes: Buffer | null): unknown {
  try {
    return JSON.parse(String(bytes))
  } catch {
    // Connect's topic also has the records of other connectors.
    return null
  }
}

export class TakeOver {
  readonly #offsets = new Map<string, number>()
  readonly #syncs = new Map<string, Run[]>()

  constructor(private readonly link: Link) {}

  /** Errors: ConfigError if MirrorMaker 2 has no offsets under these names; those of the client. */
  async read(): Promise<void> {
    const { source, destination, settings } = this.link
    const { naming } = settings
    const { offsetsTopic: topic } = settings.takeOver
    if (!(await destination.exists(topic)))
      throw new ConfigError(
        `the destination has no topic ${topic} with the offsets of MirrorMaker 2. Set mirror.source.alias or mirror.takeover.offsets.topic`,
      )
    const [described] = all(await destination.admin.describeTopics([topic]))
    const partitions = described!.partitions.map(({ partition }) => ({ topic, partition }))
    const ends = all(await destination.admin.listOffsets(partitions))
    for (const { offset: end, ...at } of ends)
      await destination.scan(at, 0, ({ key, value }) => this.#takeOffset(parsed(key), parsed(value)), Number(end))
    const places = [
      [source, offsetSyncsTopic(naming, naming.targetAlias)],
      [destination, offsetSyncsTopic(naming, naming.sourceAlias)],
    ] as const
    for (const [side, name] of places) {
      if (this.#syncs.size > 0 || !(await side.exists(name))) continue
      await side.scan({ topic: name, partition: 0 }, 0, ({ key, value }) => key && value && this.#takeSync(key, value))
    }
  }

  #takeOffset(key: unknown, value: unknown): void {
    const { cluster, topic, partition } = Object(Array.isArray(key) ? key[1] : null)
    if (cluster !== this.link.settings.naming.sourceAlias || typeof topic !== "string") return
    const { offset } = Object(value)
    if (typeof offset === "number") this.#offsets.set(nameOf({ topic, partition }), offset)
    else this.#offsets.delete(nameOf({ topic, partition }))
  }

  #takeSync(key: Buffer, value: Buffer): void {
    const sync = offsetSyncOf({ key, value })
    const runs = this.#syncs.get(nameOf(sync)) ?? []
    // MirrorMaker 2 goes back after a crash.
    while (runs.length > 0 && (runs.at(-1)!.source >= sync.upstream || runs.at(-1)!.destination >= sync.downstream))
      runs.pop()
    runs.push({ source: sync.upstream, destination: sync.downstream, count: 1 })
    if (runs.length > 2 * syncsPerPartitionMax) runs.splice(0, syncsPerPartitionMax)
    this.#syncs.set(nameOf(sync), runs)
  }

  /** Undefined: MirrorMaker 2 has stored nothing about the partition, or has copied it into another topic. */
  async place(pair: Pair): Promise<Placement | undefined> {
    const { source, destination } = pair
    const [offset, syncs] = [this.#offsets.get(nameOf(source)), this.#syncs.get(nameOf(source))]
    if ((offset === undefined && syncs === undefined) || destination.end === 0) return undefined
    const next = offset === undefined ? source.start : offset + 1
    const last = await lastRecord(this.link.destination, destination)
    const isClean = last === undefined || next <= source.start || (await hasAt(this.link, pair, next - 1, last))
    const known = (syncs ?? []).filter((run) => run.source < next && run.destination < destination.end)
    return {
      next,
      runs: [
        { source: 0, destination: 0, count: 0 },
        ...known,
        { source: next, destination: destination.end, count: 0 },
      ],
      note:
        isClean && (offset !== undefined || last === undefined)
          ? undefined
          : `MirrorMaker 2 had not stored its last progress, so some records from offset ${next} of the source on may be in the destination twice`,
    }
  }
}
