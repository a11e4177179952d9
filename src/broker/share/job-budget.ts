/**
 * Divides the memory that a broker has for the keys, the priorities and the outcomes of jobs.
 *
 * Each queue has an equal part, which its holders divide equally. A holder can use the room that others leave free, and
 * gives it back when they need it.
 */
import { shellWord } from "../../core/base/shell-word.js"
import type { Env } from "../../core/env/env.js"
import { Budget, mebibytes } from "../../core/observe/budget.js"
import { type Condition, namedGroups } from "../../core/observe/conditions.js"
import type { Samples } from "../../core/observe/exposition.js"
import { RareWarning } from "../../core/observe/rare-warning.js"

export const budgetSetting = "ottla.queue.unique.keys.max"
/** The setting counts jobs of this size. */
export const bytesPerJob = 512
/** Holders are asked for room again when the use has grown by this share of the budget. */
const askingStepShare = 1 / 32

const remedy = `add workers, give the node more memory and heap, or raise ${budgetSetting}`

/** The jobs of a share partition, or the index of a results topic. */
export interface BudgetHolder {
  readonly groupId: string
  /** It could use more room than it has. */
  readonly wantsMore: boolean
  /** The jobs that it has only in the log. */
  readonly asideJobs: number
  /** What is slow because of the budget. */
  readonly slowness: string | undefined
  /** It must go down to its target soon. The call can come in the middle of another holder's change. */
  shrink(): void
}

export class BudgetShare {
  bytes = 0
  #hasLeft = false

  constructor(
    private readonly budget: JobBudget,
    readonly holder: BudgetHolder,
  ) {}

  /** It may grow to so many bytes now. */
  get limit(): number {
    return Math.max(this.budget.partOf(this), this.budget.max - this.budget.used + this.bytes)
  }

  /** What it can keep if all holders that want more divide the free room. The time grows with their number. */
  target(): number {
    return this.budget.targetOf(this)
  }

  /** A negative number frees room. */
  add(bytes: number): void {
    if (this.#hasLeft) return
    this.bytes += bytes
    this.budget.add(bytes)
  }

  leave(): void {
    this.add(-this.bytes)
    this.#hasLeft = true
    this.budget.remove(this)
  }
}

export class JobBudget {
  used = 0
  max = 0
  readonly #queues = new Map<string, Set<BudgetShare>>()
  readonly #report: Budget
  readonly #warning: RareWarning
  /** The lowest use since holders were asked for room. */
  #usedWhenAsked = 0

  constructor(
    env: Pick<Env, "clock" | "log">,
    private readonly readMax: () => number,
  ) {
    this.#warning = new RareWarning(env, "a queue has more jobs than its part of the memory holds, so it is slower")
    const figures = { used: () => this.used, limit: readMax }
    this.#report = new Budget(env, { name: "jobs", kind: "queue-memory", what: "for jobs", remedy, ...figures })
  }

  join(holder: BudgetHolder): BudgetShare {
    const share = new BudgetShare(this, holder)
    this.#queues.getOrInsertComputed(holder.groupId, () => new Set()).add(share)
    this.max = this.readMax()
    return share
  }

  /** The setting may have changed. */
  follow(): void {
    const before = this.max
    if (this.#queues.size > 0) this.max = this.readMax()
    if (this.max < before) this.#askForRoom()
  }

  /** A holder has begun to keep jobs only in the log. */
  warn(fields: { groupId: string; topic: string; partition: number }): void {
    this.#warning.log({ ...fields, budgetMiB: mebibytes(this.max), remedy })
  }

  /** Names each queue that is slower, with one of its holders. */
  conditions(): Condition[] {
    const slowOf = ([groupId, shares]: [string, Set<BudgetShare>]): Condition[] => {
      const slowness = [...shares].find(({ holder }) => holder.slowness !== undefined)?.holder.slowness
      if (slowness === undefined) return []
      const use = `it has ${mebibytes(bytesOf(shares))} of the ${mebibytes(this.max)} MiB for jobs`
      const text = `the queue ${groupId} is slower, because ${slowness}; ${use}`
      const explain = `ottla group explain ${shellWord(groupId)}`
      return [{ kind: "queue-memory", level: "reached", text, remedy: `${remedy} (${explain})` }]
    }
    return namedGroups([...this.#queues].flatMap(slowOf))
  }

  collect(samples: Samples): void {
    this.#report.collect(samples)
    for (const [group, shares] of this.#queues) {
      const asideJobs = shares.values().reduce((sum, { holder }) => sum + holder.asideJobs, 0)
      samples.add("ottla_share_budget_bytes", bytesOf(shares), { group })
      samples.add("ottla_share_jobs_beyond_budget", asideJobs, { group })
    }
  }

  /** The bytes that no other holder can take from it. */
  partOf({ holder }: BudgetShare): number {
    return this.max / Math.max(1, this.#queues.size * (this.#queues.get(holder.groupId)?.size ?? 1))
  }

  targetOf(share: BudgetShare): number {
    const own = this.partOf(share)
    let [free, parts] = [this.max, own]
    for (const other of this.#shares())
      if (other === share) continue
      else if (other.holder.wantsMore) parts += this.partOf(other)
      else free -= other.bytes
    return parts === 0 ? 0 : Math.max(own, (free * own) / parts)
  }

  add(bytes: number): void {
    this.used += bytes
    if (bytes < 0) this.#usedWhenAsked = Math.min(this.#usedWhenAsked, this.used)
    else if (this.used > this.max && this.used > this.#usedWhenAsked + this.max * askingStepShare) this.#askForRoom()
  }

  remove(share: BudgetShare): void {
    const { groupId } = share.holder
    this.#queues.get(groupId)?.delete(share)
    if (this.#queues.get(groupId)?.size === 0) this.#queues.delete(groupId)
  }

  #askForRoom(): void {
    this.#usedWhenAsked = this.used
    for (const share of this.#shares())
      if (share.bytes > this.partOf(share) && share.bytes > share.target()) share.holder.shrink()
  }

  *#shares(): Generator<BudgetShare> {
    for (const shares of this.#queues.values()) yield* shares
  }
}

const bytesOf = (shares: ReadonlySet<BudgetShare>): number => shares.values().reduce((sum, { bytes }) => sum + bytes, 0)
