/**
 * Handles JSON values as text, for values that are passed on unchanged.
 *
 * JSON.parse converts numbers to doubles and reorders names that are numbers, so parsing and writing can change a
 * value. These functions find values in a text that JSON.parse has accepted, and remove spaces. Source: RFC 8259, which
 * does not limit the size or precision of numbers.
 */
const quote = 0x22
const backslash = 0x5c

/** One value as it is stored. */
export class JsonText {
  constructor(readonly text: string) {}
}

/** The position of the closing quote of the string that starts at `start`, or the end of the text. */
export function endOfString(text: string, start: number): number {
  for (let end = start; ;) {
    end = text.indexOf('"', end + 1)
    if (end < 0) return text.length
    let escapes = 0
    while (text.charCodeAt(end - 1 - escapes) === backslash) escapes++
    if (escapes % 2 === 0) return end
  }
}

/**
 * Removes spaces and line breaks. Numbers and the order of names stay as written. Characters are escaped only if
 * necessary, so equal texts have equal bytes.
 */
export function compactJson(text: string): string {
  const parts: string[] = []
  for (let at = 0; at < text.length;) {
    let end = at
    if (text.charCodeAt(at) === quote) {
      end = endOfString(text, at) + 1
      const string = text.slice(at, end)
      parts.push(string.includes("\\") ? JSON.stringify(JSON.parse(string)) : string)
    } else {
      while (end < text.length && text.charCodeAt(end) !== quote && text.charCodeAt(end) > 0x20) end++
      parts.push(text.slice(at, end))
      while (end < text.length && text.charCodeAt(end) <= 0x20) end++
    }
    at = end
  }
  return parts.join("")
}

export interface JsonPart {
  /** Undefined for an item of an array. */
  readonly name: string | undefined
  readonly start: number
  readonly end: number
}

/** The members of the object, or the items of the array, that starts at `start`. */
export function* partsOf(text: string, start = 0): Generator<JsonPart> {
  let at = afterBlanks(text, start)
  const isObject = text[at] === "{"
  for (at = afterBlanks(text, at + 1); text[at] !== "}" && text[at] !== "]"; at = afterBlanks(text, at)) {
    if (text[at] === ",") at = afterBlanks(text, at + 1)
    let name: string | undefined
    if (isObject) {
      const nameEnd = endOfString(text, at) + 1
      name = JSON.parse(text.slice(at, nameEnd)) as string
      // Skips the colon.
      at = afterBlanks(text, afterBlanks(text, nameEnd) + 1)
    }
    const end = endOfValue(text, at)
    yield { name, start: at, end }
    at = end
  }
}

function afterBlanks(text: string, at: number): number {
  while (text.charCodeAt(at) <= 0x20) at++
  return at
}

function endOfValue(text: string, start: number): number {
  let depth = 0
  for (let at = start; at < text.length; at++) {
    switch (text[at]) {
      case '"':
        at = endOfString(text, at)
        if (depth === 0) return at + 1
        break
      case "{":
      case "[":
        depth++
        break
      case "}":
      case "]":
        if (depth === 0) return at
        if (--depth === 0) return at + 1
        break
      case ",":
      case " ":
      case "\t":
      case "\n":
      case "\r":
        if (depth === 0) return at
    }
  }
  return text.length
}
