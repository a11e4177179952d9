/** Finds the exports of each entry of the package, their members, and the options of their functions. */
import type ts from "typescript"
import {
  alternativesOf,
  entriesOf,
  exportsOf,
  isForeign,
  isOptional,
  membersOf,
  parametersOf,
  programOf,
  signaturesOf,
} from "./declarations.js"
import { Names } from "./names.js"
import { importFrom } from "./releases.js"

export async function exportNames(root: string): Promise<Names> {
  const names = new Names()
  const entries = entriesOf(root)
  const program = programOf(entries.map(({ source }) => source))
  const checker = program.getTypeChecker()

  const ownMembers = (type: ts.Type): [string, ts.Symbol][] =>
    alternativesOf(type).flatMap((each) =>
      checker.isArrayType(each) ? [] : [...membersOf(each)].filter(([, member]) => !isForeign(member)),
    )
  const choices = (type: ts.Type): string[] =>
    alternativesOf(type).flatMap((each) => (each.isStringLiteral() ? [JSON.stringify(each.value)] : []))

  function addOptions(owner: string, type: ts.Type): void {
    for (const signature of signaturesOf(type))
      for (const [index, parameter] of parametersOf(checker, signature).entries()) {
        const given = parameter.type.getNonNullableType()
        const item = given.getNumberIndexType() ?? given
        const options = ownMembers(item).filter(([, member]) => isOptional(member))
        names.add(
          `options ${owner}(${index})`,
          options.map(([name]) => name),
        )
      }
  }

  function addMembers(owner: string, type: ts.Type): void {
    names.add(`members ${owner}`, choices(type))
    addOptions(owner, type)
    for (const [name, member] of ownMembers(type)) {
      const memberType = checker.getTypeOfSymbol(member)
      const isMethod = memberType.getCallSignatures().length > 0 && memberType.getProperties().length === 0
      names.add(`members ${owner}`, [isMethod ? `${name}()` : name])
      if (isMethod) addOptions(`${owner}.${name}`, memberType)
    }
  }

  for (const entry of entries) {
    names.add(`entry ${entry.name}`, entry.conditions)
    // Two entries can have the same source. Their members are stored once.
    const folder = entry.source.split(/[\\/]/).at(-2)
    for (const [name, { type, value }] of exportsOf(program, entry.source, await importFrom(root, entry.bundle))) {
      if (type !== undefined) names.add(`types ${entry.name}`, [name])
      if (value !== undefined)
        names.add(`exports ${entry.name}`, [value.getCallSignatures().length > 0 ? `${name}()` : name])
      for (const each of [type, value]) if (each !== undefined) addMembers(`${folder} ${name}`, each)
    }
  }
  return names
}
