/**
 * Compiles regular expressions of users with the syntax of RE2, as in Kafka's brokers.
 *
 * The time to match a name is linear in its length, and the size of an expression is limited before it is compiled.
 */
import type loadRe2js from "./required-re2js.cjs"

export type Re2js = ReturnType<typeof loadRe2js>

export const regexLengthMax = 4096
/**
 * Limit for the estimated number of instructions of an expression. For a name of 249 characters all instructions may be
 * active at each character, which takes a few ms at this limit. An expression with few repetitions, such as a list of
 * names, has only a few active instructions at a time, so it may be larger.
 */
export const regexCostMax = 200
export const plainRegexCostMax = regexLengthMax
export const plainRegexRepetitionsMax = 4

export interface CompiledRegex {
  /** Whether the expression matches the whole name. */
  matches(name: string): boolean
  /** Cost per character, relative to a simple expression. */
  readonly cost: number
}

/** Returns the compiled expression, or the reason why it is not valid. */
export function compileBounded(loadEngine: () => Re2js, regex: string): CompiledRegex | string {
  if (regex.length > regexLengthMax) return `it is longer than ${regexLengthMax} characters`
  const { cost, repetitions, hasCounts } = estimate(regex)
  const isPlain = !hasCounts && repetitions <= plainRegexRepetitionsMax
  if (cost > (isPlain ? plainRegexCostMax : regexCostMax))
    return "it is too expensive to match; use fewer or smaller repetitions"
  const { RE2JS, RE2JSException } = loadEngine()
  try {
    const pattern = RE2JS.compile(regex)
    return { matches: (name) => pattern.matches(name), cost: isPlain ? 1 : Math.max(1, cost / 16) }
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
    return "error" in error && typeof error.error === "string" ? error.error : error.message
  }
}

/**
 * Estimates the number of instructions from the text: a count repeats the part before it. The estimate is not exact for
 * unusual expressions, but never much too low.
 */
function estimate(regex: string): { cost: number; repetitions: number; hasCounts: boolean } {
  const open: number[] = []
  let sum = 0
  let last = 0
  let repetitions = 0
  let hasCounts = false
  const add = (cost: number) => {
    sum += cost
    last = cost
  }
  for (let at = 0; at < regex.length; at++) {
    const letter = regex[at]!
    if (letter === "\\") {
      // The braces of a named class such as \p{L} are not a count.
      if (/[pP]/.test(regex[at + 1] ?? "") && regex[at + 2] === "{") at = Math.max(at, regex.indexOf("}", at))
      else at++
      add(1)
    } else if (letter === "[") {
      at = endOfClass(regex, at)
      add(1)
    } else if (letter === "(") {
      open.push(sum)
      sum = 0
      last = 0
      // Flags and group names add no instructions.
      const head = /^\(\?(?:P?<[^>]*>|[a-zA-Z-]*:?)/.exec(regex.slice(at, at + 64))
      if (head !== null) at += head[0].length - 1
    } else if (letter === ")") {
      const inner = sum + 1
      sum = open.pop() ?? 0
      add(inner)
    } else if (letter === "*" || letter === "+" || letter === "?") {
      repetitions++
      sum++
    } else if (letter === "{") {
      const count = /^\{(\d+)(?:,(\d*))?\}/.exec(regex.slice(at, at + 32))
      if (count === null) add(1)
      else {
        hasCounts = true
        const times = Math.max(Number(count[1]), Number(count[2] || 0), 1)
        sum += last * (times - 1)
        last *= times
        at += count[0].length - 1
      }
    } else add(1)
    if (sum > regexLengthMax * 2) break
  }
  return { cost: sum + open.reduce((total, each) => total + each, 0), repetitions, hasCounts }
}

/**
 * Returns the end of the character class that begins at `at`. Brackets and braces inside it have no special meaning.
 */
function endOfClass(regex: string, at: number): number {
  let end = at + 1
  if (regex[end] === "^") end++
  if (regex[end] === "]") end++
  for (; end < regex.length && regex[end] !== "]"; end++) {
    if (regex[end] === "\\") end++
    else if (regex[end] === "[" && regex[end + 1] === ":") {
      const close = regex.indexOf(":]", end + 2)
      if (close !== -1) end = close + 1
    }
  }
  return Math.min(end, regex.length - 1)
}
