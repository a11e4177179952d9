/** Declares what is counted, and calculates with counts. */

export const columns = [
  "bytes",
  "buffer bytes",
  "closures",
  "promises",
  "timers",
  "system calls",
  "instructions",
] as const
export type Column = (typeof columns)[number]

/** A column is absent if it was not counted. */
export type Counts = Readonly<Partial<Record<Column, number>>>

/** The counts of each row, by its name. */
export type CountTable = Readonly<Record<string, Counts>>

/** Calculates each column from its values in `all`. A column that one of them lacks is left out. */
export function combine(all: readonly Counts[], calculate: (values: number[]) => number): Counts {
  const complete = columns.filter((column) => all.every((counts) => counts[column] !== undefined))
  return Object.fromEntries(complete.map((column) => [column, calculate(all.map((counts) => counts[column]!))]))
}

export const minus = (whole: Counts, part: Counts): Counts => combine([whole, part], ([a, b]) => a! - b!)
