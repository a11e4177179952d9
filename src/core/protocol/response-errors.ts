/** Finds the error codes in a response, at every level. It visits only the fields that lead to a declared code. */
import type { Fields } from "./field.js"
import type { Api } from "./message.js"
import { includesVersion } from "./versions.js"

/** Calls `found` for each code except NONE. Fields with a default may be missing in the value. */
export type ErrorFinder = (value: object, found: (errorCode: number) => void) => void

type Struct = Readonly<Record<string, unknown>>

export const errorFinder = (api: Api, version: number): ErrorFinder =>
  finderOf(api.response.fields, version) ?? (() => {})

/** Undefined: these fields have no error code. */
function finderOf(fields: Fields, version: number): ErrorFinder | undefined {
  const finders: ErrorFinder[] = []
  for (const [name, field] of Object.entries(fields)) {
    if (!includesVersion(field.versions, version)) continue
    const nested = (field.element ?? field).fields
    const inner = nested && finderOf(nested, version)
    if (inner !== undefined) finders.push(inField(name, inner))
    else if (/errorCode$/i.test(name)) finders.push(codeIn(name))
  }
  if (finders.length <= 1) return finders[0]
  return (value, found) => {
    for (const finder of finders) finder(value, found)
  }
}

const codeIn =
  (name: string): ErrorFinder =>
  (value, found) => {
    const code = (value as Struct)[name] as number | undefined
    if (code) found(code)
  }

const inField =
  (name: string, inner: ErrorFinder): ErrorFinder =>
  (value, found) => {
    const content = (value as Struct)[name]
    if (Array.isArray(content)) for (const element of content) inner(element, found)
    else if (content != null) inner(content, found)
  }
