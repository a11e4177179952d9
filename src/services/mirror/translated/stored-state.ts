/**
 * Defines and reads what a runner stores in the mirror's own compacted topic.
 *
 * Partition 0 has the progress and the reports, which commands read. Partition 1 has the pages of runs.
 */
import type { MirrorDescription, MirrorState, MirrorTask } from "../../../client/admin/mirror-types.js"
import type { ConsumerRecord } from "../../../client/record.js"
import type { Definition } from "./registry.js"
import type { Side } from "./side.js"

export const stateTopicOf = ({ name, id }: Definition): string => `__ottla-mirror-${name}-${id}`
/** It is the same for all runners of a mirror, so that a new one fences the one before. */
export const transactionalIdOf = ({ name, id }: Definition): string => `ottla-mirror-${name}-${id}`
export const progressPartition = 0
export const runsPartition = 1
/** A record with this header counts only at the offset that the header names. See `state-writer.ts`. */
export const expectedOffsetHeader = "offset"

export type Entries = (readonly [key: string, value: Buffer | null])[]
export const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value))

const counts = ({ headers, offset }: ConsumerRecord): boolean =>
  headers.every(({ key, value }) => key !== expectedOffsetHeader || String(value) === String(offset))

/** A runner writes its record this often. */
export const reportEveryMs = 1000
/** After this time without a record, a runner counts as gone. */
export const silenceMsMax = 5000

export interface Failure {
  readonly reason: string
  /** Where `recover` continues. "anew": as with a new topic. Default: at the same offset. */
  readonly resumeAt?: number | "anew"
  /** The id of the topic that `recover` continues with. */
  readonly sourceId?: string
  /** The offsets of the copied records are no longer valid. */
  readonly forgetsRuns?: boolean
}

/** Times are milliseconds since 1970. */
export interface Progress {
  readonly sourceTopic: string
  readonly partition: number
  readonly topic: string
  sourceId: string
  readonly destinationId: string
  /** The committed records of the source below this offset are in the destination. */
  next: number
  /** Leader epoch of the source's batch before `next`. -1: unknown. */
  epoch: number
  /** Leader epoch of the destination at about the last write. */
  destinationEpoch?: number
  sourceEnd: number | null
  /** When the destination last had everything. Null: now. */
  completeMs: number | null
  state: MirrorState
  /** Orders with lower numbers were known when the state began. */
  stateSince: number
  failure: Failure | null
  /** Why it does not advance at the moment. */
  problem: string | null
  /** Records that are missing or surplus for ever. `recover` clears it. */
  loss: { readonly text: string; readonly since: number } | null
  /**
   * The source lacked some offsets below `sourceEnd`, while the copy was up to `lagMs` behind. They may have been
   * tombstones. See `missed-deletions.ts`.
   */
  gap?: { readonly sourceEnd: number; readonly lagMs: number } | undefined
}

export interface RunnerReport {
  /** Null: the runner has ended. */
  readonly runner: string | null
  readonly timeMs: number
  /** Orders with lower numbers have taken effect for the known partitions. */
  readonly applied: number
  /** For orders with lower numbers, the topics have been looked for. */
  readonly discovered: number
  /** Why the source does not respond. */
  readonly sourceProblem: string | null
  readonly tasks: readonly (Pick<MirrorTask, "task" | "problem"> & { readonly successMs: number | null })[]
}

export type Skipped = MirrorDescription["skipped"]

export const keys = {
  runner: "runner",
  skipped: "skipped",
  progress: (sourceTopic: string, partition: number): string => `${sourceTopic} ${partition}`,
  page: (progressKey: string, number: number): string => `${progressKey} ${number}`,
}

export class StoredState {
  readonly progress = new Map<string, Progress>()
  report: RunnerReport | undefined
  /** Offset of the report. */
  reportOffset = -1
  skipped: Skipped = []
  /** Keys whose last record does not count. */
  readonly #covered = new Set<string>()
  #next = 0

  constructor(
    private readonly side: Side,
    private readonly topic: string,
  ) {}

  /** Reads the new records: at least up to `end`, by default up to an open transaction. */
  async read(end?: number): Promise<void> {
    const at = { topic: this.topic, partition: progressPartition }
    const latest = new Map<string, Buffer | null>()
    let { reportOffset } = this
    const next = await this.side.scan(
      at,
      this.#next,
      (record) => {
        const { key, value, offset } = record
        if (!counts(record)) return void this.#covered.add(String(key))
        this.#covered.delete(String(key))
        // A view would keep the whole response in memory.
        latest.set(String(key), value && Buffer.from(value))
        if (String(key) === keys.runner) reportOffset = Number(offset)
      },
      end,
    )
    for (const [key, value] of latest) {
      if (value === null) this.progress.delete(key)
      else if (key === keys.runner) this.report = JSON.parse(String(value))
      else if (key === keys.skipped) this.skipped = JSON.parse(String(value))
      else this.progress.set(key, JSON.parse(String(value)))
    }
    this.#next = next
    this.reportOffset = reportOffset
  }

  /** The progress that is followed by a record with its key that does not count. */
  get covered(): Entries {
    return [...this.#covered].flatMap((key) => (this.progress.has(key) ? [[key, json(this.progress.get(key))]] : []))
  }

  /** `found`: the pages by the key of their progress and their number. `covered`: as for the progress. */
  async readPages(end: number): Promise<{ found: Map<string, Map<number, string>>; covered: Entries }> {
    const found = new Map<string, Map<number, string>>()
    const covered = new Map<string, Buffer | null>()
    await this.side.scan(
      { topic: this.topic, partition: runsPartition },
      0,
      (record) => {
        const { value } = record
        const [key, owner, number] = /^(.+) (\d+)$/.exec(String(record.key)) ?? []
        if (key === undefined || owner === undefined) return
        const pages = found.get(owner) ?? new Map<number, string>()
        const before = pages.get(Number(number))
        if (!counts(record)) return void covered.set(key, before === undefined ? null : Buffer.from(before, "latin1"))
        covered.delete(key)
        if (value === null) pages.delete(Number(number))
        else found.set(owner, pages.set(Number(number), value.toString("latin1")))
      },
      end,
    )
    return { found, covered: [...covered] }
  }
}
