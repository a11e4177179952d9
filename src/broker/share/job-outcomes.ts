/**
 * Finds the outcomes of keys for `job-states.ts`, and replaces those whose jobs a redrive has sent back.
 *
 * Invariant: an outcome that a redrive may have outdated is read after its jobs were found to be stored as finished.
 */
import type { Refusal } from "./delivery-window.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { type FoundOutcome, type OutcomeStore, sourceOf, type WantedOutcome } from "./outcome-contract.js"
import type { FoundRedriven, RedrivenJob, RedrivenJobs } from "./redriven-jobs.js"

export interface OutcomeSources {
  readonly outcomes: OutcomeStore
  /** The jobs that redrives have appended to this partition. */
  readonly appended: RedrivenJobs
}

/** A dead letter is kept longer than its outcome, and the job of a redrive stores its outcome before it is finished. */
const mayBeRedriven = (found: FoundOutcome): boolean =>
  typeof found === "string" ? found !== "again" : found.ending === "failed" || found.redriven >= 0

export async function findOutcomes(
  { groupId, partition }: LoadedPartition,
  { outcomes, appended }: OutcomeSources,
  wanted: readonly WantedOutcome[],
): Promise<(FoundOutcome | RedrivenJob)[] | Refusal> {
  const first = await outcomes.find(groupId, wanted)
  if ("errorCode" in first) return first
  const doubted = [...first.keys()].filter((at) => mayBeRedriven(first[at]!))
  if (doubted.length === 0) return first
  const questions = doubted.map((at) => wanted[at]!)
  const keys = questions.map(({ key }) => key)
  const routes = await Promise.all([
    appended.find(partition.partition, keys),
    outcomes.findInRetryTopic(groupId, partition, keys),
  ])
  const second = await outcomes.find(groupId, questions)
  if ("errorCode" in second) return second
  const found: (FoundOutcome | RedrivenJob)[] = [...first]
  for (const [index, at] of doubted.entries()) {
    const outcome = second[index]!
    // The job of a redrive hides neither the outcome of a later job, nor that the waiter's own job is gone.
    const isOwn = typeof outcome !== "string" && outcome.source === sourceOf(partition)
    const from = Math.max(questions[index]!.awaited, isOwn ? outcome.offset : -1)
    const counts = (job: FoundRedriven): job is RedrivenJob => typeof job !== "string" && job.firstOffset >= from
    const jobs = routes.map((route) => route[index]!)
    found[at] = outcome === "again" || jobs.includes("again") ? "again" : (jobs.find(counts) ?? outcome)
  }
  return found
}
