/** Gets credentials that are given as functions, and keeps what is made of them until they change. */
import { isDeepStrictEqual } from "node:util"

/** A value, or a function that returns the present one. */
export type OrFunction<T> = T | (() => NonNullable<T> | Promise<NonNullable<T>>)

export type WithFunctions<Options, Names> = {
  readonly [Name in keyof Options]: Name extends Names ? OrFunction<Options[Name]> : Options[Name]
}

export const hasFunctions = <Options>(options: Options, names: readonly (keyof Options)[]): boolean =>
  names.some((name) => typeof options[name] === "function")

/**
 * Calls the functions among `names` at the same time. `option` is the name of the options in errors. A result must be a
 * text or bytes, because the errors of Node.js quote other values, and a missing `ca` would trust other authorities.
 */
export async function presentValues<Options, Names extends keyof Options & string>(
  option: string,
  options: WithFunctions<Options, Names>,
  names: readonly Names[],
): Promise<Options> {
  const present: Record<string, unknown> = { ...options }
  const ask = async (name: Names): Promise<void> => {
    const given: unknown = options[name]
    if (typeof given !== "function") return
    present[name] = await given()
    if (![present[name]].flat().every((each) => typeof each === "string" || ArrayBuffer.isView(each)))
      throw new Error(`${option}.${name}: the function has returned neither a text nor bytes`)
  }
  await Promise.all(names.map(ask))
  return present as Options
}

/** A program may fill the same buffer again. */
const copyOf = (value: unknown): unknown =>
  Array.isArray(value) ? value.map(copyOf) : ArrayBuffer.isView(value) ? Buffer.from(value as Uint8Array) : value

/** Returns a function that calls `make` only if the values differ from the last ones. */
export function madeOnChange<Values extends object, Made>(make: (values: Values) => Made): (values: Values) => Made {
  let last: { readonly copy: unknown; readonly made: Made } | undefined
  return (values) => {
    const copy = copyOf(Object.entries(values))
    if (last === undefined || !isDeepStrictEqual(copy, last.copy)) last = { copy, made: make(values) }
    return last.made
  }
}
