/** Loads the entries of the package with TypeScript's compiler, and tells which parts of a type are public. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import ts from "typescript"
import { checkout } from "./releases.js"

export interface Entry {
  /** As in an import, such as `ottla/client`. */
  readonly name: string
  readonly conditions: readonly string[]
  readonly source: string
  readonly bundle: string
}

export function entriesOf(root: string): Entry[] {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"))
  return Object.entries<string | { types: string; default: string }>(exports).flatMap(([path, files]) => {
    if (typeof files === "string") return []
    const source = join(root, files.types.replace("dist/types", "src").replace(".d.ts", ".ts"))
    return [{ name: `ottla${path.slice(1)}`, conditions: Object.keys(files), source, bundle: files.default }]
  })
}

/** The compiler computes only the types that it is asked for, so this is much faster than a check of the sources. */
export function programOf(files: readonly string[], further: ts.CompilerOptions = {}): ts.Program {
  const { compilerOptions } = JSON.parse(readFileSync(join(checkout, "tsconfig.json"), "utf8"))
  const { options } = ts.convertCompilerOptionsFromJson(compilerOptions, checkout)
  return ts.createProgram(files, { ...options, ...further, typeRoots: [join(checkout, "node_modules/@types")] })
}

export interface Export {
  readonly type: ts.Type | undefined
  /** Undefined also for a class that is exported only as a type. */
  readonly value: ts.Type | undefined
}

/** `values`: the module at run time. */
export function exportsOf(program: ts.Program, source: string, values: object): Map<string, Export> {
  const checker = program.getTypeChecker()
  const module = checker.getSymbolAtLocation(program.getSourceFile(source)!)!
  const found = new Map<string, Export>()
  for (const exported of checker.getExportsOfModule(module)) {
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
    if (!isPublic(symbol)) continue
    // A module that exports itself as its default has no further names.
    const value = symbol === module ? checker.getUnknownType() : checker.getTypeOfSymbol(symbol)
    found.set(exported.name, {
      type: symbol.flags & ts.SymbolFlags.Type ? checker.getDeclaredTypeOfSymbol(symbol) : undefined,
      value: exported.name in values ? value : undefined,
    })
  }
  return found
}

/** Whether JavaScript, Node or a dependency declares it. */
export const isForeign = (symbol: ts.Symbol | undefined): boolean =>
  symbol?.declarations?.some((each) => each.getSourceFile().isDeclarationFile) === true

const isHidden = (declaration: ts.Declaration): boolean =>
  (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0 ||
  ts.getJSDocTags(declaration).some(({ tagName }) => tagName.text === "internal")

const isPublic = ({ name, declarations = [] }: ts.Symbol): boolean =>
  !name.startsWith("#") && name !== "prototype" && (declarations.length === 0 || !declarations.every(isHidden))

/** The name of `[Symbol.dispose]` is `@dispose`. */
export function membersOf(type: ts.Type): Map<string, ts.Symbol> {
  const members = type.getProperties().filter(isPublic)
  return new Map(members.map((member) => [member.name.replace(/^__(@\w+)@\d+$/, "$1"), member]))
}

export const signaturesOf = (type: ts.Type): ts.Signature[] =>
  [...type.getCallSignatures(), ...type.getConstructSignatures()].filter(
    ({ declaration }) => declaration === undefined || !isHidden(declaration),
  )

export const alternativesOf = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type])

export const isOptional = (member: ts.Symbol): boolean => (member.flags & ts.SymbolFlags.Optional) !== 0

export interface Parameter {
  readonly type: ts.Type
  readonly isRequired: boolean
}

/** A rest parameter whose type is a tuple counts as one parameter for each element. */
export function parametersOf(checker: ts.TypeChecker, signature: ts.Signature): Parameter[] {
  return signature.parameters.flatMap((parameter, position) => {
    const type = checker.getTypeOfSymbol(parameter)
    const declaration = parameter.valueDeclaration as ts.ParameterDeclaration | undefined
    if (declaration?.dotDotDotToken === undefined) {
      const isRequired = declaration === undefined || !checker.isOptionalParameter(declaration)
      return [{ type: signature.getTypeParameterAtPosition(position), isRequired }]
    }
    if (!checker.isTupleType(type)) return [{ type, isRequired: false }]
    const tuple = type as ts.TupleTypeReference
    return checker
      .getTypeArguments(tuple)
      .map((each, index) => ({ type: each, isRequired: index < tuple.target.minLength }))
  })
}
