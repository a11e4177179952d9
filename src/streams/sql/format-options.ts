/** Reads the properties that vary a format: WRAP_SINGLE_VALUE, KEY_DELIMITER and VALUE_DELIMITER. */
import { SqlError } from "./errors.js"
import type { Layout } from "./formats.js"
import type { Create } from "./syntax.js"
import type { Token } from "./tokens.js"

function isUnwrapped(at: Token, { format, schema, columns }: Layout): boolean {
  if (!/^(true|false)$/i.test(at.text)) throw new SqlError(at, "expected TRUE or FALSE")
  if (columns.length !== 1) throw new SqlError(at, "WRAP_SINGLE_VALUE needs a value with one named column")
  const wraps = /true/i.test(at.text)
  if (wraps ? format !== "JSON" : schema === "PROTOBUF")
    throw new SqlError(at, `the format ${schema ?? format} ${wraps ? "never" : "always"} wraps a value`)
  return !wraps && format === "JSON"
}

function delimiterOf(at: Token, { format }: Layout): string | undefined {
  if (format !== "DELIMITED") throw new SqlError(at, "a delimiter is only for the format DELIMITED")
  const delimiter = at.text.replace(/^TAB$/, "\t").replace(/^SPACE$/, " ")
  if (!/^[^"\r\n]$/.test(delimiter)) throw new SqlError(at, "expected one character, 'TAB' or 'SPACE'")
  return delimiter === "," ? undefined : delimiter
}

/** A default adds nothing to the layout, because its JSON is a part of the id of an application. Errors: SqlError. */
export function withOptions({ properties }: Create, part: "KEY" | "VALUE", layout: Layout, source?: Layout): Layout {
  const wrapAt = part === "VALUE" ? properties.get("WRAP_SINGLE_VALUE") : undefined
  const delimiterAt = properties.get(`${part}_DELIMITER`)
  const inherited = layout.format === "DELIMITED" ? source?.delimiter : undefined
  const delimiter = delimiterAt ? delimiterOf(delimiterAt, layout) : inherited
  if (wrapAt && isUnwrapped(wrapAt, layout)) return { ...layout, isUnwrapped: true }
  return delimiter === undefined ? layout : { ...layout, delimiter }
}
