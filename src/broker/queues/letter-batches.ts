/** Builds the batches with the dead letters of jobs. Source: KIP-1191 for the headers. */
import type { Offset } from "../../core/base/ids.js"
import { batchHeaderBytes } from "../../core/protocol/batch-header.js"
import { buildBatch, type RecordInput } from "../../core/protocol/record-batch.js"
import type { DeadJob, JobContent } from "../share/letter-contract.js"

export interface LetterOrigin {
  readonly topic: string
  readonly partition: number
  readonly group: string
}

/** What a letter has of its job. `whole` is that of a queue, and the others are Kafka's. */
export type LetterForm = "whole" | "key-and-value" | "nothing"

const headerPrefix = "__dlq.errors."
const noContent: JobContent = { key: null, value: null, headers: [] }
const unreadable: JobContent = { ...noContent, headers: [{ key: "ottla-unreadable", value: null }] }
/** With a value, the header tells a redrive to read the job at its offset. */
const omitted: JobContent = { ...noContent, headers: [{ key: "ottla-unreadable", value: Buffer.alloc(0) }] }
const tooLarge = "This dead letter has no content, because the record is too large for max.message.bytes of this topic"
/** Upper limits for the lengths and numbers of a record and of a header. */
const recordExtraBytes = 32
const headerExtraBytes = 10

function letterOf(
  { topic, partition, group }: LetterOrigin,
  job: DeadJob,
  { key, value, headers }: JobContent,
): JobContent {
  const facts = { topic, partition, offset: job.offset, group, "delivery.count": job.attempts, message: job.reason }
  return {
    key,
    value,
    headers: [
      ...headers.filter((header) => !header.key.startsWith(headerPrefix)),
      ...Object.entries(facts).map(([name, text]) => ({ key: headerPrefix + name, value: Buffer.from(String(text)) })),
    ],
  }
}

const bytesOf = ({ key, value, headers }: JobContent): number =>
  headers.reduce(
    (sum, header) => sum + headerExtraBytes + Buffer.byteLength(header.key) + (header.value?.length ?? 0),
    recordExtraBytes + (key?.length ?? 0) + (value?.length ?? 0),
  )

/** Kafka's letters never have the headers of their job. */
function contentOf({ content }: DeadJob, form: LetterForm): JobContent {
  if (content?.isOutline) return form === "whole" ? omitted : noContent
  if (form === "whole") return content ?? unreadable
  return form === "key-and-value" && content !== undefined
    ? { key: content.key, value: content.value, headers: [] }
    : noContent
}

/** Yields the offset of a job whose letter is too large. */
export function* letterBatches(
  origin: LetterOrigin,
  form: LetterForm,
  jobs: readonly DeadJob[],
  bytesMax: number,
  timestamp: number,
): Generator<Buffer | Offset> {
  const build = (records: readonly RecordInput[]): Buffer => buildBatch({ records, timestamp })
  let letters: JobContent[] = []
  let bytes = batchHeaderBytes
  for (const job of jobs) {
    const letter = letterOf(origin, job, contentOf(job, form))
    const size = bytesOf(letter)
    if (letters.length > 0 && bytes + size > bytesMax) {
      yield build(letters)
      letters = []
      bytes = batchHeaderBytes
    }
    if (bytes + size <= bytesMax) {
      letters.push(letter)
      bytes += size
      continue
    }
    // The job may have fitted into its own topic only with compression. Kafka does not try that.
    const alone = form === "whole" ? buildBatch({ records: [letter], timestamp, compression: "gzip" }) : build([letter])
    if (alone.length <= bytesMax) yield alone
    else if (form !== "whole") yield build([letterOf(origin, job, noContent)])
    else if (!job.isExpired) yield job.offset
    else yield build([letterOf(origin, { ...job, reason: `${tooLarge}. ${job.reason}` }, unreadable)])
  }
  if (letters.length > 0) yield build(letters)
}
