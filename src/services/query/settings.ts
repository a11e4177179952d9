/** Lists the properties of SET, and checks their values. */
import { ownValue } from "../../core/base/own-value.js"
import { type BeforeFirstRow, beforeFirstRowProperty, beforeFirstRowValues } from "../../streams/before-first-row.js"
import { advice, SqlError } from "../../streams/sql/errors.js"
import type { Token } from "../../streams/sql/tokens.js"
import type { QuerySettings } from "./contract.js"

/** The values of each property. The first is the default. */
export const properties = {
  "auto.offset.reset": ["earliest", "latest"],
  [beforeFirstRowProperty]: beforeFirstRowValues,
  "ottla.on.error": ["auto", "stop", "skip"],
  "ottla.schema": ["false", "true"],
} as const

/** Scripts for ksqlDB set these. */
const withoutEffect: readonly string[] = [
  "cache.max.bytes.buffering",
  "commit.interval.ms",
  "num.stream.threads",
  "processing.guarantee",
  "ksql.query.pull.table.scan.enabled",
  "ksql.suppress.enabled",
]

export const startOf = (settings: QuerySettings): "earliest" | "latest" =>
  settings["auto.offset.reset"] === "latest" ? "latest" : "earliest"

export function onErrorOf(settings: QuerySettings): "stop" | "skip" | undefined {
  const value = settings["ottla.on.error"]
  return value === "stop" || value === "skip" ? value : undefined
}

export const beforeFirstRowOf = (settings: QuerySettings): BeforeFirstRow | undefined =>
  beforeFirstRowValues.find((value) => value === settings[beforeFirstRowProperty])

/** Without a value, the property gets its default. Errors: SqlError. */
export function changed(
  settings: QuerySettings,
  property: Token,
  value: Token | undefined,
): { readonly settings: QuerySettings; readonly note: string } {
  const name = property.text.replace(/^ksql\.streams\./, "")
  if (withoutEffect.includes(name)) return { settings, note: `note: ${name} has no effect in Ottla` }
  const values = ownValue<readonly string[]>(properties, name)
  if (values === undefined)
    throw new SqlError(property, `this property is unknown${advice(name, Object.keys(properties))}`)
  const text = value?.text.toLowerCase() ?? values[0]!
  if (!values.includes(text)) throw new SqlError(value!, `this value is invalid${advice(text, values)}`)
  const { [name]: _, ...others } = settings
  return { settings: value ? { ...others, [name]: text } : others, note: `${name} is ${text}` }
}
