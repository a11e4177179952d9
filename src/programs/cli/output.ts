/**
 * Prints the results of commands: tables, JSON or names (`-o`).
 *
 * Data is written to stdout, everything else to stderr. The exit code tells whether all, some or none of the items
 * succeeded.
 */
import { BrokerError, type ClientError, withSecurityAdvice } from "../../client/errors.js"
import { isNotFound } from "../../client/cluster/routing.js"
import { SchemaRegistryError } from "../../client/schema-errors.js"
import { exitCodes } from "../command/errors.js"
import type { OutputForm } from "./forms.js"
import type { Io } from "../command/io.js"
import { say, table, visibleLines } from "../command/text.js"

export interface Column<Row> {
  readonly head: string
  of(row: Row): string
}

export interface Listing<Row> {
  readonly rows: readonly Row[]
  readonly columns: readonly Column<Row>[]
  nameOf(row: Row): string
  /** Printed in a table without rows. */
  readonly none: string
}

/** Offsets are numbers. JSON has no integers above 2^53, so larger ones are texts. */
const plain = (_key: string, value: unknown): unknown =>
  typeof value === "bigint" ? (value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : String(value)) : value

export const jsonText = (value: unknown, indent?: number): string => JSON.stringify(value, plain, indent)

/** The lines of a list in one of the formats. */
export function listingLines<Row>({ rows, columns, nameOf, none }: Listing<Row>, form: OutputForm): string[] {
  switch (form) {
    case "json":
      return [jsonText(rows, 2)]
    case "jsonl":
      return rows.map((row) => jsonText(row))
    case "name":
      return rows.map(nameOf)
    case "table":
      if (rows.length === 0) return none === "" ? [] : [none]
      return table(
        columns.map(({ head }) => head),
        rows.map((row) => columns.map(({ of }) => of(row))),
      )
  }
}

export function printLines(io: Io, lines: readonly string[]): void {
  if (lines.length === 0) return
  const text = lines.join("\n")
  // Other programs get names unchanged. On a terminal control characters are escaped.
  io.stdout.write(`${io.stdout.isTTY ? visibleLines(text) : text}\n`)
}

export const printListing = <Row>(io: Io, listing: Listing<Row>, form: OutputForm): void =>
  printLines(io, listingLines(listing, form))

/** The result of one item that a command changes. */
export interface Change {
  readonly name: string
  /** Printed if the item was changed. */
  readonly done: string
  /** Data for programs, in addition to the name and the error. */
  readonly data?: object
  readonly error?: ClientError | undefined
}

/** `error` is Kafka's error name or null. */
export const changeData = ({ name, data, error }: Change): object => ({
  name,
  ...data,
  error: error?.code ?? null,
  message: error?.message ?? null,
})

/** Prints the result of each item. Refusals are written to stderr. Returns the exit code. */
export function printChanges(io: Io, changes: readonly Change[], form: OutputForm): number {
  for (const { error } of changes) if (error !== undefined) say(io, withSecurityAdvice(error.code, error.message))
  const done = changes.filter(({ error }) => error === undefined)
  if (form === "json") printLines(io, [jsonText(changes.map(changeData), 2)])
  else if (form === "jsonl")
    printLines(
      io,
      changes.map((each) => jsonText(changeData(each))),
    )
  else
    printLines(
      io,
      done.map((each) => (form === "name" ? each.name : each.done)),
    )
  return exitCodeOfAll(changes.map(({ error }) => error))
}

/** 4 if some items are done. If none is done, 3 if all errors say "not found", otherwise 1. */
export function exitCodeOfAll(errors: readonly (ClientError | undefined)[]): number {
  const failed = errors.filter((error) => error !== undefined)
  if (failed.length === 0) return exitCodes.ok
  if (failed.length < errors.length) return exitCodes.partial
  const isMissing = (error: ClientError): boolean =>
    error instanceof SchemaRegistryError ? error.isNotFound : error instanceof BrokerError && isNotFound(error)
  return failed.every(isMissing) ? exitCodes.notFound : exitCodes.failed
}
