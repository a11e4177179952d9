/**
 * Validates stored JSON, and gives a text or an integer the type that the schema wants: `Date`, `number` or `bigint`.
 *
 * Standard Schema does not describe a schema, so the places come from its issues. A time of RFC 3339 becomes a `Date`
 * if an issue names it, and the value is validated again. In the same way a bigint becomes a number if that keeps its
 * digits, and a safe integer becomes a bigint. A union also reports the issues of its wrong branches. So if the
 * converted value is named too, the combinations of such doubtful places are tried.
 *
 * Invariants: a value that is valid as it is stored stays unchanged. The schema has accepted each returned value.
 */
import { faultsOf, isIndex, type Path, type SchemaIssue, type SchemaResult } from "./schema-faults.js"
import { outputOf, type StandardSchema } from "./standard-schema.js"

/** Validations of one value. Most values with dates need two. */
const attemptsMax = 200
/** Attempts times places. It keeps a large invalid value from blocking the process. */
const effortMax = 200_000
/** From this attempt on, an issue counts for all items of an array. Some schemas report only their first issue. */
const wholeArraysAttempt = 8
/** With more doubtful places in one union, the items of an array are changed together. */
const separatePlacesMax = 6

/** RFC 3339, and the longer years of `toISOString`. */
const timeForm = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)T\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/i

/** NaN: it is no such time. `Date` alone would take the 30th of February for a day in March. */
function timeMsOf(text: string): number {
  const day = timeForm.exec(text)?.[1]
  return day !== undefined && new Date(day).toJSON()?.startsWith(day) ? Date.parse(text.toUpperCase()) : Number.NaN
}

const keepsDigits = (value: bigint): boolean =>
  Number(value).toLocaleString("en", { useGrouping: false }) === `${value}`

type Fields = Record<string, unknown>

/** A value that may have had another type. */
interface Place {
  readonly path: Path
  convert(): unknown
  isConverted: boolean
  /** The union that decides about it, once it is doubtful. */
  union?: Union
}

interface Union {
  readonly id: string
  readonly doubtful: Set<Place>
  /** The next combination. A set bit stands for a converted value. */
  combination: number
}

/**
 * Returns the output of the schema, without a promise if the schema returns none. `parse` is called for each attempt,
 * because a schema may change its input. Errors: as `outputOf`.
 */
export function validateStored<Output>(schema: StandardSchema<Output>, parse: () => unknown): Output | Promise<Output> {
  let search: TypeSearch | undefined
  const attempt = (value: unknown): Output | Promise<Output> => {
    const result = schema["~standard"].validate(value)
    return "then" in result ? result.then(settle) : settle(result)
  }
  const settle = (result: SchemaResult<Output>): Output | Promise<Output> => {
    if (result.issues === undefined) return result.value
    const value = parse()
    search ??= new TypeSearch(value)
    return search.advance(result.issues, value)
      ? attempt(search.converted(value))
      : outputOf({ issues: search.fewestIssues })
  }
  return attempt(parse())
}

class TypeSearch {
  /** The issues of the attempt that came closest. They show what is wrong apart from the dates. */
  fewestIssues: readonly SchemaIssue[] = []
  readonly #places = new Map<string, Place>()
  readonly #unions = new Map<string, Union>()
  #attempts = 0
  #fewestCount = Number.POSITIVE_INFINITY
  /** An integer is tried as a bigint although no issue has named that type. Later issues would mislead. */
  #hasGuessed = false

  constructor(stored: unknown) {
    this.#findPlaces(stored, [])
  }

  #findPlaces(value: unknown, path: string[]): void {
    if (typeof value === "string") {
      const ms = timeMsOf(value)
      if (!Number.isNaN(ms)) this.#add(path, () => new Date(ms))
    } else if (typeof value === "bigint") {
      if (keepsDigits(value)) this.#add(path, () => Number(value))
    } else if (typeof value === "object" && value !== null)
      for (const key of Object.keys(value)) {
        path.push(key)
        this.#findPlaces((value as Fields)[key], path)
        path.pop()
      }
  }

  #add(path: Path, convert: () => unknown): void {
    this.#places.set(idOf(path), { path: [...path], convert, isConverted: false })
  }

  /** Safe integers are too many to try them all, so one is a place only if an issue names it. */
  #findIntegers(issues: readonly SchemaIssue[], stored: unknown): void {
    const valueAt = (path: Path): unknown => path.reduce((outer, key) => (outer as Fields | null)?.[key], stored)
    const canMend = (path: Path): boolean => this.#places.has(idOf(path)) || Number.isSafeInteger(valueAt(path))
    for (const { path, wantsBigint } of faultsOf(issues, [], canMend)) {
      const value = valueAt(path)
      if (!Number.isSafeInteger(value) || this.#places.has(idOf(path))) continue
      this.#add(path, () => BigInt(value as number))
      this.#hasGuessed ||= !wantsBigint
    }
  }

  /** Writes the chosen types into a value that was just parsed. */
  converted(value: unknown): unknown {
    for (const { path, convert, isConverted } of this.#places.values()) {
      if (!isConverted) continue
      if (path.length === 0) return convert()
      const parent = path.slice(0, -1).reduce((outer, key) => outer[key] as Fields, value as Fields)
      parent[path.at(-1)!] = convert()
    }
    return value
  }

  /** Chooses the types of the next attempt from the issues of the last one. False: nothing is left to try. */
  advance(issues: readonly SchemaIssue[], stored: unknown): boolean {
    this.#attempts++
    if (issues.length < this.#fewestCount) {
      this.#fewestCount = issues.length
      this.fewestIssues = issues
    } else if (this.#attempts === 2 && this.#unions.size === 0 && !this.#hasGuessed)
      // The schema may want a text or a date, and refuse this one. Only one of the two attempts shows why.
      this.fewestIssues = [...issues, ...this.fewestIssues]
    this.#findIntegers(issues, stored)
    const { size } = this.#places
    if (size === 0 || this.#attempts >= attemptsMax || (this.#attempts - 1) * size > effortMax) return false
    const faults = faultsOf(issues, [], (path) => this.#places.has(idOf(path)))
    const named = new Map<Place, Path>()
    for (const { path, unionPath = path } of faults) {
      const place = this.#places.get(idOf(path))
      if (place !== undefined && place.union === undefined) named.set(place, unionPath)
    }
    if (this.#convert([...named.keys()].filter(({ isConverted }) => !isConverted))) return true
    for (const [place, unionPath] of named) this.#doubt(place, idOf(unionPath))
    const failing = new Set(faults.flatMap(({ path }) => idsAlong(path)))
    // A union that has chosen its branch by a text, or a function that checks a whole object, does not name the place.
    // So all places near the faults become doubtful, and then those further away.
    for (let levels = 0; !this.#combine(failing); levels++) {
      if (faults.every(({ path }) => path.length < levels)) return false
      const near = new Set(faults.map(({ path }) => idOf(path.slice(0, Math.max(0, path.length - levels)))))
      for (const place of this.#places.values()) {
        const id = idsAlong(place.path).find((each) => near.has(each) || each === place.union?.id)
        if (id !== undefined && id !== place.union?.id) this.#doubt(place, id)
      }
    }
    return true
  }

  #convert(places: readonly Place[]): boolean {
    for (const place of places) place.isConverted = true
    if (this.#attempts >= wholeArraysAttempt && places.length > 0) {
      const shapes = new Set(places.map(shapeOf))
      for (const place of this.#places.values())
        if (place.union === undefined && shapes.has(shapeOf(place))) place.isConverted = true
    }
    return places.length > 0
  }

  #doubt(place: Place, id: string): void {
    place.union?.doubtful.delete(place)
    if (place.union?.doubtful.size === 0) this.#unions.delete(place.union.id)
    place.union = this.#unions.get(id) ?? { id, doubtful: new Set(), combination: 0 }
    place.union.doubtful.add(place)
    place.union.combination = 0
    this.#unions.set(id, place.union)
  }

  /** Gives each union that has failed its next combination. False: none has one left. */
  #combine(failing: ReadonlySet<string>): boolean {
    let hasChanged = false
    for (const [id, union] of this.#unions) {
      if (!failing.has(id)) continue
      const { combination } = union
      const doubtful = [...union.doubtful]
      const groups = doubtful.map((place) => (doubtful.length > separatePlacesMax ? shapeOf(place) : place))
      const bits = new Map([...new Set(groups)].map((group, bit) => [group, bit]))
      if (combination >= 2 ** bits.size) continue
      for (const [index, place] of doubtful.entries())
        place.isConverted = Math.floor(combination / 2 ** bits.get(groups[index]!)!) % 2 === 1
      union.combination++
      hasChanged = true
    }
    return hasChanged
  }
}

const idOf = (path: Path): string => JSON.stringify(path)

/** The ids of the path and of all that contain it, the outermost first. */
const idsAlong = (path: Path): string[] => [...path.map((_, depth) => idOf(path.slice(0, depth))), idOf(path)]

/** Equal for the same field of all items of an array. */
const shapeOf = ({ path }: Place): string => idOf(path.map((key) => (isIndex(key) ? "0" : key)))
