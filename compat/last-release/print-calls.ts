/**
 * Prints the public calls of the sources in the folder of the first argument, and the options of each, one in a line:
 * `ottla/client Consumer.run retry.attempts`. It leaves out what is deprecated.
 *
 * This is a program, because the compiler would block the checks that run at the same time.
 */
import ts from "typescript"
import { alternativesOf, entriesOf, exportsOf, isForeign, membersOf } from "../../verify/promises/declarations.js"
import { parametersOf, programOf, signaturesOf } from "../../verify/promises/declarations.js"

/** The names in the path of an option, as in `retry.attempts`. */
const depthMax = 3

const entries = entriesOf(process.argv[2]!)
const program = programOf(entries.map(({ source }) => source))
const checker = program.getTypeChecker()

const isCurrent = (item: ts.Symbol | ts.Signature): boolean =>
  !item.getJsDocTags().some(({ name }) => name === "deprecated")

/** False for an instance, such as a consumer or a signal. `Omit` and `Pick` are foreign, and their results are data. */
function isData(type: ts.Type): boolean {
  if (!(type.flags & ts.TypeFlags.Object)) return type.isIntersection() && type.types.some(isData)
  if ((type as ts.ObjectType).objectFlags & ts.ObjectFlags.Mapped) return true
  return !isForeign(type.symbol) && !(type.symbol?.flags & ts.SymbolFlags.Class)
}

interface Option {
  readonly path: string
  readonly member: ts.Symbol
}

function optionsOf(given: ts.Type, depth: number): Option[] {
  if (depth > depthMax) return []
  const alternatives = (type: ts.Type): readonly ts.Type[] =>
    alternativesOf(checker.getBaseConstraintOfType(type) ?? type)
  return alternatives(given)
    .flatMap((type) => (checker.isArrayType(type) ? alternatives(type.getNumberIndexType()!) : type))
    .flatMap((type) => (isData(type) ? [...membersOf(type)] : []))
    .flatMap(([name, member]) => [
      { path: name, member },
      ...optionsOf(checker.getTypeOfSymbol(member), depth + 1).map((inner) => ({
        ...inner,
        path: `${name}.${inner.path}`,
      })),
    ])
}

/** An option is deprecated if one overload says so. */
function callsOf(name: string, type: ts.Type): string[] {
  const signatures = signaturesOf(type.getNonNullableType())
  if (!signatures.some(isCurrent)) return []
  const call = type.getConstructSignatures().length > 0 ? `new ${name}` : name
  const options = signatures.flatMap((each) => parametersOf(checker, each)).flatMap((each) => optionsOf(each.type, 1))
  const deprecated = new Set(options.filter(({ member }) => !isCurrent(member)).map(({ path }) => path))
  return [call, ...options.filter(({ path }) => !deprecated.has(path)).map(({ path }) => `${call} ${path}`)]
}

const methodsOf = (owner: string, type: ts.Type): string[] =>
  [...membersOf(type)]
    .filter(([, member]) => isCurrent(member) && !isForeign(member))
    .flatMap(([name, member]) => callsOf(`${owner}.${name}`, checker.getTypeOfSymbol(member)))

/** Counts each export as a value. A mere type has no calls as one. */
const everyValue = new Proxy({}, { has: () => true })

const lines = entries.flatMap((entry) =>
  [...exportsOf(program, entry.source, everyValue)]
    .flatMap(([name, { type, value }]) => [
      ...callsOf(name, value!),
      ...[value, type].flatMap((each) => (each === undefined ? [] : methodsOf(name, each))),
    ])
    .map((call) => `${entry.name} ${call}\n`),
)
process.stdout.write([...new Set(lines)].join(""))
