/** Parses the text of a schema and the texts of its references. Each is a `.proto` text or a descriptor in base64. */
import type { SchemaSource } from "../format.js"
import { textOfDescriptor } from "./descriptor-reader.js"
import { valueError } from "./mismatch.js"
import { parseProto } from "./parser.js"
import { failAt, type ProtoFile } from "./proto-file.js"

/** For new schemas. A record of `_schemas` usually cannot have more than 1 MB, but comments are not stored. */
export const textLengthMax = 4 * 1024 * 1024
const placeLengthMax = 200

export interface ParsedSource {
  readonly file: ProtoFile
  readonly referenced: ReadonlyMap<string, ProtoFile>
}

/** Errors: InvalidSchemaError. */
export function parseSource({ text, referenced }: SchemaSource, isNew: boolean): ParsedSource {
  if (isNew && text.length > textLengthMax)
    failAt({ path: undefined, text }, textLengthMax, `the text has more than ${textLengthMax} characters`)
  return {
    file: parseText(text, undefined),
    referenced: new Map([...referenced].map(([path, each]) => [path, parseText(each, path)])),
  }
}

/** Every statement has a character that base64 does not have, and no descriptor begins like a comment. */
function parseText(text: string, path: string | undefined): ProtoFile {
  const trimmed = text.trim()
  if (!/^(?!\/\/)[A-Za-z\d+/]+={0,2}$/.test(trimmed)) return parseProto(text, path)
  let printed: string
  try {
    printed = textOfDescriptor(Buffer.from(trimmed, "base64"))
  } catch (error) {
    const { path: place, reason } = valueError(error)
    const cause = `${place && `at ${place.slice(0, placeLengthMax)}: `}${reason}`
    return failAt({ path, text }, 0, `expected a .proto text, or a descriptor in base64 (${cause})`)
  }
  return parseProto(printed, path)
}
