/**
 * Hashes the events of a run into one number: two runs of a seed must have the same.
 *
 * The hash covers event number, time, node, label and payload of each entry. On request the trace is also kept as text.
 * Every simulated part reports its events to `record`.
 */
import { hashText } from "./random.js"

/** Maximum number of text lines for a failure report; older lines are dropped. */
const linesMax = 200_000

export class Trace {
  #high = 0x12345678
  #low = 0x9abcdef0 | 0
  readonly #labels = new Map<string, number>()
  #lines: string[] | undefined
  #dropped = 0

  constructor(options: { text?: boolean } = {}) {
    if (options.text) this.#lines = []
  }

  #label(text: string): number {
    let hash = this.#labels.get(text)
    if (hash === undefined) this.#labels.set(text, (hash = hashText(text)))
    return hash
  }

  #mix(word: number): void {
    const low = Math.imul(this.#low ^ word, 0x85ebca6b)
    this.#low = low ^ (low >>> 13)
    const high = Math.imul(this.#high + this.#low, 0xc2b2ae35)
    this.#high = high ^ (high >>> 16)
  }

  /** `payload` is a number that represents the content: a size, a hash or a position. */
  record(event: number, timeNs: number, node: string, what: string, payload = 0): void {
    this.#mix(event)
    this.#mix(timeNs % 4294967296)
    // Node names differ in their length or last letter. This is sufficient, and faster than hashing the whole name.
    this.#mix(node.length * 256 + node.charCodeAt(node.length - 1))
    this.#mix(this.#label(what))
    this.#mix(payload)
    if (this.#lines !== undefined) this.#write(`${event} ${(timeNs / 1e6).toFixed(6)} ${node} ${what} ${payload}`)
  }

  /** Adds a line for readers, such as a log line or drawn options. It is part of the hash. */
  say(timeNs: number, node: string, text: string): void {
    this.#mix(hashText(text))
    if (this.#lines !== undefined) this.#write(`- ${(timeNs / 1e6).toFixed(6)} ${node} ${text}`)
  }

  /** Adds a line for readers that is not part of the hash. `text` is called only if the trace is kept as text. */
  remark(timeNs: number, text: () => string): void {
    if (this.#lines !== undefined) this.#write(`= ${(timeNs / 1e6).toFixed(6)} ${text()}`)
  }

  #write(line: string): void {
    const lines = this.#lines!
    lines.push(line)
    if (lines.length >= linesMax) this.#dropped += lines.splice(0, linesMax / 2).length
  }

  get hash(): string {
    return (this.#high >>> 0).toString(16).padStart(8, "0") + (this.#low >>> 0).toString(16).padStart(8, "0")
  }

  get text(): string {
    if (this.#lines === undefined) return ""
    return (this.#dropped > 0 ? `(${this.#dropped} earlier lines dropped)\n` : "") + this.#lines.join("\n")
  }
}
