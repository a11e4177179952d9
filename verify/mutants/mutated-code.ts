/**
 * Creates the source code of built modules with the faults of mutants.
 *
 * A new process needs about 20 s of CPU time until V8 has compiled the program. So one process gets all faults, each
 * behind a switch: a changed function begins with its faulty copy, which runs only while `globalThis.ottlaMutant` is
 * the mutant's index. A fault outside of a function cannot have a switch.
 */
import { readFileSync } from "node:fs"
import ts from "typescript"
import { groupBy } from "../../src/core/base/group-by.js"
import type { Mutant } from "./mutants.js"

/** Source code by the URL of its module. */
export type Sources = Record<string, string>

const urlOf = (file: string): string => new URL(`../../src/${file}`, import.meta.url).href
const builtCode = (file: string): string => readFileSync(new URL(urlOf(file)), "utf8")

/** Replaces `[start, end)` with `text`. */
interface Change {
  readonly start: number
  readonly end: number
  readonly text: string
}

/** Throws if the text of an edit does not occur exactly once. */
function changesOf({ name, edits }: Mutant, file: string, code: string): Change[] {
  return edits
    .filter((edit) => edit.file === file)
    .map(({ find, replace }) => {
      const places = code.split(find).length - 1
      if (places !== 1)
        throw new Error(`mutant "${name}": expected this text once in ${file}, found it ${places} times: ${find}`)
      const start = code.indexOf(find)
      return { start, end: start + find.length, text: replace }
    })
}

/** Returns `[start, end)` of the code with the changes that lie in it. */
function changed(code: string, changes: readonly Change[], start = 0, end = code.length): string {
  let [result, at] = ["", start]
  for (const change of changes.toSorted((a, b) => a.start - b.start)) {
    if (change.start < start || change.end > end) continue
    result += code.slice(at, change.start) + change.text
    at = change.end
  }
  return result + code.slice(at, end)
}

const filesOf = ({ edits }: Mutant): string[] => [...new Set(edits.map(({ file }) => file))]

/** The modules with one fault that is always active. */
export function withFault(mutant: Mutant): Sources {
  const sources: Sources = {}
  for (const file of filesOf(mutant)) {
    const code = builtCode(file)
    sources[urlOf(file)] = changed(code, changesOf(mutant, file, code))
  }
  return sources
}

/** Returns the innermost body of a function that contains the change. */
function bodyAround(node: ts.Node, change: Change, source: ts.SourceFile): ts.Node | undefined {
  const contains = (part: ts.Node) => part.getStart(source) <= change.start && change.end <= part.end
  const inner = ts.forEachChild(node, (child) => (contains(child) ? bodyAround(child, change, source) : undefined))
  const body = ts.isFunctionLike(node) && "body" in node ? node.body : undefined
  return inner ?? (body !== undefined && contains(body) ? body : undefined)
}

/** Returns the faulty copies to insert. Undefined: a change is outside of all functions. */
function switchesFor(changes: readonly Change[], index: number, source: ts.SourceFile): Change[] | undefined {
  const switches: Change[] = []
  for (const body of new Set(changes.map((change) => bodyAround(source, change, source)))) {
    if (body === undefined) return undefined
    const start = body.getStart(source)
    const copy = changed(source.text, changes, start, body.end)
    const isActive = `globalThis.ottlaMutant === ${index}`
    switches.push(
      ts.isBlock(body)
        ? { start: start + 1, end: start + 1, text: `if (${isActive}) { ${copy}; return; }` }
        : { start, end: start, text: `${isActive} ? (${copy}) : ` },
    )
  }
  return switches
}

/** The modules with a switch for each mutant that can have one, and these mutants. */
export function withSwitches(mutants: readonly Mutant[]): { sources: Sources; switched: ReadonlySet<Mutant> } {
  const parsed = new Map(
    [...new Set(mutants.flatMap(filesOf))].map((file) => [
      file,
      ts.createSourceFile(file, builtCode(file), ts.ScriptTarget.Latest),
    ]),
  )
  const switched = new Set<Mutant>()
  const inserted = mutants.flatMap((mutant, index) => {
    const ofFiles = filesOf(mutant).map((file) => {
      const source = parsed.get(file)!
      return switchesFor(changesOf(mutant, file, source.text), index, source)?.map((change) => ({ ...change, file }))
    })
    if (!ofFiles.every((switches) => switches !== undefined)) return []
    switched.add(mutant)
    return ofFiles.flat()
  })
  const sources: Sources = {}
  for (const [file, changes] of groupBy(inserted, ({ file }) => file))
    sources[urlOf(file)] = changed(parsed.get(file)!.text, changes)
  return { sources, switched }
}
