/** Parses the options of a `.proto` text, whose values can be messages in Protobuf's text format. */
import { schemaDepthMax } from "../format.js"
import { Literal, type Option, type OptionName, type OptionValue } from "./proto-file.js"
import type { Scanner } from "./scanner.js"

/** Reads `name = value`. */
export function parseOption(scanner: Scanner): Option {
  const { name, isCustom } = parseName(scanner)
  const path: OptionName[] = []
  while (scanner.skip(".")) {
    const next = parseName(scanner)
    if (next.isCustom) path.push(next)
    else for (const part of next.name.split(".")) if (part !== "") path.push({ name: part, isCustom: false })
    if (!next.isCustom && next.name.endsWith(".")) path.push(parseName(scanner))
    checkDepth(scanner, path.length)
  }
  scanner.expect("=")
  return { name, isCustom, path, value: parseValue(scanner, path.length) }
}

/** Reads the options in brackets, if there are any. */
export function parseOptionList(scanner: Scanner): Option[] {
  const options: Option[] = []
  if (!scanner.skip("[")) return options
  do options.push(parseOption(scanner))
  while (scanner.skip(","))
  scanner.expect("]")
  return options
}

export function checkDepth(scanner: Scanner, depth: number): void {
  if (depth > schemaDepthMax) scanner.fail(`there are more than ${schemaDepthMax} levels`)
}

function parseName(scanner: Scanner): OptionName {
  const isCustom = scanner.skip("(")
  const name = scanner.word()
  if (isCustom) scanner.expect(")")
  return { name, isCustom }
}

function parseValue(scanner: Scanner, depth: number): OptionValue {
  checkDepth(scanner, depth)
  if (scanner.isAtString()) return scanner.string()
  if (scanner.skip("{")) return parseMembers(scanner, depth + 1)
  const at = scanner.position()
  if (!scanner.skip("[")) return new Literal(scanner.word("a value"), at)
  const list: OptionValue[] = []
  while (!scanner.skip("]")) {
    list.push(parseValue(scanner, depth + 1))
    if (scanner.peek() !== "]") scanner.expect(",")
  }
  return list
}

/** The values of a name that occurs several times become one list. */
function parseMembers(scanner: Scanner, depth: number): OptionValue {
  const members = new Map<string, OptionValue>()
  while (!scanner.skip("}")) {
    const isExtension = scanner.skip("[")
    const name = isExtension ? `[${scanner.word()}]` : scanner.word()
    if (isExtension) scanner.expect("]")
    if (scanner.peek() !== "{") scanner.expect(":")
    const value = parseValue(scanner, depth)
    const earlier = members.get(name)
    if (earlier === undefined) members.set(name, value)
    else {
      const list = Array.isArray(earlier) ? earlier : [earlier]
      for (const each of Array.isArray(value) ? value : [value]) list.push(each)
      members.set(name, list)
    }
    if (!scanner.skip(",")) scanner.skip(";")
  }
  return members
}
