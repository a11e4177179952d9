/**
 * Verifies that S3 has the bytes of an upload.
 *
 * A service that has checked the CRC-32C of a request repeats it in its answer. Others return the MD5 of what they have
 * got as the ETag, unless they encrypt it. Bytes without one of these proofs are read again.
 */
import { createHash, getFips } from "node:crypto"
import type { IncomingHttpHeaders, IncomingMessage } from "node:http"
import { setImmediate as nextTurn } from "node:timers/promises"
import { crc32c } from "../../../base/crc32c.js"
import type { Call } from "./running-calls.js"
import { S3Failure } from "./s3-failures.js"
import { rangeOf, readRange } from "./s3-range.js"
import { readText, type S3Requests } from "./s3-requests.js"
import type { Texts } from "./signature.js"

export const checksumHeader = "x-amz-checksum-crc32c"

/** The body of one request. */
export interface SentRange {
  readonly position: number
  readonly bytes: number
  readonly checksum: number
  /** They let the service refuse other bytes. */
  readonly headers: Texts
}

function checksumText(checksum: number): string {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(checksum)
  return bytes.toString("base64")
}

/** Base64. Undefined: this process may not use MD5. */
async function md5Of(body: readonly Buffer[]): Promise<string | undefined> {
  if (getFips() === 1) return undefined
  const hash = createHash("md5")
  for (const piece of body) {
    hash.update(piece)
    await nextTurn()
  }
  return hash.digest("base64")
}

export class UploadCheck {
  readonly #unproven = new Set<SentRange>()
  #bytes = 0

  constructor(readonly sendsChecksums: boolean) {}

  /** Takes the next bytes of the object, with their CRC-32C. */
  async add(body: readonly Buffer[], checksum: number): Promise<SentRange> {
    const [name, value] = this.sendsChecksums
      ? [checksumHeader, checksumText(checksum)]
      : ["content-md5", await md5Of(body)]
    const bytes = body.reduce((sum, piece) => sum + piece.length, 0)
    const range = { position: this.#bytes, bytes, checksum, headers: value === undefined ? {} : { [name]: value } }
    this.#bytes += bytes
    if (bytes > 0) this.#unproven.add(range)
    return range
  }

  async answered(range: SentRange, body: readonly Buffer[], headers: IncomingHttpHeaders): Promise<void> {
    if (headers[checksumHeader] === checksumText(range.checksum)) return void this.#unproven.delete(range)
    const etag = /^"?([\da-f]{32})"?$/i.exec(headers.etag ?? "")?.[1]
    if (etag === undefined) return
    const md5 = range.headers["content-md5"] ?? (await md5Of(body))
    if (Buffer.from(etag, "hex").toString("base64") === md5) this.#unproven.delete(range)
  }

  /** Reads what has no proof. A wrong object is deleted, so that its key can be used again. Errors: S3Failure. */
  async finish(requests: S3Requests, call: Call, key: string): Promise<void> {
    for (const { position, bytes, checksum } of this.#unproven) {
      const read = async (response: IncomingMessage): Promise<boolean> => {
        if ((rangeOf(response).objectBytes ?? this.#bytes) !== this.#bytes) return false
        let found = 0
        await readRange(response, position, bytes, (piece) => {
          found = crc32c(piece, 0, piece.length, found)
        })
        return found === checksum
      }
      const headers = { range: `bytes=${position}-${position + bytes - 1}` }
      const isRight = await requests.send(call, { method: "GET", key, headers, read }).catch((error: unknown) => {
        if (error instanceof S3Failure && error.problem === "too-short") return false
        throw error
      })
      if (isRight) continue
      await requests.send(call, { method: "DELETE", key, read: readText })
      throw new S3Failure(
        "unavailable",
        `${call.what}: the store has got other bytes than were sent; check the store and the network`,
      )
    }
  }
}
