/**
 * Runs the patterns of ECMA 262 that RE2 refuses: look-around, large counts and all properties of Unicode.
 *
 * All states of an automaton advance together, so the time is linear in the text's length. Each look-around has its
 * own automaton, which finds in one pass all places where it holds. `RegExp` only tests single characters.
 */
import { SchemaValueError, schemaDepthMax } from "../format.js"

/** Each needs one byte for each character of the text. */
export const lookAroundsMax = 32
/** States that one automaton may visit for a text. */
const stepsMin = 2_000_000
const stepsPerCharacter = 16

interface Text {
  readonly characters: readonly string[]
  /** For each look-around: 1 at the places where its pattern matches. */
  readonly matches: Uint8Array[]
}

type Condition = (text: Text, at: number) => boolean

interface State {
  readonly next: State[]
  readonly character?: RegExp
  readonly condition?: Condition
}

/** Creates the states of a part of the pattern, which lead to `next`. */
type Build = (next: State, isBackward: boolean) => State

interface Automaton {
  readonly start: State
  readonly isBackward: boolean
}

const accepted: State = { next: [] }

const tokenPattern = new RegExp(
  [
    /\((?:\?(?:<?[=!]|:|<[^>]*>))?/,
    /(?:[*+?]|\{\d+,?\d*\})\??/,
    /\[(?:\\[\s\S]|[^\\\]])*\]/,
    /\\u[dD][89abAB]\w\w\\u[dD][c-fC-F]\w\w/,
    /\\(?:[pPu]\{[^}]*\}|u[\da-fA-F]{4}|x[\da-fA-F]{2}|c[a-zA-Z]|[\s\S])|[\s\S]/,
  ]
    .map(({ source }) => source)
    .join("|"),
  "gu",
)

const isBoundary: Condition = ({ characters }, at) =>
  /\w/.test(characters[at - 1] ?? "") !== /\w/.test(characters[at] ?? "")

const anchors: ReadonlyMap<string, Condition> = new Map<string, Condition>([
  ["^", (_, at) => at === 0],
  ["$", ({ characters }, at) => at === characters.length],
  ["\\b", isBoundary],
  ["\\B", (text, at) => !isBoundary(text, at)],
])

const shortCounts: Readonly<Record<string, string>> = { "*": "{0,}", "+": "{1,}", "?": "{0,1}" }

const repeated =
  (part: Build, least: number, most: number | undefined): Build =>
  (next, isBackward) => {
    let start: State = { next: [next] }
    if (most === undefined) {
      const body = part(start, isBackward)
      start.next.push(body)
      if (least > 0) start = body
    } else for (let count = least; count < most; count++) start = { next: [part(start, isBackward), next] }
    for (let count = most === undefined ? 1 : 0; count < least; count++) start = part(start, isBackward)
    return start
  }

/** Inner look-arounds come first, and the whole pattern last. Errors: SyntaxError. */
function automataOf(source: string, flags: string): Automaton[] {
  const tokens: string[] = (source.match(tokenPattern) ?? []).reverse()
  const automata: Automaton[] = []

  function alternatives(depth: number): Build {
    if (depth > schemaDepthMax) throw new SyntaxError("it is too deep")
    const choices: Build[][] = [[]]
    for (let token = tokens.pop(); token !== undefined && token !== ")"; token = tokens.pop()) {
      const parts = choices.at(-1)!
      const [, least, most = least] = /^\{(\d+)(?:,(\d*))?\}/.exec(shortCounts[token[0]!] ?? token) ?? []
      if (token === "|") choices.push([])
      else if (least === undefined) parts.push(atom(token, depth))
      else parts.push(repeated(parts.pop()!, Number(least), most === "" ? undefined : Number(most)))
    }
    return (next, isBackward) => ({
      next: choices.map((parts) =>
        (isBackward ? parts : parts.toReversed()).reduce((rest, part) => part(rest, isBackward), next),
      ),
    })
  }

  function lookAround(token: string, depth: number): Condition {
    const isBackward = !token.includes("<")
    const index = automata.push({ start: alternatives(depth + 1)(accepted, isBackward), isBackward }) - 1
    if (index >= lookAroundsMax) throw new SyntaxError("it has too many look-arounds")
    const wanted = token.endsWith("=") ? 1 : 0
    return ({ matches }, at) => matches[index]![at] === wanted
  }

  function atom(token: string, depth: number): Build {
    const condition = /^\(\?<?[=!]$/.test(token) ? lookAround(token, depth) : anchors.get(token)
    if (condition !== undefined) return (next) => ({ next: [next], condition })
    if (token === "(" && tokens.at(-1) === "?") throw new SyntaxError("it has flags")
    if (token.startsWith("(")) return alternatives(depth + 1)
    // Without the flag u, JavaScript reads an escape that only Java knows as a letter.
    if (/^\\[1-9k]/.test(token) || (flags === "" && /\\[^\W_bdDfnrsStuvwWx]/.test(token)))
      throw new SyntaxError("it has a back-reference or an unknown escape")
    const character = new RegExp(token, flags)
    return (next) => ({ next: [next], character })
  }

  automata.push({ start: alternatives(0)(accepted, false), isBackward: false })
  return automata
}

/** 1 at each place where a match ends. Backward, that is where it begins in the text. */
function matchesOf({ start, isBackward }: Automaton, text: Text): Uint8Array {
  const { length } = text.characters
  const matches = new Uint8Array(length + 1)
  let stepsLeft = stepsMin + stepsPerCharacter * length
  let advanced: State[] = []
  for (let step = 0; step <= length; step++) {
    const at = isBackward ? length - step : step
    const character = text.characters[isBackward ? at - 1 : at] ?? ""
    const active = new Set(advanced).add(start)
    advanced = []
    for (const state of active) {
      if (state.character?.test(character)) advanced.push(state.next[0]!)
      if (state.character === undefined && state.condition?.(text, at) !== false)
        for (const next of state.next) active.add(next)
    }
    stepsLeft -= active.size
    if (stepsLeft < 0) throw new SchemaValueError("", "a pattern needs too many steps for this text. Begin it with ^")
    matches[at] = Number(active.has(accepted))
  }
  return matches
}

/** The caller limits the size of the pattern. Undefined: it is invalid, or needs backtracking. */
export function lookAroundPattern(source: string): { test(text: string): boolean } | undefined {
  for (const flags of ["u", ""])
    try {
      const automata = automataOf(new RegExp(source, flags).source, flags)
      return {
        test(given: string): boolean {
          const text: Text = { characters: [...given], matches: [] }
          for (const automaton of automata) text.matches.push(matchesOf(automaton, text))
          return text.matches.at(-1)!.includes(1)
        },
      }
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error
    }
  return undefined
}
