/** Lays out the text of a schema for people. */
import { type SchemaType, schemaDepthMax } from "./format.js"

const jsonToken = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g

/** JSON is indented. Numbers keep their digits, and properties their order. */
export function schemaLines({
  schemaType,
  schema,
}: {
  readonly schemaType: SchemaType
  readonly schema: string
}): string[] {
  if (schemaType === "PROTOBUF") return schema.trimEnd().split(/\r?\n/)
  let depth = 0
  let text = ""
  const newLine = (change: number): string => {
    depth += change
    return `\n${"  ".repeat(Math.max(0, Math.min(depth, schemaDepthMax)))}`
  }
  for (const [token] of schema.matchAll(jsonToken)) {
    if (token === "{" || token === "[") text += token + newLine(1)
    else if (token === "}" || token === "]") text += newLine(-1) + token
    else text += token === "," ? token + newLine(0) : token === ":" ? ": " : token
  }
  return text.split("\n")
}
