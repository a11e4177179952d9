/**
 * Builds and reads the records of a results topic.
 *
 * The key is `TOPIC/KEY`, and the value the result, or why there is none. The header `ottla-outcome` is `1 ENDING
 * TOPIC_ID PARTITION OFFSET JOB_EPOCH REDRIVEN EPOCH`: a version, and the fields of `OutcomeFacts`. The header
 * `ottla-outcome-details` is `1 ATTEMPTS SENDER`, where the sender is `outbox` or `-`.
 */
import { batchHeaderBytes } from "../../core/protocol/batch-header.js"
import { headerOf } from "../../core/protocol/job-headers.js"
import { buildBatch, type RecordInput, type RecordView } from "../../core/protocol/record-batch.js"
import { endings, type Outcome, type OutcomeDetails, type OutcomeFacts } from "../share/outcome-contract.js"

const outcomeHeader = "ottla-outcome"
const detailsHeader = "ottla-outcome-details"
/** Upper limit for the lengths and numbers of a record, the names of its headers, and the details. */
const recordExtraBytes = 112
const factsPattern = new RegExp(`^1 (${endings.join("|")}) (\\S+ \\d+) (\\d+) (-1|\\d+) (-1|\\d+) (\\d+)$`)

export const factsText = ({ ending, source, offset, jobEpoch, redriven, epoch }: OutcomeFacts): string =>
  `1 ${ending} ${source} ${offset} ${jobEpoch} ${redriven} ${epoch}`

export function parseFacts(text: string): OutcomeFacts | undefined {
  const [, ending, source, offset, jobEpoch, redriven, epoch] = factsPattern.exec(text) ?? []
  if (source === undefined) return undefined
  const numbers = {
    offset: Number(offset),
    jobEpoch: Number(jobEpoch),
    redriven: Number(redriven),
    epoch: Number(epoch),
  }
  return { ending: ending as OutcomeFacts["ending"], source, ...numbers }
}

export const factsOf = (record: RecordView): OutcomeFacts | undefined =>
  parseFacts(headerOf(record, outcomeHeader)?.toString("latin1") ?? "")

export function detailsOf(record: RecordView): OutcomeDetails {
  const [, attempts = -1, sender] = /^1 (\d{1,4}) (\S+)/.exec(headerOf(record, detailsHeader)?.toString() ?? "") ?? []
  return { attempts: Number(attempts), isFromOutbox: sender === "outbox" }
}

function recordOf(outcome: Outcome): { record: RecordInput; bytes: number } {
  const [key, facts] = [Buffer.from(outcome.key, "latin1"), Buffer.from(factsText(outcome), "latin1")]
  const details = Buffer.from(`1 ${outcome.attempts} ${outcome.isFromOutbox ? "outbox" : "-"}`)
  const headers = [
    { key: outcomeHeader, value: facts },
    { key: detailsHeader, value: details },
  ]
  const record = { key, value: outcome.value, headers }
  return { record, bytes: recordExtraBytes + key.length + facts.length + (outcome.value?.length ?? 0) }
}

function withoutValue(outcome: Outcome): Outcome {
  const ending = outcome.ending === "done" ? "unreported" : outcome.ending
  const what = ending === "failed" ? "error" : "result"
  return { ...outcome, ending, value: Buffer.from(`the ${what} exceeds max.message.bytes of the results topic`) }
}

/** An outcome that exceeds `bytesMax` gets this cause in place of its value, and is passed to `onTooLarge`. */
export function* outcomeBatches(
  outcomes: readonly Outcome[],
  bytesMax: number,
  timestamp: number,
  onTooLarge: (outcome: Outcome) => void,
): Generator<Buffer> {
  let records: RecordInput[] = []
  let bytes = batchHeaderBytes
  for (const outcome of outcomes) {
    let next = recordOf(outcome)
    if (batchHeaderBytes + next.bytes > bytesMax) {
      onTooLarge(outcome)
      next = recordOf(withoutValue(outcome))
    }
    if (records.length > 0 && bytes + next.bytes > bytesMax) {
      yield buildBatch({ records, timestamp })
      records = []
      bytes = batchHeaderBytes
    }
    records.push(next.record)
    bytes += next.bytes
  }
  if (records.length > 0) yield buildBatch({ records, timestamp })
}
