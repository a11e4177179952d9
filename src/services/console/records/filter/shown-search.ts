/** Looks for a text in the forms in which the pages show a content, where they differ from its stored bytes. */
import { compactJson } from "../../../../core/http/json-text.js"
import type { Content } from "../../shared/records.js"
import { indented, spacedHex, visibleLine } from "../../shared/shown-text.js"
import { textSearch } from "./text-search.js"

/** With one character for each byte. The engine searches such a text faster than a buffer. */
const binaryOf = (text: string): string => Buffer.from(text).toString("latin1")

/** A quick check looks for so many words of the text. */
const tokensMax = 4

export class ShownSearch {
  readonly isInText: (text: string) => boolean
  readonly mayBeHex: boolean
  /** It has a sign that stands for a hidden character. */
  readonly #hasSigns: boolean
  /** Spaces are added and removed only beside the punctuation of JSON. */
  readonly #crossesTokens: boolean
  readonly #isInBinary: (binary: string) => boolean
  readonly #tokensInText: readonly ((text: string) => boolean)[]
  readonly #tokensInBinary: readonly ((binary: string) => boolean)[]

  constructor(wanted: string) {
    this.isInText = textSearch(wanted)
    this.#isInBinary = textSearch(binaryOf(wanted))
    this.mayBeHex = /^[\da-f ]+$/.test(wanted)
    this.#hasSigns = /[\u2400-\u241f‹›]/.test(wanted)
    this.#crossesTokens = /[{}[\],:\s]/.test(wanted)
    const tokens = [...new Set(wanted.split(/[{}[\],:\s]/))].sort((a, b) => b.length - a.length).slice(0, tokensMax)
    this.#tokensInText = tokens.map(textSearch)
    this.#tokensInBinary = tokens.map(binaryOf).map(textSearch)
  }

  /** "maybe": the bytes do not have the text, but the JSON or the text that they show can have it. */
  inBytes(bytes: Buffer): "yes" | "maybe" | "no" {
    const binary = bytes.toString("latin1")
    if (this.#isInBinary(binary)) return "yes"
    if (this.#hasSigns || binary.includes("\\")) return "maybe"
    return this.#crossesTokens && this.#tokensInBinary.every((isIn) => isIn(binary)) ? "maybe" : "no"
  }

  /** For valid JSON. */
  isInJson(json: string): boolean {
    if (this.isInText(json)) return true
    const mayDiffer = this.#crossesTokens && this.#tokensInText.every((isIn) => isIn(json))
    if (!mayDiffer && !this.#hasSigns && !json.includes("\\")) return false
    const compact = compactJson(json)
    return this.isInLine(compact) || (this.#crossesTokens && this.isInLine(indented(compact)))
  }

  isInLine(text: string): boolean {
    return this.isInText(text) || (this.#hasSigns && this.isInText(visibleLine(text)))
  }

  isIn({ form, text }: Content): boolean {
    if (form === "json") return this.isInJson(text)
    if (form === "text") return this.isInLine(text)
    return this.mayBeHex && (this.isInText(text) || (this.#crossesTokens && this.isInText(spacedHex(text))))
  }
}
