/**
 * Compares the exported types of a release with the current ones, and lists the changes that break programs.
 *
 * A value that a program receives may only become narrower, and a value that it gives may only become wider. No member
 * may disappear. A set of strings that a program receives, such as error codes, may grow.
 *
 * The compiler's own assignability is not enough: it accepts a removed option and a narrowed parameter of a method, and
 * refuses every class with private fields.
 */
import ts from "typescript"
import {
  alternativesOf,
  entriesOf,
  type Export,
  exportsOf,
  isForeign,
  isOptional,
  membersOf,
  parametersOf,
  programOf,
  signaturesOf,
} from "./declarations.js"
import { importFrom, storedNames } from "./releases.js"

/** What the user's program does with a value. */
type Use = "receives" | "gives"

const opposite = { receives: "gives", gives: "receives" } as const

/** Generic types can expand without an end. Deeper parts are not compared. */
const depthMax = 40

/** `name` is that of the release. `release` and `current` are the roots of builds. */
export async function typeBreaks(name: string, release: string, current: string): Promise<string[]> {
  const [before, now] = [entriesOf(release), entriesOf(current)]
  const program = programOf([...before, ...now].map(({ source }) => source))
  const comparison = new TypeComparison(program.getTypeChecker())
  for (const old of before) {
    const entry = now.find((each) => each.name === old.name)
    comparison.addModule(
      old.name,
      exportsOf(program, old.source, await importFrom(release, old.bundle)),
      entry === undefined ? new Map() : exportsOf(program, entry.source, await importFrom(current, entry.bundle)),
    )
  }
  const excepted = [...(storedNames("exceptions").byOwner.get(`types of ${name}`) ?? [])]
  return comparison.breaks().filter((line) => !excepted.some((path) => line.split(" ")[1]!.startsWith(path)))
}

/** `cause` is one object for all paths that lead to the same change. */
interface Break {
  readonly path: string
  readonly cause: { readonly text: string }
}

const broken = (text: string): Break[] => [{ path: "", cause: { text } }]
const under = (step: string, breaks: readonly Break[]): Break[] =>
  breaks.map(({ path, cause }) => ({ path: step + path, cause }))

/** Keeps the shortest path to each change. */
function distinct(breaks: readonly Break[]): Break[] {
  const longestFirst = breaks.toSorted((a, b) => b.path.length - a.path.length)
  return [...new Map(longestFirst.map((each) => [each.cause, each])).values()]
}

/** The result of the best of several candidates. */
function fewest<Candidate>(candidates: readonly Candidate[], compare: (candidate: Candidate) => Break[]): Break[] {
  let best: Break[] | undefined
  for (const candidate of candidates) {
    const breaks = compare(candidate)
    if (breaks.length === 0) return breaks
    if (best === undefined || breaks.length < best.length) best = breaks
  }
  return best ?? broken("is gone")
}

const isStructure = (type: ts.Type): boolean => (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0
const isGeneric = (type: ts.Type): boolean => (type.flags & ts.TypeFlags.Instantiable) !== 0
const targetOf = (type: ts.Type): ts.Type | undefined =>
  (type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference ? (type as ts.TypeReference).target : undefined

function positionOf({ symbol }: ts.TypeParameter): number | undefined {
  const declaration = symbol.declarations?.[0] as ts.TypeParameterDeclaration | undefined
  return (declaration?.parent as ts.SignatureDeclaration | undefined)?.typeParameters?.indexOf(declaration!)
}

export class TypeComparison {
  readonly #results = new Map<ts.Type, Map<ts.Type, Partial<Record<Use, Break[]>>>>()
  readonly #found: Break[] = []
  #depth = 0

  constructor(readonly checker: ts.TypeChecker) {}

  addModule(module: string, before: ReadonlyMap<string, Export>, now: ReadonlyMap<string, Export>): void {
    for (const [name, old] of before)
      for (const kind of ["type", "value"] as const) {
        const [was, is] = [old[kind], now.get(name)?.[kind]]
        if (was === undefined) continue
        // A type alone does not show its use. The functions that have it in their signatures do.
        const uses: Use[] = kind === "type" ? ["receives", "gives"] : ["receives"]
        const breaks = is === undefined ? broken("is gone") : fewest(uses, (use) => this.#compare(was, is, use))
        this.#found.push(...under(`${module} ${name}`, breaks))
      }
  }

  breaks(): string[] {
    return distinct(this.#found)
      .map(({ path, cause }) => `${path} ${cause.text}`)
      .sort()
  }

  #compare(old: ts.Type, now: ts.Type, use: Use): Break[] {
    if (old === now || this.#depth >= depthMax) return []
    const ofOld = this.#results.get(old) ?? new Map<ts.Type, Partial<Record<Use, Break[]>>>()
    const results = ofOld.get(now) ?? {}
    this.#results.set(old, ofOld.set(now, results))
    if (results[use] === undefined) {
      // A type that contains itself finds this result.
      results[use] = []
      this.#depth += 1
      results[use] = distinct(this.#types(old, now, use))
      this.#depth -= 1
    }
    return results[use]
  }

  #text(type: ts.Type): string {
    return this.checker.typeToString(type)
  }

  #changed(old: ts.Type, now: ts.Type): Break[] {
    return broken(`was ${this.#text(old)} and is ${this.#text(now)}`)
  }

  #types(old: ts.Type, now: ts.Type, use: Use): Break[] {
    if (old.isUnion() || now.isUnion()) return this.#unions(old, now, use)
    if (isStructure(old) && isStructure(now)) return this.#structures(old, now, use)
    if (old.isTypeParameter() && now.isTypeParameter() && positionOf(old) === positionOf(now)) {
      const unknown = this.checker.getUnknownType()
      return this.#compare(old.getConstraint() ?? unknown, now.getConstraint() ?? unknown, "gives")
    }
    if (isGeneric(old) && this.#text(old) === this.#text(now)) return []
    const [source, target] = use === "gives" ? [old, now] : [now, old]
    if (this.checker.isTypeAssignableTo(source, target)) return []
    // A program of the release does not set a type parameter that was added later.
    const implied = now.isTypeParameter() ? (now.getDefault() ?? now.getConstraint()) : undefined
    return implied === undefined ? this.#changed(old, now) : this.#compare(old, implied, use)
  }

  #unions(old: ts.Type, now: ts.Type, use: Use): Break[] {
    const sources = alternativesOf(use === "gives" ? old : now)
    const targets = alternativesOf(use === "gives" ? now : old)
    const mayGrow = use === "receives" && targets.filter((each) => each.isStringLiteral()).length > 1
    const breaks: Break[] = []
    for (const source of sources) {
      if (targets.includes(source) || (mayGrow && source.isStringLiteral())) continue
      const compare = (target: ts.Type): Break[] =>
        use === "gives" ? this.#compare(source, target, use) : this.#compare(target, source, use)
      const similar = targets.filter((each) => isStructure(each) && each.symbol?.name === source.symbol?.name)
      if (fewest([...similar, ...targets], compare).length === 0) continue
      if (similar.length === 0) return this.#changed(old, now)
      breaks.push(...fewest(similar, compare))
    }
    return breaks
  }

  #structures(old: ts.Type, now: ts.Type, use: Use): Break[] {
    const { checker } = this
    const [oldTarget, nowTarget] = [targetOf(old), targetOf(now)]
    const areArrays = checker.isArrayType(old) && checker.isArrayType(now)
    if (areArrays && oldTarget !== nowTarget && (use === "gives" ? now : old).symbol.name === "Array")
      return this.#changed(old, now)
    const isSameGeneric = oldTarget === nowTarget || (old.symbol !== undefined && old.symbol.name === now.symbol?.name)
    if (oldTarget !== undefined && nowTarget !== undefined && oldTarget !== old && (areArrays || isSameGeneric)) {
      const count = (oldTarget as ts.GenericType).typeParameters?.length ?? 0
      const given = checker.getTypeArguments(now as ts.TypeReference)
      const ofArguments = checker
        .getTypeArguments(old as ts.TypeReference)
        .slice(0, count)
        .flatMap((each, index) => under(`<${index}>`, this.#compare(each, given[index] ?? each, use)))
      return areArrays ? ofArguments : [...ofArguments, ...this.#compare(oldTarget, nowTarget, use)]
    }
    if ([old, now].every(({ symbol }) => isForeign(symbol) && !symbol.name.startsWith("__"))) {
      const fits = use === "gives" ? checker.isTypeAssignableTo(old, now) : checker.isTypeAssignableTo(now, old)
      if (fits) return []
    }
    // A program can give only those instances of a class that it has received.
    if (use === "gives" && old.isClass() && now.isClass()) return this.#compare(old, now, "receives")
    const ofCalls = signaturesOf(old).flatMap((was) =>
      fewest(signaturesOf(now), (is) => this.#signatures(was, is, use)),
    )
    const needsCall = use === "gives" && signaturesOf(old).length === 0 && signaturesOf(now).length > 0
    return [...this.#members(old, now, use), ...ofCalls, ...(needsCall ? broken("must now be a function") : [])]
  }

  #members(old: ts.Type, now: ts.Type, use: Use): Break[] {
    const [before, after] = [membersOf(old), membersOf(now)]
    const breaks: Break[] = []
    for (const name of before.keys()) if (!after.has(name)) breaks.push(...under(`.${name}`, broken("is gone")))
    for (const [name, is] of after) {
      const was = before.get(name)
      if (use === "gives" && !isOptional(is) && (was === undefined || isOptional(was)))
        breaks.push(...under(`.${name}`, broken("is now required")))
    }
    // Different kinds of objects meet in unions. Comparing their members would take long and show nothing more.
    if (breaks.length > 0) return breaks
    for (const [name, was] of before) {
      const types = [this.checker.getTypeOfSymbol(was), this.checker.getTypeOfSymbol(after.get(name)!)] as const
      breaks.push(...under(`.${name}`, this.#compare(...types, use)))
    }
    const [wasIndexed, isIndexed] = [old.getStringIndexType(), now.getStringIndexType()]
    if (wasIndexed === undefined) return breaks
    const ofIndex = isIndexed === undefined ? broken("is gone") : this.#compare(wasIndexed, isIndexed, use)
    return [...breaks, ...under("[string]", ofIndex)]
  }

  #signatures(old: ts.Signature, now: ts.Signature, use: Use): Break[] {
    // No program depends on a function that always failed.
    if (this.checker.getAwaitedType(old.getReturnType()) === this.checker.getNeverType()) return []
    const [before, after] = [parametersOf(this.checker, old), parametersOf(this.checker, now)]
    const breaks = before.flatMap(({ type }, index) => {
      const is = after[index]
      return under(`(${index})`, is === undefined ? broken("is gone") : this.#compare(type, is.type, opposite[use]))
    })
    for (const [index, { isRequired }] of after.entries())
      if (use === "receives" && isRequired && before[index]?.isRequired !== true)
        breaks.push(...under(`(${index})`, broken("is now required")))
    const isIgnored = ((use === "gives" ? now : old).getReturnType().flags & ts.TypeFlags.Void) !== 0
    if (isIgnored) return breaks
    return [...breaks, ...under("()", this.#compare(old.getReturnType(), now.getReturnType(), use))]
  }
}
