/** Adds the fields that a typed value lacks because another version of its schema has written it. It removes none. */
import { defaultOf } from "./from-json.js"
import { namesMatch, writerFieldsOf } from "./matching.js"
import { publicError } from "./mismatch.js"
import { type AvroType, branchName, type Field } from "./model.js"
import { type Entries, fieldOf, isPlainObject, setEntry } from "./objects.js"
import { toTyped } from "./typed.js"
import { layoutOf } from "./unions.js"

function typedDefault(field: Field): unknown {
  try {
    return toTyped(field.type, defaultOf(field)(), 0)
  } catch (error) {
    throw publicError(error)
  }
}

/** One topic can have records of several kinds. */
function isVersionOf(reader: AvroType, writer: AvroType): boolean {
  if (reader.kind !== "record" || writer.kind !== "record") return reader.kind === writer.kind
  return namesMatch(reader, writer)
}

/** Changes `value`, which has the type `writer`. Errors: SchemaValueError if a default is invalid. */
export function complete(reader: AvroType, writer: AvroType, value: unknown): void {
  if (typeof value !== "object" || value === null) return
  if (writer.kind === "union") {
    const { isWrapped } = layoutOf(writer)
    for (const branch of writer.branches)
      complete(reader, branch, isWrapped ? fieldOf(value as Entries, branchName(branch)) : value)
    return
  }
  const type = (reader.kind === "union" ? reader.branches : [reader]).find((each) => isVersionOf(each, writer))
  if (type === undefined || !(type.kind === "array" ? Array.isArray(value) : isPlainObject(value))) return
  if ("element" in type && "element" in writer)
    for (const each of Object.values(value)) complete(type.element, writer.element, each)
  if (type.kind !== "record" || writer.kind !== "record") return
  const entries = value as Entries
  for (const field of type.fields) {
    const [written] = writerFieldsOf(field, writer)
    if (written !== undefined) {
      complete(field.type, written.type, entries[written.name])
      setEntry(entries, field.name, entries[written.name])
    } else if (field.default !== undefined) setEntry(entries, field.name, typedDefault(field))
  }
}
