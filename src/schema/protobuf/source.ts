/** Parses the text of a schema and the texts of its references. */
import type { SchemaSource } from "../format.js"
import { parseProto } from "./parser.js"
import { failAt, type ProtoFile } from "./proto-file.js"

/** For new schemas. A record of `_schemas` usually cannot have more than 1 MB, but comments are not stored. */
export const textLengthMax = 4 * 1024 * 1024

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

function parseText(text: string, path: string | undefined): ProtoFile {
  return parseProto(text, path)
}
