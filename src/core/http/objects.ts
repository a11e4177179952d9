/**
 * Creates valibot schemas for JSON objects with fixed fields or with any names.
 *
 * valibot alone accepts arrays as objects and ignores names such as `constructor`, which can be the name of a topic or
 * a header.
 */
import * as v from "valibot"

const isObject = (value: unknown): boolean => typeof value === "object" && value !== null && !Array.isArray(value)

interface Field {
  readonly type: string
  readonly wrapped?: Field
}

/** Null means the default here. */
const isNullDefault = ({ type, wrapped }: Field): boolean =>
  type === "optional" && wrapped!.type !== "nullable" && wrapped!.type !== "unknown"

type InputOf<Entries extends v.ObjectEntries> = v.InferInput<v.StrictObjectSchema<Entries, undefined>>

type StrictObject<Entries extends v.ObjectEntries> = v.SchemaWithPipe<
  readonly [
    v.CustomSchema<InputOf<Entries>, v.ErrorMessage<v.CustomIssue> | undefined>,
    v.TransformAction<InputOf<Entries>, InputOf<Entries>>,
    v.StrictObjectSchema<Entries, undefined>,
  ]
>

/**
 * An object with these fields and no others. Optional fields may be null, because many languages write every field of a
 * type.
 */
export const strictObject = <const Entries extends v.ObjectEntries>(entries: Entries): StrictObject<Entries> => {
  type Input = InputOf<Entries>
  const names = Object.keys(entries).filter((name) => isNullDefault(entries[name] as unknown as Field))
  return v.pipe(
    v.custom<Input>(isObject, "send a JSON object"),
    v.transform((value: Input): Input => {
      const fields = value as Record<string, unknown>
      const isNull = (name: string): boolean => fields[name] === null
      if (!names.some(isNull)) return value
      return Object.fromEntries(
        Object.entries(fields).filter(([name]) => !names.includes(name) || !isNull(name)),
      ) as Input
    }),
    v.strictObject(entries),
  )
}

/** An object with any names, as a map. */
export const namedValues = <Input, Output>(value: v.GenericSchema<Input, Output>, message: string) =>
  v.pipe(
    v.custom<Readonly<Record<string, Input>>>(isObject, message),
    v.transform((values) => new Map(Object.entries(values))),
    v.map(v.string(), value),
  )
