/** Compiles regular expressions and the patterns of LIKE for an engine that needs linear time. */
import { loadRe2js } from "../../core/base/re2.js"
import { patternSize, patternSizeMax } from "../../core/schema/json/patterns.js"

const rememberedMax = 100

/** Remembers the last results, because a pattern may come from the records. */
export function memoized<T>(create: (text: string) => T): (text: string) => T {
  const results = new Map<string, T>()
  return (text) => {
    if (!results.has(text)) {
      if (results.size === rememberedMax) results.clear()
      results.set(text, create(text))
    }
    return results.get(text)!
  }
}

/** Throws for a pattern that is wrong or too large. */
export const regularExpression = memoized((source) => {
  if (patternSize(source) > patternSizeMax)
    throw new Error(`with its repetitions the pattern has more than ${patternSizeMax} characters`)
  return loadRe2js().RE2JS.compile(source)
})

/** The first character of the text is the escape character, or "%" if there is none. */
const likeExpression = memoized((text) => {
  const [escaping, ...characters] = text
  let source = "(?s)"
  for (let index = 0; index < characters.length; index++) {
    const isEscaped = escaping !== "%" && characters[index] === escaping && index + 1 < characters.length
    const character = characters[isEscaped ? ++index : index]!
    if (!isEscaped && "%_".includes(character)) source += character === "%" ? ".*" : "."
    else source += character.replace(/[\\.+*?()|[\]{}^$]/, "\\$&")
  }
  return regularExpression(source)
})

export const isLike = (text: string, pattern: string, escaping = ""): boolean =>
  likeExpression(([...escaping][0] ?? "%") + pattern).matches(text)
