/**
 * Refuses the options that a call does not know.
 *
 * If they were ignored, a client with a misspelt `bootstrap` or with `ssl` would connect to the wrong broker or without
 * encryption. The type checker does not find such a name in a spread or a variable.
 */
import { closestName } from "../../core/base/closest-name.js"
import { ConfigError } from "../errors.js"

/** The key of the `Call` in the context of a handler, for wrappers such as `once` of `ottla/postgres`. */
export const handlerCall: unique symbol = Symbol.for("ottla.handlerCall")
/** A handler may pass its context on for its `signal`. */
const contextNames: readonly string[] = ["attempt", "later"]

/** The names of all options of a type. The compiler reports a missing or a further one. */
export type OptionNames<T> = Readonly<Record<keyof T & string, true>>

/**
 * Returns a message that names a wrong signal, or the first unknown option and all known ones. An option whose value is
 * undefined counts as absent. `of` is a call or what it creates, such as "poll" or "a producer". `ignored`: the further
 * fields of objects that programs may pass as they are.
 */
export function unknownOptionIn(
  of: string,
  given: object,
  known: object,
  ignored: readonly string[] = [],
): string | undefined {
  if (typeof given !== "object" || given === null)
    return `the options of ${of} are an object, not ${typeof given === "string" ? "a text" : String(given)}. ${listOf(known)}`
  const { signal } = given as { readonly signal?: Partial<AbortSignal> | null }
  if (given instanceof AbortSignal)
    return `the options of ${of} are an object such as { signal }, not the signal itself`
  if ("signal" in known && signal !== undefined && signal !== null && typeof signal.addEventListener !== "function")
    return "signal: it is not an AbortSignal. Of a controller, pass controller.signal"
  for (const name of Object.keys(given)) {
    if (contextNames.includes(name) && handlerCall in given) continue
    if (Object.hasOwn(known, name) || given[name as keyof object] === undefined || ignored.includes(name)) continue
    const closest = closestName(name, Object.keys(known))
    return `${name}: ${of} has no such option. ${closest === undefined ? "" : `Did you mean ${closest}? `}${listOf(known)}`
  }
  return undefined
}

const listOf = (known: object): string => `Its options are ${Object.keys(known).join(", ")}`

/** Errors: ConfigError. */
export function refuseUnknownOptions<T extends object>(
  of: string,
  given: T,
  known: OptionNames<NoInfer<T>>,
  ignored?: readonly string[],
): void {
  const problem = unknownOptionIn(of, given, known, ignored)
  if (problem !== undefined) throw new ConfigError(problem)
}
