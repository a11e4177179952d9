/** Refuses a record with content that its schema has no field for. */
import { unexpected, unknownField } from "./mismatch.js"
import type { RecordType } from "./model.js"
import { type Entries, fieldOf, isPlainObject } from "./objects.js"

/** The check throws a Mismatch. A field that is undefined counts as absent. */
export function lostFieldsCheck(type: RecordType): (value: Entries) => void {
  const names = [...type.fieldsByName.keys()]
  return (value) => {
    let at = 0
    // Most values have only known fields, in the order of the schema.
    for (const key in value)
      if (key !== names[at++] && !type.fieldsByName.has(key) && Object.hasOwn(value, key) && value[key] !== undefined)
        throw unknownField(type, key)
    // A Map or a Date has no keys, and would be written as the defaults.
    if (at === 0 && !isPlainObject(value) && names.every((name) => fieldOf(value, name) === undefined))
      throw unexpected(type, value, "as a plain object")
  }
}
