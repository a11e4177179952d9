/**
 * Tells all work that removes data by a setting whether this node has the present settings.
 *
 * A node that starts, is cut off or catches up has outdated metadata, and a deletion cannot be undone. What was decided
 * earlier needs no setting and does not ask: the removal of files below a log's start offset, and of deleted topics.
 */
import type { Env, Timer } from "../../../core/env/env.js"
import type { RecurringWork } from "../recurring-work.js"

/** Shorter waits are not logged, because each election of a controller can cause one. */
export const silentWaitMs = 3000

interface NamedLog {
  readonly topic: string
  readonly partition: number
  readonly path: string
}

export interface MetadataKnowledge {
  /** Why the metadata of this node may be outdated. Undefined: it is current. */
  doubt(): string | undefined
  /** Whether the log has its topic's settings. Other logs have defaults, or an old copy such as that of a backup. */
  isServed(log: NamedLog): boolean
  /** The names of the log's settings that are a copy of settings which may have changed. Default: none. */
  unconfirmed?(log: NamedLog): readonly string[]
}

/** The settings by which retention and compaction remove records. */
export const retentionSettings: readonly string[] = ["retention.ms", "retention.bytes"]
export const compactionSettings: readonly string[] = ["cleanup.policy", "min.compaction.lag.ms", "delete.retention.ms"]

/** For logs whose settings do not come from a cluster. */
export const fixedSettings: MetadataKnowledge = { doubt: () => undefined, isServed: () => true }

export class CleanupGate {
  readonly #waiting = new Set<() => void>()
  /** Defined from the first refusal until the gate opens. */
  #warning: Timer | undefined
  #hasWarned = false

  constructor(
    private readonly env: Pick<Env, "timers" | "log">,
    private readonly knowledge: MetadataKnowledge,
  ) {}

  get isOpen(): boolean {
    return this.knowledge.doubt() === undefined
  }

  isOpenFor(log: NamedLog): boolean {
    return this.isOpen && this.knowledge.isServed(log)
  }

  /** Whether none of these settings of the log is an old copy, as in a mirror whose source is away. */
  confirms(log: NamedLog, ...settings: readonly string[]): boolean {
    return !this.knowledge.unconfirmed?.(log).some((name) => settings.includes(name))
  }

  /** Returns whether the gate is open. If not, `retry` is called once when it opens. */
  passes(retry: () => void): boolean {
    if (this.isOpen) return true
    this.#waiting.add(retry)
    this.#warning ??= this.env.timers.after(silentWaitMs, () => this.#warn())
    return false
  }

  /** Returns `task` for `work.every`. The runs that find the gate closed become one run when it opens. */
  guard(work: RecurringWork, task: () => Promise<unknown>): () => Promise<unknown> {
    const retry = (): void => work.soon(guarded)
    const guarded = async (): Promise<unknown> => this.passes(retry) && task()
    return guarded
  }

  /** The node has applied metadata, or heard from the controller. */
  look(): void {
    if (this.#warning === undefined || !this.isOpen) return
    if (this.#hasWarned) this.env.log.log("info", "cleanup continues: this node has the present settings")
    const waiting = [...this.#waiting]
    this.forgetWaiting()
    for (const retry of waiting) retry()
  }

  forgetWaiting(): void {
    this.#warning?.cancel()
    this.#warning = undefined
    this.#hasWarned = false
    this.#waiting.clear()
  }

  #warn(): void {
    this.look()
    if (this.#warning === undefined) return
    this.#hasWarned = true
    const message = "cleanup waits until this node knows the present settings: retention and compaction remove nothing"
    const remedy = "check that a majority of controllers can be reached, and that the disk has room for the metadata"
    this.env.log.log("warn", message, { reason: this.knowledge.doubt(), remedy })
  }
}
