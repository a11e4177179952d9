/**
 * Judges unique jobs, limits and schedules by plain lists of what was sent and what has run.
 *
 * All times are those of the world. A worker that is paused or cut off can start a job after its lock has ended. So
 * the rules about order and limits count only if no such fault was drawn.
 */
import { ViolationError } from "../../history.js"

export interface Request {
  readonly id: number
  readonly key: string
  readonly kind: "job" | "tombstone" | "aborted"
  readonly sentMs: number
  /** No worker gets it before this time. */
  readonly dueMs: number
  readonly storedMs: number
}

export interface JobRun {
  readonly id: number
  readonly startMs: number
  /** Undefined: its worker has crashed. */
  endMs?: number
  /** It has succeeded, or has failed without a further attempt. */
  isFinal?: boolean
}

export interface Rules {
  readonly unique: "first" | "last"
  readonly limit: { readonly jobs: number; readonly per: number; readonly concurrency: number } | false
  readonly isPunctual: boolean
}

/** The clocks of brokers differ, and a response takes time. */
const toleranceMs = 150

function expect(isSo: boolean, what: string, facts: unknown): void {
  if (!isSo) throw new ViolationError(`${what}: ${JSON.stringify(facts)}`)
}

function judgeKey({ unique, isPunctual }: Rules, requests: readonly Request[], all: readonly JobRun[]): void {
  const runs = all.filter(({ id }) => requests.some((each) => each.id === id))
  const facts = { requests, runs }
  const hasRun = ({ id }: Request): boolean => runs.some((run) => run.id === id)
  const last = requests.at(-1)!
  const since = requests.slice(requests.findLastIndex(({ kind }) => kind === "tombstone") + 1)
  const serves = ({ id, isFinal, startMs }: JobRun): boolean =>
    isFinal === true &&
    (id === last.id || (unique === "first" && since.some((each) => each.id === id) && startMs >= last.sentMs))
  expect(last.kind === "tombstone" || runs.some(serves), "the last request of a key is lost", facts)
  for (const [at, request] of requests.entries()) {
    if (request.kind !== "job" || !hasRun(request)) continue
    for (const later of requests.slice(at + 1).filter(({ storedMs }) => storedMs + toleranceMs < request.dueMs)) {
      expect(later.kind !== "tombstone", `job ${request.id} has started although it was cancelled`, facts)
      expect(unique === "first" && !hasRun(later), `job ${request.id} has waited together with ${later.id}`, facts)
    }
  }
  for (const [at, { startMs }] of isPunctual ? runs.entries() : [])
    expect(startMs >= (runs[at - 1]?.endMs ?? 0), "two jobs of a key have run at the same time", facts)
}

/** Both lists are in the order of time. Errors: ViolationError. */
export function judgeJobs(rules: Rules, requests: readonly Request[], runs: readonly JobRun[]): void {
  for (const run of runs) expect(requests[run.id]?.kind === "job", "a record that is no job has run", run)
  const stored = requests.filter(({ kind }) => kind !== "aborted")
  for (const key of new Set(stored.map((each) => each.key)))
    judgeKey(
      rules,
      stored.filter((each) => each.key === key),
      runs,
    )
  const { limit, isPunctual } = rules
  if (limit === false || !isPunctual) return
  for (const [at, { startMs }] of runs.entries()) {
    const running = runs.slice(0, at).filter(({ endMs = 0 }) => endMs > startMs)
    expect(running.length < limit.concurrency, "too many jobs have run at once", running)
    expect(at < limit.jobs || startMs - runs[at - limit.jobs]!.startMs >= limit.per, "too many jobs have started", runs)
  }
}

/** `dead`, `redriven`: the ids of the jobs with letters, and of those that were sent back. Errors: ViolationError. */
export function judgeRedrive(
  { unique }: Rules,
  requests: readonly Request[],
  dead: ReadonlySet<number>,
  redriven: ReadonlySet<number>,
): void {
  for (const key of new Set(requests.map((each) => each.key))) {
    const own = requests.filter((each) => each.key === key && each.kind !== "aborted")
    const since = own.slice(unique === "last" ? -1 : own.findLastIndex(({ kind }) => kind === "tombstone") + 1)
    const [due, sent] = [since.filter(({ id }) => dead.has(id)), own.filter(({ id }) => redriven.has(id))]
    const facts = { requests: own, dead: [...dead], redriven: [...redriven] }
    const isCurrent = sent.length <= 1 && sent.every((each) => due.includes(each))
    expect(isCurrent, "a redrive has sent a replaced or cancelled job", facts)
    expect(due.length === 0 || sent.length > 0, "a redrive has lost the job of a key", facts)
  }
}

/** It ticks at each multiple of `seconds`. An instance has surely run it between the wall times `from` and `to`. */
export interface TickRule {
  readonly seconds: number
  readonly from?: number
  readonly to?: number
}

/** An instance needs this time to start, or to send a tick. */
const tickToleranceMs = 1000

/** `ticks`: the planned times of one schedule. Errors: ViolationError. */
export function judgeTicks(ticks: readonly number[], rules: readonly TickRule[], isComplete: boolean): void {
  const rulesAt = (ms: number): TickRule[] => rules.filter(({ seconds }) => ms % (seconds * 1000) === 0)
  for (const [at, ms] of ticks.entries()) {
    expect(ms > (ticks[at - 1] ?? 0), "a tick is doubled", ticks)
    expect(rulesAt(ms).length > 0, "no rule has a tick", { ms, ticks })
  }
  for (let ms = ticks[0]!; isComplete && ms < ticks.at(-1)!; ms += 1000) {
    const isRun = ({ from = 0, to = Number.POSITIVE_INFINITY }: TickRule): boolean =>
      ms > from + tickToleranceMs && ms < to - tickToleranceMs
    expect(!rulesAt(ms).some(isRun) || ticks.includes(ms), "a tick is missing", { ms, ticks })
  }
}
