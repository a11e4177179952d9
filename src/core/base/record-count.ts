/** Adds and writes numbers of records that can be upper limits. */
import { plural } from "./format.js"

export interface RecordCount {
  readonly records: number
  /** There may be fewer. */
  readonly isLimit: boolean
}

export const sumOfCounts = (counts: readonly RecordCount[]): RecordCount => ({
  records: counts.reduce((sum, { records }) => sum + records, 0),
  isLimit: counts.some(({ isLimit }) => isLimit),
})

export const recordsText = ({ records, isLimit }: RecordCount): string =>
  `${isLimit ? "up to " : ""}${plural(records, "record")}`
