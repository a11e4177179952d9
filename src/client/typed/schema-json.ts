/**
 * Decides what `json(schema)` stores: the output of the schema, if a reader gets it back unchanged.
 *
 * Invariant: a key is written as it was given, or refused. Its bytes decide its partition.
 */
import { type RecordPart, SchemaValueError } from "../../core/schema/format.js"
import { isPlain } from "../../core/schema/json/exact-json.js"
import { thrownText } from "../thrown-text.js"
import { differenceOf } from "./difference.js"
import { outputOf, type StandardSchema } from "./standard-schema.js"
import { validateStored } from "./stored-types.js"

export interface SchemaJson {
  readonly schema: StandardSchema
  /** See `droppingSchemaOf`. */
  readonly dropping: StandardSchema | undefined
  readonly part: RecordPart
  readonly storeInput: boolean
  print(value: unknown): string
  parse(text: string): unknown
}

const advice =
  "To store the value as it is sent, and let the schema change it in each reader, use json(schema, { storeInput: true })"

const dateAdvice = "If this is a Date, declare it in the schema, or send its text"

/**
 * ArkType keeps undeclared fields, so its output comes from a second schema that drops them. The given one still
 * decides what is valid, because it may refuse such fields. Undefined: the library drops them itself.
 */
export function droppingSchemaOf(schema: StandardSchema): StandardSchema | undefined {
  if (schema["~standard"].vendor !== "arktype") return undefined
  return (schema as StandardSchema & { onDeepUndeclaredKey(how: "delete"): StandardSchema }).onDeepUndeclaredKey(
    "delete",
  )
}

/** For a value that `isPlain`. It is several times as fast as `structuredClone`. */
function copyOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(copyOf)
  const copy: Record<string, unknown> = { ...value }
  for (const name in copy) if (typeof copy[name] === "object") copy[name] = copyOf(copy[name])
  return copy
}

/** Returns the text to store. Errors: as `outputOf`; SchemaValueError. */
export async function storedText(json: SchemaJson, value: unknown): Promise<string> {
  const { schema, dropping, part, storeInput, print } = json
  // A reader gets exactly a plain value, so its result is known. It is copied, because a schema may change its input.
  const isKept = isPlain(value)
  const input = isKept ? copyOf(value) : value
  const result = schema["~standard"].validate(value)
  const valid = outputOf("then" in result ? await result : result)
  const output = dropping === undefined ? valid : outputOf(await dropping["~standard"].validate(value))
  const changed = storeInput ? undefined : differenceOf(output, input)
  if (changed === undefined && isKept) return JSON.stringify(input)
  if (changed !== undefined && part === "key")
    throw new SchemaValueError(changed, `the schema changes this key. Send the output of the schema. ${advice}`)
  const text = changed === undefined ? print(input) : printedOutput(json, output, input)
  let read: unknown
  try {
    read = await validateStored(schema, () => json.parse(text))
  } catch (error) {
    const remedy = changed === undefined ? "" : `. ${advice}`
    throw new SchemaValueError("", `the schema would refuse the stored value: ${thrownText(error)}${remedy}`)
  }
  const path = storeInput ? undefined : differenceOf(read, output)
  if (path !== undefined)
    throw new SchemaValueError(path, `the output of the schema would be read changed. ${dateAdvice}. ${advice}`)
  return text
}

function printedOutput({ print }: SchemaJson, output: unknown, input: unknown): string {
  try {
    return print(output)
  } catch (error) {
    // The option is no remedy if the input cannot be written either.
    print(input)
    throw new SchemaValueError("", `the output of the schema cannot be stored: ${thrownText(error)}. ${advice}`)
  }
}
