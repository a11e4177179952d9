/** Reads the words, numbers, strings and marks of a `.proto` text, and skips its comments. */
import { enumNumberMax, failAt, type Origin } from "./proto-file.js"

export const wordLengthMax = 2048

const word = /[\w.-]+/y
const exponent = /\+\d+/y
const escapeSequence = /\\(?:[xX]([\da-fA-F]{1,2})|([0-7]{1,3})|(.))/gs
export const escapes: ReadonlyMap<string, string> = new Map(
  Object.entries({ a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" }),
)

/** As in Confluent's registry, a numeric escape is one character, and not one byte of UTF-8. */
export const unescaped = (text: string): string =>
  text.replace(escapeSequence, (_, hex?: string, octal?: string, other?: string) =>
    other === undefined
      ? String.fromCharCode(Number.parseInt(hex ?? octal!, hex ? 16 : 8))
      : (escapes.get(other) ?? other),
  )

export class Scanner {
  private at: number
  private readonly text: string

  constructor(private readonly origin: Origin) {
    this.text = origin.text
    // Skips all white space of JavaScript at the start, which includes a byte-order mark.
    this.at = this.text.length - this.text.trimStart().length
  }

  fail(what: string, at = this.at): never {
    return failAt(this.origin, at, what)
  }

  /** The offset of the next token. */
  position(): number {
    const { text } = this
    for (;;) {
      const code = text.charCodeAt(this.at)
      if (code === 0x20 || code === 0x0a || code === 0x09 || code === 0x0d) this.at++
      else if (code !== 0x2f) return this.at
      else if (text[this.at + 1] === "/") this.at = text.indexOf("\n", this.at) + 1 || text.length
      else if (text[this.at + 1] === "*") {
        const end = text.indexOf("*/", this.at + 2)
        this.at = end < 0 ? this.fail("the comment has no end") : end + 2
      } else return this.at
    }
  }

  /** Undefined: the text ends. */
  peek(): string | undefined {
    return this.text[this.position()]
  }

  skip(mark: string): boolean {
    return this.peek() === mark && ++this.at > 0
  }

  expect(mark: string): void {
    if (!this.skip(mark)) this.fail(`expected ${mark}`)
  }

  /** A name with its dots, a keyword or a number. */
  word(expected = "a name"): string {
    const from = this.position()
    if (!this.take(word)) this.fail(`expected ${expected}`)
    if (this.text[this.at] === "+" && /[eE]/.test(this.text[this.at - 1]!)) this.take(exponent)
    if (this.at - from > wordLengthMax) this.fail(`the word has more than ${wordLengthMax} characters`, from)
    return this.text.slice(from, this.at)
  }

  skipWord(keyword: string): boolean {
    const from = this.position()
    if (this.take(word) && this.text.slice(from, this.at) === keyword) return true
    this.at = from
    return false
  }

  /** As in Confluent's registry, a leading 0 does not make the number octal. */
  integer(): number {
    const from = this.position()
    const [, sign, digits] = /^(-?)(\d+|0[xX][\da-fA-F]+)$/.exec(this.word("an integer")) ?? []
    if (digits === undefined) this.fail("expected an integer", from)
    const value = sign ? 0 - Number(digits) : Number(digits)
    if (value > enumNumberMax || value < -enumNumberMax - 1) this.fail("the number has more than 32 bits", from)
    return value
  }

  isAtString(): boolean {
    const next = this.peek()
    return next === '"' || next === "'"
  }

  /** Joins adjacent strings. */
  string(): string {
    if (!this.isAtString()) this.fail("expected a string")
    const { text } = this
    let joined = ""
    do {
      const quote = text[this.at]
      let end = this.at + 1
      for (; text[end] !== quote; end += text[end] === "\\" ? 2 : 1)
        if (end >= text.length) this.fail("the string has no closing quote")
      joined += unescaped(text.slice(this.at + 1, end))
      this.at = end + 1
    } while (this.isAtString())
    return joined
  }

  private take(pattern: RegExp): boolean {
    pattern.lastIndex = this.at
    if (!pattern.test(this.text)) return false
    this.at = pattern.lastIndex
    return true
  }
}
