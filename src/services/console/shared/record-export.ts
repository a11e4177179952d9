/** Reads the records of an export with repeated calls, and says what it lacks. */
import { countText, plural } from "../../../core/base/format.js"
import {
  furtherProblems,
  pageRecordsMax,
  type ReadInput,
  type RecordPage,
  type Remaining,
  type ShownRecord,
} from "./records.js"

/** The file is in the memory of the browser until it is saved. */
export const exportRecordsMax = 100_000
export const exportLengthMax = 200e6
const lacksMax = 20

type Place = Pick<ShownRecord, "partition" | "offset">

export interface Selection {
  /** Null: all present records. */
  readonly cursor: readonly Remaining[] | null
  /** Of the topic in which the cursor was found. */
  readonly topicId?: string | undefined
  /** The number of records that the page has found there. */
  readonly count?: number
  /** Only these records, for a backward read. */
  readonly only?: readonly Place[]
  /** What the cursor lacks. */
  readonly lacks: readonly string[]
}

/** The offsets that a list has passed. */
export function passedOf(opened: readonly Remaining[], cursor: readonly Remaining[], isBackward: boolean): Remaining[] {
  const left = new Map(cursor.map((each) => [each[0], each]))
  return opened
    .map(([partition, start, end]): Remaining => {
      const [, leftStart = end, leftEnd = start] = left.get(partition) ?? []
      return isBackward ? [partition, leftEnd, end, null, 0] : [partition, start, leftStart, null, 0]
    })
    .filter(([, start, end]) => start < end)
}

/** The offsets from the first to the last of these records, in each partition. */
export function cursorAround(places: readonly Place[]): Remaining[] {
  const found = new Map<number, Remaining>()
  for (const { partition, offset } of places) {
    const [, start = offset, end = offset] = found.get(partition) ?? []
    found.set(partition, [partition, Math.min(start, offset), Math.max(end, offset + 1), null, 0])
  }
  return [...found.values()]
}

export function heldSentences(partitions: readonly number[]): string[] {
  const where = partitions.length === 1 ? `partition ${partitions[0]}` : plural(partitions.length, "partition")
  return partitions.length === 0 ? [] : [`The records behind an open transaction in ${where} are left out.`]
}

export const allRecords: Selection = { cursor: null, lacks: [] }

/** The response to the first call of a list. */
export type FirstPage = Pick<RecordPage, "topicId" | "opened" | "problems" | "heldPartitions">

/** The records that a list has found, as it is now. */
export function foundRecords(
  { topicId, opened, problems, heldPartitions }: FirstPage,
  { cursor, count }: { readonly cursor: readonly Remaining[] | null; readonly count: number },
  isBackward: boolean,
): Selection & { readonly count: number } {
  const lacks = [...problems, ...heldSentences(heldPartitions)]
  return { topicId, cursor: passedOf(opened!, cursor!, isBackward), count, lacks }
}

export interface ExportJob {
  read(part: Pick<ReadInput, "cursor" | "topicId" | "limit">): Promise<RecordPage>
  /** Returns the number of characters that it has written. */
  write(records: readonly ShownRecord[]): number
  isStopped(): boolean
}

const idOf = ({ partition, offset }: Place): string => `${partition}-${offset}`

/** Returns one sentence for each thing that the export lacks. Errors: those of `read`. */
export async function exportRecords(selection: Selection, job: ExportJob): Promise<string[]> {
  const lacks = new Set(selection.lacks)
  const wanted = new Set(selection.only?.map(idOf))
  let { cursor, topicId, only } = selection
  let [count, length, failed] = [0, 0, 0]
  let firstFailure: string | null = null
  const isAtLimit = () => count >= exportRecordsMax || length >= exportLengthMax
  while (cursor?.length !== 0 && !isAtLimit() && !job.isStopped()) {
    const limit = Math.min(pageRecordsMax, exportRecordsMax - count)
    const page: RecordPage = await job.read({ cursor, topicId, limit })
    topicId = page.topicId
    const records = only === undefined ? page.records : page.records.filter((each) => wanted.has(idOf(each)))
    length += job.write(records)
    count += records.length
    failed += page.failedRecords
    firstFailure ??= page.firstFailure
    for (const sentence of [...page.problems, ...heldSentences(page.heldPartitions)]) lacks.add(sentence)
    cursor = page.cursor
    if (only === undefined) continue
    // A live view can have skipped any number of offsets between two of its records.
    const ends = new Map(cursor.map(([partition, , end]) => [partition, end]))
    only = only.filter(({ partition, offset }) => offset < (ends.get(partition) ?? 0))
    if (records.length < page.scannedRecords) cursor = narrowed(cursor, cursorAround(only))
  }
  const missing = (selection.count ?? 0) - count
  const ending =
    cursor?.length === 0
      ? missing > 0 && `It lacks ${countText(missing)} of the records that the page has found.`
      : isAtLimit()
        ? "It lacks the further records, because it has reached its limit. ottla cat has no limit."
        : "It lacks the further records, because it was stopped."
  return [
    ending,
    failed > 0 &&
      `It lacks ${plural(failed, "record")} for which the search has no result. The first is in ${firstFailure}.`,
    ...[...lacks].slice(0, lacksMax),
    lacks.size > lacksMax && furtherProblems,
  ].filter((sentence) => sentence !== false)
}

function narrowed(cursor: readonly Remaining[], around: readonly Remaining[]): Remaining[] {
  const ends = new Map(around.map(([partition, , end]) => [partition, end]))
  return cursor.flatMap(([partition, start, , time, span]): Remaining[] =>
    ends.has(partition) ? [[partition, start, ends.get(partition)!, time, span]] : [],
  )
}
