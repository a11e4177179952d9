/** Builds the texts whose length can be the product of two arguments. Errors: Overflow. */
import { regularExpression } from "../patterns.js"
import { checkCharacters, type List, textCharactersMax } from "./scalar.js"

export function joined(texts: List, separator: string): string {
  checkCharacters((texts.length - 1) * separator.length)
  return texts.join(separator)
}

export function replaced(text: string, old: string, by: string): string {
  let added = 0
  return text.replaceAll(old, () => {
    added += by.length
    checkCharacters(added)
    return by
  })
}

/** A reference to a group counts as the whole match. */
export function replacedMatches(text: string, pattern: string, by: string): string {
  const matcher = regularExpression(pattern).matcher(text)
  if ((text.length + 1) * by.length > textCharactersMax) {
    const references = by.split("$").length - 1
    let added = 0
    while (matcher.find()) {
      added += by.length + references * (matcher.end() - matcher.start())
      checkCharacters(added)
    }
  }
  return matcher.replaceAll(by, true)
}
