/**
 * Converts the offsets of a follower to a text for browsers, and back.
 *
 * The text is base64url of: a version, a mark of the topic's id, each offset as the difference from the one before, a
 * signature and a checksum. The checksum also covers the name of the topic and the key, so it tells a foreign text from
 * that of a topic that was created again. The secret of the signature is the topic's id, which all instances of an
 * application know and a browser does not.
 */
import { Buffer } from "node:buffer"
import { hash } from "node:crypto"
import { crc32c } from "../../core/base/crc32c.js"
import { MalformedError, Reader } from "../../core/base/reader.js"
import type { Offsets } from "./offsets.js"
import { PositionError } from "./position-error.js"

const version = 1
const markBytes = 4
const signatureBytes = 8
const checksumBytes = 4
const headBytes = 1 + markBytes
const tailBytes = signatureBytes + checksumBytes
const differenceBytesMax = 8

/** Each record gets a position, so all are written in this memory. It grows to the largest one. */
let scratch = Buffer.alloc(0)

/** The positions of one key in one life of a topic. */
export class PositionTexts {
  readonly #mark: number
  /** The checksum of the topic's name and the key. */
  readonly #subject: number

  constructor(
    private readonly topic: string,
    private readonly topicId: string,
    /** Its bytes as latin1. */
    private readonly key: string,
  ) {
    this.#mark = Number.parseInt(hash("sha256", topicId).slice(0, 2 * markBytes), 16) | 0
    this.#subject = crc32c(Buffer.from(`${topic}/${key}`, "latin1")) | 0
  }

  textOf(offsets: Offsets): string {
    // The signature is a hash of the secret and the body. It is cut, so it cannot be extended to another body.
    const secret = `${this.topicId}/${this.key.length}/${this.key}`
    const bytesMax = secret.length + headBytes + offsets.length * differenceBytesMax + tailBytes
    if (scratch.length < bytesMax) scratch = Buffer.alloc(bytesMax)
    const start = scratch.write(secret, "latin1")
    let end = scratch.writeInt32BE(this.#mark, scratch.writeUInt8(version, start))
    for (let partition = 0; partition < offsets.length; partition++)
      end = writeVarlong((offsets[partition] ?? 0) - (partition === 0 ? 0 : (offsets[partition - 1] ?? 0)), end)
    end += scratch.write(hash("sha256", scratch.subarray(0, end), "latin1" as "hex"), end, signatureBytes, "latin1")
    end = scratch.writeInt32BE(crc32c(scratch, start, end, this.#subject) | 0, end)
    return scratch.toString("base64url", start, end)
  }

  /** `text` can be anything that a browser has sent. Errors: PositionError. */
  offsetsOf(text: unknown): number[] {
    const bytes = Buffer.from(typeof text === "string" ? text : "", "base64url")
    const checksumAt = bytes.length - checksumBytes
    const isIntact =
      bytes.length > headBytes + tailBytes &&
      bytes.readInt32BE(checksumAt) === (crc32c(bytes, 0, checksumAt, this.#subject) | 0) &&
      bytes[0] === version
    if (isIntact && bytes.readInt32BE(1) !== this.#mark) throw new PositionError("recreated", this.topic)
    const offsets = isIntact ? offsetsIn(new Reader(bytes, headBytes, bytes.length - tailBytes)) : undefined
    if (offsets === undefined || this.textOf(offsets) !== text) throw new PositionError("invalid", this.topic)
    return offsets
  }
}

/** Writes a zigzag varint to `scratch`, and returns its end. */
function writeVarlong(value: number, start: number): number {
  let [rest, at] = [value < 0 ? -2 * value - 1 : 2 * value, start]
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) scratch[at++] = 0x80 + (rest % 0x80)
  scratch[at] = rest
  return at + 1
}

/** Undefined: the bytes are no list of offsets. */
function offsetsIn(reader: Reader): number[] | undefined {
  const offsets: number[] = []
  try {
    while (reader.remaining > 0) offsets.push((offsets.at(-1) ?? 0) + reader.varlong())
  } catch (error) {
    if (error instanceof MalformedError) return undefined
    throw error
  }
  return offsets.every((offset) => offset >= 0 && offset < 2 ** 52) ? offsets : undefined
}
