/**
 * Defines and reads what a runner stores in the mirror's own compacted topic.
 *
 * Partition 0 has the progress and the reports, which commands read. Partition 1 has the pages of runs.
 */
import type { MirrorDescription, MirrorState, MirrorTask } from "../client/admin/mirror-types.js"
import type { Definition } from "./registry.js"
import type { Side } from "./side.js"

export const stateTopicOf = ({ name, id }: Definition): string => `__ottla-mirror-${name}-${id}`
/** It is the same for all runners of a mirror, so that a new one fences the one before. */
export const transactionalIdOf = ({ name, id }: Definition): string => `ottla-mirror-${name}-${id}`
export const progressPartition = 0
export const runsPartition = 1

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
      ({ key, value, offset }) => {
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

  /** Returns the pages by the key of their progress and their number. */
  async readPages(end: number): Promise<Map<string, Map<number, string>>> {
    const found = new Map<string, Map<number, string>>()
    await this.side.scan(
      { topic: this.topic, partition: runsPartition },
      0,
      ({ key, value }) => {
        const [, owner, number] = /^(.+) (\d+)$/.exec(String(key)) ?? []
        if (owner === undefined) return
        const pages = found.get(owner) ?? new Map<number, string>()
        if (value === null) pages.delete(Number(number))
        else found.set(owner, pages.set(Number(number), value.toString("latin1")))
      },
      end,
    )
    return found
  }
}
