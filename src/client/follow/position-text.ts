/**
 * Converts the offsets of a follower to a text for browsers, and back.
 *
 * The text is base64url of: a version, a mark of the topic's id, each offset as the difference from the one before, a
 * signature and a checksum. The checksum also covers the name of the topic and the key, so it tells a foreign text from
 * that of a topic that was created again. The secret of the signature is the topic's id, which all instances of an
 * application know and a browser does not.
 */
import { Buffer } from "node:buffer"
import { createHmac, hash } from "node:crypto"
import { crc32c } from "../../core/base/crc32c.js"
import { Reader } from "../../core/base/reader.js"
import { Writer } from "../../core/base/writer.js"
import type { Offsets } from "./offsets.js"
import { PositionError } from "./position-error.js"

const version = 1
const markBytes = 4
const signatureBytes = 8
const checksumBytes = 4
const headBytes = 1 + markBytes
const tailBytes = signatureBytes + checksumBytes

/** The positions of one key in one life of a topic. */
export class PositionTexts {
  readonly #mark: number
  /** The checksum of the topic's name and the key. */
  readonly #subject: number

  constructor(
    private readonly topic: string,
    private readonly topicId: string,
    private readonly key: Buffer,
  ) {
    this.#mark = hash("sha256", topicId, "buffer").readInt32BE(0)
    this.#subject = crc32c(Buffer.concat([Buffer.from(`${topic}/`), key]))
  }

  textOf(offsets: Offsets): string {
    const writer = new Writer()
    writer.int8(version)
    writer.int32(this.#mark)
    for (let partition = 0; partition < offsets.length; partition++)
      writer.varlong((offsets[partition] ?? 0) - (offsets[partition - 1] ?? 0))
    const body = writer.finishBuffer()
    const bytes = Buffer.concat([body, this.#signatureOf(body)], body.length + tailBytes)
    bytes.writeUInt32BE(this.#checksumOf(bytes), bytes.length - checksumBytes)
    return bytes.toString("base64url")
  }

  /** `text` can be anything that a browser has sent. Errors: PositionError. */
  offsetsOf(text: unknown): number[] {
    const bytes = Buffer.from(typeof text === "string" ? text : "", "base64url")
    const isIntact =
      bytes.length > headBytes + tailBytes &&
      bytes.toString("base64url") === text &&
      bytes.readUInt32BE(bytes.length - checksumBytes) === this.#checksumOf(bytes) &&
      bytes[0] === version
    if (!isIntact) throw new PositionError("invalid", this.topic)
    if (bytes.readInt32BE(1) !== this.#mark) throw new PositionError("recreated", this.topic)
    const body = bytes.subarray(0, -tailBytes)
    if (!this.#signatureOf(body).equals(bytes.subarray(-tailBytes, -checksumBytes)))
      throw new PositionError("invalid", this.topic)
    const offsets: number[] = []
    for (const reader = new Reader(body, headBytes); reader.remaining > 0; )
      offsets.push((offsets.at(-1) ?? 0) + reader.varlong())
    return offsets
  }

  #signatureOf(body: Buffer): Buffer {
    const signer = createHmac("sha256", this.topicId).update(`${this.key.length}/`).update(this.key)
    return signer.update(body).digest().subarray(0, signatureBytes)
  }

  #checksumOf(bytes: Buffer): number {
    return crc32c(bytes, 0, bytes.length - checksumBytes, this.#subject) >>> 0
  }
}
