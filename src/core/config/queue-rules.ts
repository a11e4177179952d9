/** Names and reads the settings of a group with the rules of a queue, such as unique jobs or a limit. */

export const ruleSettings = {
  unique: "ottla.queue.unique",
  jobs: "ottla.queue.limit.jobs",
  perMs: "ottla.queue.limit.per.ms",
  concurrency: "ottla.queue.limit.concurrency",
  isPaused: "ottla.queue.paused",
  hasPriorities: "ottla.queue.priorities",
  hasResults: "ottla.queue.results",
} as const

/** How long a job that its workers cannot decode waits for one that can. A rolling deployment fits into this time. */
export const undecodableMinutes = 15

export interface QueueRules {
  /** Which of two waiting jobs with the same key stays. Null: both. */
  readonly unique: "first" | "last" | null
  /** The workers get at most so many jobs within `perMs`. 0: no limit. */
  readonly jobs: number
  readonly perMs: number
  /** The workers have at most so many jobs at once. 0: no limit. */
  readonly concurrency: number
  readonly isPaused: boolean
  /** Jobs start by their priority, and tenants share workers. */
  readonly hasPriorities: boolean
  /** The brokers keep the outcome of each job. It needs `unique`. */
  readonly hasResults: boolean
}

/** Undefined: the queue has none. */
export function queueRulesOf(setting: (name: string) => string | undefined): QueueRules | undefined {
  const text = (rule: keyof QueueRules): string => setting(ruleSettings[rule])?.trim().toLowerCase() ?? ""
  const unique = (["first", "last"] as const).find((each) => each === text("unique")) ?? null
  const rules: QueueRules = {
    unique,
    jobs: Number(text("jobs")),
    perMs: Number(text("perMs")) || 1000,
    concurrency: Number(text("concurrency")),
    isPaused: text("isPaused") === "true",
    hasPriorities: text("hasPriorities") === "true",
    hasResults: unique !== null && text("hasResults") === "true",
  }
  return rules.unique !== null || rules.isPaused || rules.hasPriorities || hasLimit(rules) ? rules : undefined
}

export const hasLimit = (rules: QueueRules | undefined): boolean =>
  rules !== undefined && rules.jobs + rules.concurrency > 0

/** One leader applies the limit, so it must have all jobs. */
export const limitNeeds = "a queue with a limit needs one topic with one partition"

const units = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1000],
  ["ms", 1],
] as const

export function rulesText({
  unique,
  jobs,
  perMs,
  concurrency,
  isPaused,
  hasPriorities,
  hasResults,
}: QueueRules): string {
  const [unit, unitMs] = units.find(([, ms]) => perMs % ms === 0)!
  const parts = [
    isPaused && "paused",
    unique && `unique ${unique}`,
    hasPriorities && "priorities",
    hasResults && "results",
    jobs > 0 && `${jobs} per ${perMs / unitMs}${unit}`,
    concurrency > 0 && `${concurrency} at once`,
  ]
  return parts.filter(Boolean).join(", ")
}
