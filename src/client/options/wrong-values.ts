/** Refuses values that a request would encode as 0. The compiler does not check JavaScript or `any`. */
import { inspect } from "node:util"
import { ConfigError } from "../errors.js"
import { type Time, timeForms, timeMs } from "./time.js"

/** Whether this is `{ timestamp }` with a time. */
export const isTime = (place: unknown): place is { readonly timestamp: Time } =>
  Number.isFinite(timeMs((place as { readonly timestamp?: unknown } | null | undefined)?.timestamp))

export const timeForm: string = `{ timestamp } with ${timeForms}`

/** `forms`: what the option can be. */
export const wrongValue = (name: string, value: unknown, forms: readonly string[]): ConfigError =>
  new ConfigError(`${name}: ${inspect(value)} is not one of ${forms.join(", ")}`)

export const namesOf = (table: object): string[] => Object.keys(table).map((name) => `"${name}"`)

export const isNameIn = (table: object, value: unknown): boolean =>
  typeof value === "string" && Object.hasOwn(table, value)

/** Errors: ConfigError. */
export function refuseUnknownName(name: string, value: unknown, table: object): void {
  if (!isNameIn(table, value)) throw wrongValue(name, value, namesOf(table))
}

/** `others`: further forms, for the message. Errors: ConfigError. */
export function refuseWrongOffset(name: string, offset: unknown, others = ""): void {
  if (typeof offset !== "bigint" && !Number.isInteger(offset))
    throw new ConfigError(`${name}: ${inspect(offset)} is not an offset. Use a bigint${others}`)
}
