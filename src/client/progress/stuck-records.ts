/** Names the records that a reader does not finish, in its log and in its status. */
import type { Env, Timer } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import type { Status, StuckRecord } from "../status.js"

/** A record that the program has got and not finished. For a batch, it is the first unfinished record. */
export interface RecordInWork {
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
  /** In monotonic time. */
  readonly sinceMs: number
  /** Why its last attempt has failed. */
  readonly error?: string | undefined
}

/** A record is stuck after this time, or as soon as an attempt has failed. */
export const stuckMs = 30_000
const lookIntervalMs = 5_000
const namedMax = 10
/** The time between warnings doubles up to this limit, because some programs need minutes for each record. */
const warningGapMsMax = 900_000

export const placeText = ({ topic, partition, offset }: RecordInWork | StuckRecord): string =>
  `offset ${offset} of ${topic}-${partition}`

export class StuckRecords {
  #timer: Timer | undefined
  #isEnded = false
  #warnings = 0
  #quietUntilMs = 0
  /** Records that have begun until this time were in a warning. */
  #reportedMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly env: Env,
    private readonly groupId: string,
    private readonly inWork: () => readonly RecordInWork[],
    /** Called at intervals while records are stuck. */
    private readonly onStuck?: (records: readonly RecordInWork[]) => void,
  ) {}

  /** The program has got records. */
  watch(): void {
    if (this.#timer === undefined && !this.#isEnded) this.#timer = this.env.timers.after(lookIntervalMs, this.#look)
  }

  readonly #look = (): void => {
    this.#timer = undefined
    const all = this.inWork()
    if (all.length > 0) this.watch()
    const nowMs = this.env.clock.monotonicMs()
    const stuck = stuckAmong(all, nowMs)
    if (stuck.length > 0) this.onStuck?.(stuck)
    // A failure has its own line in the log.
    const first = stuck.find(({ sinceMs, error }) => error === undefined && sinceMs > this.#reportedMs)
    if (first === undefined || nowMs < this.#quietUntilMs) return
    this.#reportedMs = nowMs - stuckMs
    this.#quietUntilMs = nowMs + backoffMs(++this.#warnings, stuckMs, warningGapMsMax)
    const record = described(first, nowMs)
    this.env.log.log("warn", reasonOf(record, stuck.length), { groupId: this.groupId, ...record })
  }

  /**
   * Adds the stuck records to the status of the reader. They do not change `ready`: the other partitions continue, and
   * another process would meet the same record.
   */
  addTo(status: Status): Status {
    const nowMs = this.env.clock.monotonicMs()
    const all = stuckAmong(this.inWork(), nowMs)
    if (all.length === 0) return status
    const stuck = all.slice(0, namedMax).map((each) => described(each, nowMs))
    if (status.state !== "working") return { ...status, stuck }
    const failing = stuck.find(({ error, forMs }) => error !== undefined && forMs >= stuckMs)
    const state = failing === undefined ? "working" : "waiting"
    return { ...status, state, reason: reasonOf(failing ?? stuck[0]!, all.length), stuck }
  }

  end(): void {
    this.#isEnded = true
    this.#timer?.cancel()
  }
}

/** Oldest first. */
const stuckAmong = (records: readonly RecordInWork[], nowMs: number): RecordInWork[] =>
  records
    .filter(({ sinceMs, error }) => error !== undefined || nowMs - sinceMs >= stuckMs)
    .sort((a, b) => a.sinceMs - b.sinceMs)

function described({ topic, partition, offset, sinceMs, error }: RecordInWork, nowMs: number): StuckRecord {
  const forMs = Math.round(nowMs - sinceMs)
  return { topic, partition, offset: Number(offset), forMs, ...(error !== undefined && { error }) }
}

function reasonOf(record: StuckRecord, count: number): string {
  const what = `the record at ${placeText(record)}${count > 1 ? ` (and ${count - 1} more)` : ""}`
  if (record.error !== undefined) return `${what} has failed and is tried again: ${record.error}`
  return `the program has not finished ${what} in ${Math.round(record.forMs / 1000)} s`
}
