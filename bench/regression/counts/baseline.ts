/** Compares counts with the stored ones, and shows both in a table. */
import { table } from "../../../src/programs/command/text.js"
import { type Column, columns, combine, type CountTable } from "./columns.js"

const tolerance = 0.05

/**
 * What a count may have above the tolerance, because background work disturbs small counts. Instructions are not
 * compared: they depend on the processor and the kernel.
 */
const slacks: Readonly<Partial<Record<Column, number>>> = {
  bytes: 500,
  "buffer bytes": 100,
  closures: 0.5,
  promises: 0.5,
  timers: 0.5,
  "system calls": 2,
}

/** A difference can be a little below 0. */
const format = (count: number): string => Math.max(0, count).toFixed(count < 1000 ? 1 : 0)

/** The counts as they are stored. */
export const baselineOf = (counts: CountTable): CountTable =>
  Object.fromEntries(
    Object.entries(counts).map(([row, { instructions: _, ...compared }]) => [
      row,
      combine([compared], ([count]) => Number(format(count!))),
    ]),
  )

/** Names the counts that are too high. A count that one side lacks is not compared. */
export function excesses(counts: CountTable, baseline: CountTable): string[] {
  return Object.entries(counts).flatMap(([row, own]) =>
    columns.flatMap((column) => {
      const [count, stored, slack] = [own[column], baseline[row]?.[column], slacks[column]]
      if (count === undefined || stored === undefined || slack === undefined) return []
      return count <= stored * (1 + tolerance) + slack ? [] : [`${row}: ${format(count)} ${column}, stored ${stored}`]
    }),
  )
}

/** Each stored count follows the measured one in brackets. */
export function countLines(counts: CountTable, baseline: CountTable): string[] {
  const cell = (count: number | undefined, stored: number | undefined): string => {
    if (count === undefined) return "not available"
    return stored === undefined ? format(count) : `${format(count)} (${format(stored)})`
  }
  const cells = Object.entries(counts).map(([row, own]) => [
    row,
    ...columns.map((column) => cell(own[column], baseline[row]?.[column])),
  ])
  return table(["for one record (stored)", ...columns], cells)
}
