/** Finds the error codes in a response, at every level. It visits only the fields that lead to a declared code. */
import type { Fields } from "./field.js"
import type { Api } from "./message.js"
import { includesVersion } from "./versions.js"

/** Calls `found` for each code except NONE. Fields with a default may be missing in the value. */
export type ErrorFinder = (value: object, found: (errorCode: number) => void) => void

/** It is generated like a codec, because a function that reads fields of many messages is slow for each of them. */
export const errorFinder = (api: Api, version: number): ErrorFinder =>
  new Function("v", "found", statementsOf(api.response.fields, version)) as ErrorFinder

/** Source code that visits the struct `v`. Empty: these fields have no error code. */
function statementsOf(fields: Fields, version: number): string {
  let source = ""
  for (const [name, field] of Object.entries(fields)) {
    if (!includesVersion(field.versions, version)) continue
    const nested = (field.element ?? field).fields
    const inner = nested === undefined ? "" : statementsOf(nested, version)
    const structs = field.element === undefined ? "[content]" : "content"
    if (inner !== "") source += `{ const content = v.${name}; if (content) for (const v of ${structs}) {\n${inner}} }\n`
    else if (/errorCode$/i.test(name)) source += `if (v.${name}) found(v.${name})\n`
  }
  return source
}
