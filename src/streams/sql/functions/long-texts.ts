/** Builds the texts whose length can be the product of two arguments. Null: the text would be too long. */
import { regularExpression } from "../patterns.js"
import { type List, textCharactersMax } from "./scalar.js"

export const joined = (texts: List, separator: string): string | null =>
  (texts.length - 1) * separator.length > textCharactersMax ? null : texts.join(separator)

export function replaced(text: string, old: string, by: string): string | null {
  let added = 0
  const result = text.replaceAll(old, () => {
    added += by.length
    return added > textCharactersMax ? "" : by
  })
  return added > textCharactersMax ? null : result
}

/** A reference to a group counts as the whole match. */
export function replacedMatches(text: string, pattern: string, by: string): string | null {
  const matcher = regularExpression(pattern).matcher(text)
  if ((text.length + 1) * by.length > textCharactersMax) {
    const references = by.split("$").length - 1
    let added = 0
    while (matcher.find()) {
      added += by.length + references * (matcher.end() - matcher.start())
      if (added > textCharactersMax) return null
    }
  }
  return matcher.replaceAll(by, true)
}
