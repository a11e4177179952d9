/** Refuses a record in which a default would replace a value that was given under a wrong name. */
import { unexpected, unknownField } from "./mismatch.js"
import type { RecordType } from "./model.js"
import { type Entries, fieldOf, isPlainObject } from "./objects.js"

const rememberedNamesMax = 1000
/** Shorter names are all close to each other. */
const misspeltLengthMin = 5

const lettersOf = (name: string): string => name.toLowerCase().replace(/[_-]/g, "")

/** Beside case and underscores, one letter differs or two are swapped. `createdBy` and `line2` are other names. */
function isMisspelt(given: string, known: string): boolean {
  const [one, other] = [lettersOf(given), lettersOf(known)]
  if (one === other) return true
  if (Math.max(one.length, other.length) < misspeltLengthMin) return false
  let at = 0
  while (one[at] === other[at]) at++
  const [a, b] = [one.slice(at), other.slice(at)]
  if (/^\d/.test(a) || /^\d/.test(b)) return false
  return a.slice(1) === b || [b.slice(1), a.charAt(0) + b.slice(1), b.charAt(1) + b.charAt(0) + b.slice(2)].includes(a)
}

/** Other unknown fields pass, because programs without `logicalTypes` rely on that. The check throws a Mismatch. */
export function lostFieldsCheck(type: RecordType): (value: Entries) => void {
  const names = [...type.fieldsByName.keys()]
  const meantNames = new Map<string, string | undefined>()
  const check = (value: Entries): void => {
    const isAbsent = (name: string | undefined): boolean => name !== undefined && fieldOf(value, name) === undefined
    const isEmpty = names.every(isAbsent)
    if (isEmpty && !isPlainObject(value)) throw unexpected(type, value, "as a plain object")
    for (const key of Object.keys(value)) {
      if (type.fieldsByName.has(key) || value[key] === undefined) continue
      if (meantNames.size >= rememberedNamesMax) meantNames.clear()
      if (!meantNames.has(key))
        meantNames.set(
          key,
          names.find((name) => isMisspelt(key, name)),
        )
      const isWrapper = isEmpty && isPlainObject(value[key])
      if (isWrapper || isAbsent(meantNames.get(key))) throw unknownField(type, key)
    }
  }
  return (value) => {
    let at = 0
    // Most values have only known fields, in the order of the schema.
    for (const key in value) if (key !== names[at++] && !type.fieldsByName.has(key)) return check(value)
    if (at === 0) check(value)
  }
}
