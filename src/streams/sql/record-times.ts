/** Finds the time of a record in the column that the property TIMESTAMP names. */
import { converted, textOf } from "./conversions.js"
import { advice, SqlError } from "./errors.js"
import type { Create } from "./syntax.js"
import { InvalidPattern, parsedTime, timePattern } from "./time-patterns.js"
import type { Token } from "./tokens.js"
import { type Column, findColumn, isContainer, isKnown, type Type, types } from "./types.js"
import type { Value } from "./values.js"

export interface TimeColumn {
  /** The column with the time of the record. */
  readonly timestamp?: string | undefined
  /** The pattern of its texts. */
  readonly timestampFormat?: string | undefined
}

function checkFormat(at: Token, type: Type): void {
  if (isKnown(type) && type.kind !== "STRING")
    throw new SqlError(at, "TIMESTAMP_FORMAT is only for a column of the type STRING")
  try {
    timePattern(at.text)
  } catch (error) {
    throw error instanceof InvalidPattern ? new SqlError(at, error.message, "UNSUPPORTED_SQL") : error
  }
}

/** `isOpen`: the records can have further columns. Errors: SqlError. */
export function timeColumn({ properties }: Create, columns: readonly Column[], isOpen: boolean): TimeColumn {
  const [at, format] = [properties.get("TIMESTAMP"), properties.get("TIMESTAMP_FORMAT")]
  if (at === undefined && format !== undefined) throw new SqlError(format, "TIMESTAMP_FORMAT needs TIMESTAMP")
  if (at === undefined) return {}
  const quoted = /^([`"])(.*)\1$/.exec(at.text)?.[2]
  const column = findColumn(columns, quoted ?? at.text, quoted !== undefined)
  const { name, type } = column ?? { name: quoted ?? at.text.toUpperCase(), type: types.any }
  const names = columns.map((each) => each.name)
  if (column === undefined && !isOpen) throw new SqlError(at, `there is no column ${name}${advice(name, names)}`)
  if (isContainer(type) || ["BOOLEAN", "BYTES", "TIME"].includes(type.kind))
    throw new SqlError(at, `a column of the type ${type.kind} has no time`)
  if (format !== undefined) checkFormat(format, type)
  return { timestamp: name, timestampFormat: format?.text }
}

/** Throws if the value of the column is no time. */
export function recordTime({ timestamp, timestampFormat }: TimeColumn, value: Value): number {
  const time =
    timestampFormat === undefined || value === null
      ? converted(value, types.timestamp)
      : parsedTime(textOf(value), timestampFormat)?.ms
  if (typeof time !== "number") throw new Error(`the column ${timestamp} has no time`)
  return time
}
