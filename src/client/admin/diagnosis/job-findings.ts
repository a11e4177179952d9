/** Explains in sentences why the jobs of a queue are not finished, and that a group has dead letters. */
import { countText, durationText, plural } from "../../../core/base/format.js"
import { hasLimit, rulesText } from "../../../core/config/queue-rules.js"
import { sumOfJobs } from "../jobs.js"
import type { TopicJobs } from "../topic-jobs.js"
import { deadLettersTitle, type Finding, type OpenLetters, storedRulesTitle } from "./types.js"

const placesMax = 5
const lettersUnknownTitle = "Dead letters unknown"
/** A ready job that has waited this long shows a lack of workers. */
const waitingMsMin = 15_000

/** Returns at least one finding. */
export function jobFindings(jobs: readonly TopicJobs[], hasMembers: boolean): Finding[] {
  const partitions = jobs.flatMap(({ topic, partitions }) => partitions.map((each) => ({ ...each, topic })))
  const findings = partitions
    .filter(({ obstacle }) => obstacle !== null)
    .slice(0, placesMax)
    .map(({ topic, partition, obstacle, isCounted }): Finding => {
      const text = `In ${topic}-${partition}: ${obstacle!.replace(/\.$/, "")}.`
      return { title: isCounted ? "Jobs are held up" : "Jobs unknown", tone: "warn", text }
    })
  if (jobs[0]?.rules?.isPaused === true)
    findings.push({ title: "Paused", tone: "warn", text: "Workers get no jobs until ottla queue resume." })
  const isHeld = findings.length > 0
  const deleted = jobs.reduce((sum, each) => sum + each.deleted, 0)
  if (deleted > 0) {
    const text = `The log has deleted ${plural(deleted, "unfinished job")}. The log of the broker has the offsets.`
    findings.push({ title: "Jobs were deleted", tone: "bad", text })
  }
  const dead = jobs.reduce((sum, each) => sum + (each.dead ?? 0), 0)
  if (dead > 0) {
    const text = `Failed and not sent back: ${jobs[0]!.hasMoreDead ? "at least " : ""}${plural(dead, "job")}. ottla queue peek shows the reasons.`
    findings.push({ title: deadLettersTitle, tone: "warn", text })
  }
  if (jobs[0]?.hasUnknownDead === true) {
    const text =
      "A function of the workers chooses the topics of dead letters, so they are not all counted. ottla queue peek --dead-letter-topic shows those of one topic."
    findings.push({ title: lettersUnknownTitle, tone: null, text })
  }
  const records = partitions
    .flatMap(({ topic, partition, firstUnfinishedOffset: offset }) =>
      offset === null ? [] : { topic, partition, offset },
    )
    .slice(0, placesMax)
  if (records.length > 0 || !hasMembers) findings.push({ ...progressOf(jobs, hasMembers), records })
  else if (!isHeld) findings.push({ title: "Up to date", tone: "good", text: "The group has finished all records." })
  return [...findings, ...ruleFindings(jobs)]
}

/** The brokers do not know the options of a worker, so each stored rule is named. */
function ruleFindings(jobs: readonly TopicJobs[]): Finding[] {
  const rules = jobs[0]?.rules
  if (rules === undefined || (rules.unique === null && !hasLimit(rules) && !rules.hasPriorities)) return []
  const sum = (name: "replaced" | "cancelled" | "cancellations"): number =>
    jobs.reduce((total, each) => total + (each[name] ?? 0), 0)
  const sentences = [
    `The group has the rules: ${rulesText({ ...rules, isPaused: false })}. They hold for all workers, also for those without the option.`,
    rules.unique &&
      `Since the brokers started, they have counted ${plural(sum("replaced"), "replaced job")}, ${plural(sum("cancelled"), "cancelled job")} and ${plural(sum("cancellations"), "cancellation")} (records without a value).`,
  ]
  return [{ title: storedRulesTitle, tone: null, text: sentences.filter(Boolean).join(" ") }]
}

export function letterFinding({ topic, count, hasMore }: OpenLetters): Finding {
  if (count === 0)
    return { title: lettersUnknownTitle, tone: null, text: `The dead letters in ${topic} could not be counted.` }
  const text = `Failed and not sent back: ${hasMore ? "at least " : ""}${plural(count, "record")} in ${topic}. ottla queue peek shows the reasons.`
  return { title: deadLettersTitle, tone: "warn", text }
}

function progressOf(jobs: readonly TopicJobs[], hasMembers: boolean): Finding {
  const { ready, delayed, retrying, running, awaitingLetter, unexamined, oldestReadyAgeMs } = sumOfJobs(jobs)
  const age = oldestReadyAgeMs === null ? "" : ` The oldest ready job has waited ${durationText(oldestReadyAgeMs)}.`
  const doubt = unexamined === 0 ? "" : ` Up to ${countText(unexamined)} of the ready ones can be delayed or aborted.`
  const retries = retrying === 0 ? "" : ` (${countText(retrying)} of them retrying)`
  const text = `Jobs: ${countText(ready)} ready, ${countText(delayed)} delayed${retries}, ${countText(running)} running.${age}${doubt}`
  if (!hasMembers)
    return { title: "No members", tone: ready + retrying > 0 ? "warn" : null, text: `No worker is connected. ${text}` }
  const isClear = jobs.every(({ partitions }) => partitions.every(({ obstacle }) => obstacle === null))
  const isWaiting = (oldestReadyAgeMs ?? 0) >= waitingMsMin
  const errors = "The log of the workers has the errors."
  if (retrying > 0 && !isWaiting) return { title: "Jobs are failing", tone: "warn", text: `${text} ${errors}` }
  if (isClear && ready + running + awaitingLetter === 0) return { title: "Up to date", tone: "good", text }
  if (!isWaiting) return { title: "Unfinished records", tone: null, text }
  const rules = jobs[0]?.rules
  if (rules?.isPaused || hasLimit(rules))
    return { title: "Unfinished records", tone: null, text: `${text} The rules of the queue: ${rulesText(rules!)}.` }
  const advice = running > 0 ? "Add workers, or look for handlers that hang." : "No worker asks for them."
  const failures = retrying === 0 ? "" : ` Jobs are failing too. ${errors}`
  return { title: "Jobs wait for a worker", tone: "warn", text: `${text}${failures} ${advice}` }
}
