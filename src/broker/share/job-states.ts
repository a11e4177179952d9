/**
 * Finds the states of jobs by their keys, in one partition of a queue with results.
 *
 * Invariant: an outcome is returned only if its job is stored as finished, and no later job of its key was in the log
 * at the waiter's first question.
 */
import type { Offset } from "../../core/base/ids.js"
import { within } from "../../core/env/waiting.js"
import type { JobStateName } from "../../core/protocol/messages/queue-jobs.js"
import type { Partition } from "../replication/partition.js"
import type { Refusal } from "./delivery-window.js"
import { findOutcomes, type OutcomeSources } from "./job-outcomes.js"
import { progressAt } from "./job-progress.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { type FoundOutcome, type OutcomeFacts, outcomeKey, sourceOf, type WantedOutcome } from "./outcome-contract.js"
import type { RedrivenJob } from "./redriven-jobs.js"
import type { RuleKeeper } from "./rule-keeper.js"
import { notLeading } from "./state-writer.js"
import { nameOf } from "./unique-jobs.js"

/** See FindJobs. */
export interface JobQuestion {
  readonly key: Uint8Array
  readonly logEnd: Offset
  readonly awaited: Offset
}

export interface JobAnswer {
  readonly state: JobStateName
  readonly offset: Offset
  readonly value: Uint8Array | null
  readonly attempts?: number
  readonly notBeforeMs?: number
  readonly isFromOutbox?: boolean
  readonly isDeclined?: boolean
}

export interface JobAnswers {
  readonly logEnd: Offset
  readonly obstacle: string | null
  readonly jobs: JobAnswer[]
}

/** A question waits so long for the scan and for the state, and is then repeated. Others share its connection. */
const waitMsMax = 200

const answerOf = (state: JobStateName, offset: Offset = -1): JobAnswer => ({ state, offset, value: null })

export async function findJobs(
  loaded: LoadedPartition & { readonly keeper: RuleKeeper },
  sources: OutcomeSources,
  questions: readonly JobQuestion[],
): Promise<JobAnswers | Refusal> {
  const { env, partition, keeper, writer } = loaded
  const logEnd = partition.log.logEndOffset
  const scanning = keeper.catchUp()
  if (scanning !== undefined) await within(env.timers, waitMsMax, scanning)
  const { scan } = keeper
  if (scan?.jobs === undefined) return notLeading
  const jobs: JobAnswer[] = []
  /** `below`: outcomes from this offset on belong to jobs that may be unfinished. */
  const open: (WantedOutcome & { at: number; below: Offset; unfinished: Offset[] })[] = []
  for (const { key, awaited, logEnd: firstEnd } of questions) {
    const name = nameOf(key)
    if (!scan.ask(name)) {
      jobs.push(answerOf("again"))
      continue
    }
    const unfinished = scan.jobs.unfinishedOf(name)
    // A later job can end before a declined one.
    const blocking = unfinished.find((offset) => !loaded.window.wasDeclined(offset))
    const oldest = blocking ?? unfinished.at(-1)
    const isRead = scan.offset >= (firstEnd < 0 ? logEnd : Math.min(firstEnd, logEnd))
    const at = jobs.length
    // An unread record may cancel the job. Those behind an open transaction do not count yet.
    if (oldest !== undefined && (isRead || scan.offset >= loaded.endOffset()))
      jobs.push(unfinishedAnswer(loaded, oldest, isRead ? scan.jobs.newestOf(name) : -1))
    else jobs.push(answerOf("again"))
    if (!isRead || (blocking !== undefined && (awaited < 0 || blocking <= awaited))) continue
    open.push({
      at,
      key: outcomeKey(partition.topic, name),
      awaited: awaited < 0 ? (oldest ?? awaited) : awaited,
      logEnd: firstEnd,
      below: blocking ?? scan.offset,
      unfinished,
    })
  }
  const isBehind = scan.offset < logEnd && loaded.endOffset() < partition.highWatermark
  const obstacle = isBehind ? `a transaction is open at offset ${loaded.endOffset()}` : (keeper.obstacle ?? null)
  const answers = { logEnd, obstacle, jobs }
  if (open.length === 0 || !(await writer.isStoredWithin(waitMsMax))) return answers
  const found = await findOutcomes(loaded, sources, open)
  if ("errorCode" in found) return found
  for (const [index, { at, unfinished, ...question }] of open.entries()) {
    const isUnfinished = unfinished.length > 0
    const answer = finishedAnswer(found[index]!, partition, question, isUnfinished)
    if (!isUnfinished || (answer.offset >= 0 && !unfinished.includes(answer.offset))) jobs[at] = answer
  }
  return answers
}

function unfinishedAnswer({ window, env }: LoadedPartition, oldest: Offset, newest: Offset = -1): JobAnswer {
  return { ...progressAt(window, oldest, env.clock.wallMs())!, offset: newest, value: null }
}

/** The log no longer has the job, as after the fail-over to a mirror that had copied only its outcome. */
function isLost({ offset, jobEpoch }: OutcomeFacts, { log, logStartOffset }: Partition): boolean {
  return (
    offset >= log.logEndOffset || (jobEpoch >= 0 && offset >= logStartOffset && log.epochs.epochAt(offset) !== jobEpoch)
  )
}

function finishedAnswer(
  found: FoundOutcome | RedrivenJob,
  partition: Partition,
  { awaited, below }: { awaited: Offset; below: Offset },
  isUnfinished: boolean,
): JobAnswer {
  if (typeof found === "string") return answerOf(found === "none" ? "unknown" : found)
  if ("firstOffset" in found) return { ...found, offset: found.firstOffset, value: null }
  const isOwn = found.source === sourceOf(partition)
  const isOpen = isOwn && (isLost(found, partition) ? isUnfinished : found.offset >= below)
  if (isOpen) return answerOf("again")
  if (awaited >= 0 && !(isOwn && found.offset >= awaited)) return answerOf("unknown")
  const { ending, offset, value, attempts, isFromOutbox } = found
  return { state: ending, offset, value, attempts, isFromOutbox }
}
