/** Looks for a text in the forms in which the pages show a content, where they differ from its stored bytes. */
import { compactJson } from "../../../../core/http/json-text.js"
import type { Content } from "../../shared/records.js"
import { indented, spacedHex, visibleLine } from "../../shared/shown-text.js"
import { bytesSearch, textSearch } from "./text-search.js"

const backslash = 0x5c

export class ShownSearch {
  readonly isInText: (text: string) => boolean
  readonly isInBytes: (bytes: Buffer | null) => boolean
  readonly mayBeHex: boolean
  /** It has a sign that stands for a hidden character. */
  readonly #hasSigns: boolean
  /** Spaces are added and removed only beside the punctuation of JSON. */
  readonly #crossesTokens: boolean
  readonly #tokens: readonly string[]
  readonly #hasLongestToken: (bytes: Buffer) => boolean

  constructor(wanted: string) {
    this.isInText = textSearch(wanted)
    this.isInBytes = bytesSearch(Buffer.from(wanted))
    this.mayBeHex = /^[\da-f ]+$/.test(wanted)
    this.#hasSigns = /[\u2400-\u241f‹›]/.test(wanted)
    this.#crossesTokens = /[{}[\],:\s]/.test(wanted)
    this.#tokens = wanted.split(/[{}[\],:\s]/).sort((a, b) => b.length - a.length)
    this.#hasLongestToken = bytesSearch(Buffer.from(this.#tokens[0]!))
  }

  /** A quick check for bytes that do not have the text. False: neither has their JSON or their text. */
  mayBeShownBy(bytes: Buffer): boolean {
    return this.#hasSigns || bytes.includes(backslash) || (this.#crossesTokens && this.#hasLongestToken(bytes))
  }

  /** For valid JSON. */
  isInJson(json: string): boolean {
    if (this.isInText(json)) return true
    const mayDiffer = this.#crossesTokens && this.#tokens.every((token) => textSearch(token)(json))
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
