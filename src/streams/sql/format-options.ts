/** Reads the properties that vary a format: the wrapping of a single value, delimiters and names of schemas. */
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

function schemaNameOf(at: Token, { schema }: Layout): string {
  if (schema !== "AVRO" && schema !== "PROTOBUF") throw new SqlError(at, "this name is only for AVRO and PROTOBUF")
  if (at.text.split(".").every((word) => /^[A-Za-z_]\w*$/.test(word))) return at.text
  throw new SqlError(at, "expected a name such as 'shop.Order'")
}

/** The properties with which a query writes these layouts. */
export function optionsOf(key: Layout, value: Layout): Record<string, string> {
  const ofPart = (part: string, { format, delimiter = ",", schemaName }: Layout): Record<string, string> => ({
    ...(format === "DELIMITED" && { [`${part}_DELIMITER`]: delimiter }),
    ...(schemaName !== undefined && { [`${part}_SCHEMA_FULL_NAME`]: schemaName }),
  })
  return { ...ofPart("KEY", key), ...ofPart("VALUE", value), ...(value.isUnwrapped && { WRAP_SINGLE_VALUE: "FALSE" }) }
}

/** A default adds nothing to the layout, because its JSON is a part of the id of an application. Errors: SqlError. */
export function withOptions({ properties }: Create, part: "KEY" | "VALUE", layout: Layout, source?: Layout): Layout {
  const wrapAt = part === "VALUE" ? properties.get("WRAP_SINGLE_VALUE") : undefined
  const delimiterAt = properties.get(`${part}_DELIMITER`)
  const inherited = layout.format === "DELIMITED" ? source?.delimiter : undefined
  const delimiter = delimiterAt ? delimiterOf(delimiterAt, layout) : inherited
  const nameAt = properties.get(`${part}_SCHEMA_FULL_NAME`)
  return {
    ...layout,
    ...(wrapAt && isUnwrapped(wrapAt, layout) && { isUnwrapped: true }),
    ...(delimiter !== undefined && { delimiter }),
    ...(nameAt && { schemaName: schemaNameOf(nameAt, layout) }),
  }
}
