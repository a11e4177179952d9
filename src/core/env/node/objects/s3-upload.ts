/**
 * Creates one object in S3: with one PUT, or in parts if it is large. `upload-check.ts` verifies it.
 *
 * A repeated request can find the object of its own first try. A random token in the object's metadata shows this.
 */
import { randomUUID } from "node:crypto"
import type { IncomingMessage } from "node:http"
import { type ObjectSource, ObjectStoreError, type S3Settings } from "../../objects.js"
import type { Call } from "./running-calls.js"
import { S3Failure } from "./s3-failures.js"
import { readDocument, readText, type S3Request, type S3Requests } from "./s3-requests.js"
import type { Texts } from "./signature.js"
import { checksumHeader, type SentRange, UploadCheck } from "./upload-check.js"
import { SourceReader, type UploadMemory } from "./upload-memory.js"
import { element, textOf } from "./xml.js"

export const tokenHeader = "x-amz-meta-ottla-upload"
const partsInFlightMax = 2

export interface UploadLimits {
  readonly singlePutBytesMax: number
  readonly partBytes: number
}

/** What the uploads of a store share. */
export interface Uploads {
  readonly requests: S3Requests
  readonly memory: UploadMemory
  readonly limits: UploadLimits
  readonly settings: S3Settings
  /** False after the store has refused `If-None-Match`. */
  hasConditions: boolean
  tokenOf(call: Call, key: string): Promise<string | undefined>
  /** Removes the parts of an upload, or of all uploads of the key. It takes a short time and never rejects. */
  cleanUp(key: string, uploadId: string | undefined): Promise<void>
}

interface Part {
  /** The memory to give back. */
  readonly pieces: readonly Buffer[]
  readonly body: readonly Buffer[]
  readonly range: SentRange
}

export class S3Upload {
  readonly #token = randomUUID()
  readonly #reader: SourceReader
  readonly #check: UploadCheck

  constructor(
    private readonly uploads: Uploads,
    private readonly call: Call,
    private readonly key: string,
    private readonly source: ObjectSource,
  ) {
    this.#reader = new SourceReader(source, call)
    this.#check = new UploadCheck(uploads.settings.sendsChecksums ?? true)
  }

  async run(): Promise<void> {
    const { limits, requests } = this.uploads
    await (this.source.bytesMax > limits.singlePutBytesMax ? this.#sendInParts() : this.#sendWhole())
    await this.#check.finish(requests, this.call, this.key)
  }

  /** Only the first request of an upload may have them. */
  get #objectHeaders(): Texts {
    const { storageClass, encryption, encryptionKeyId } = this.uploads.settings
    return {
      [tokenHeader]: this.#token,
      ...(storageClass && { "x-amz-storage-class": storageClass }),
      ...(encryption && { "x-amz-server-side-encryption": encryption }),
      ...(encryptionKeyId && { "x-amz-server-side-encryption-aws-kms-key-id": encryptionKeyId }),
    }
  }

  async #sendWhole(): Promise<void> {
    const { pieces, body, range } = await this.#read(Math.max(1, this.source.bytesMax))
    const headers = { ...range.headers, ...this.#objectHeaders }
    const read = async (response: IncomingMessage): Promise<void> => {
      await readText(response)
      await this.#check.answered(range, body, response.headers)
    }
    await this.#create({ method: "PUT", headers, body, read }).finally(() => this.uploads.memory.giveBack(pieces))
  }

  async #read(bytes: number): Promise<Part> {
    const { memory } = this.uploads
    const pieces = await memory.take(bytes, this.call.signal)
    try {
      const body: Buffer[] = []
      const sum = { checksum: 0 }
      for (const piece of pieces) {
        const filled = await this.#reader.fill(piece, sum)
        if (filled.length === 0) break
        body.push(filled)
      }
      return { pieces, body, range: await this.#check.add(body, sum.checksum) }
    } catch (error) {
      memory.giveBack(pieces)
      throw error
    }
  }

  async #sendInParts(): Promise<void> {
    const { uploads, call, key } = this
    let uploadId: string | undefined
    // An upload whose id was in a lost answer can only be found by its key.
    let hasUnknownUploads = false
    try {
      const begun = await uploads.requests.send(call, {
        method: "POST",
        key,
        query: { uploads: "" },
        headers: {
          ...this.#objectHeaders,
          ...(this.#check.sendsChecksums && { "x-amz-checksum-algorithm": "CRC32C" }),
        },
        body: [],
        onRepeat: () => (hasUnknownUploads = true),
        read: readDocument("InitiateMultipartUploadResult"),
      })
      uploadId = textOf(begun, "UploadId") ?? ""
      const parts = (await this.#sendParts(uploadId)).join("")
      await this.#create({
        method: "POST",
        query: { uploadId },
        headers: { "content-type": "application/xml" },
        body: [Buffer.from(`<CompleteMultipartUpload xmlns="${namespace}">${parts}</CompleteMultipartUpload>`)],
        read: readDocument("CompleteMultipartUploadResult"),
      })
    } catch (error) {
      await uploads.cleanUp(key, uploadId)
      throw error
    } finally {
      if (hasUnknownUploads && uploadId !== undefined) await uploads.cleanUp(key, undefined)
    }
  }

  /** Reads the next part while earlier ones are sent. Returns the XML of each part. */
  async #sendParts(uploadId: string): Promise<string[]> {
    const { limits, memory } = this.uploads
    const sending: Promise<string>[] = []
    let hasFailed = false
    try {
      while (!this.#reader.hasEnded && !hasFailed) {
        const part = await this.#read(limits.partBytes)
        await sending.at(-partsInFlightMax)?.catch(() => {})
        if (hasFailed || (part.body.length === 0 && sending.length > 0)) {
          memory.giveBack(part.pieces)
          break
        }
        const sent = this.#sendPart(uploadId, sending.length + 1, part).finally(() => memory.giveBack(part.pieces))
        sent.catch(() => (hasFailed = true))
        sending.push(sent)
      }
    } finally {
      // A part that arrives after the abort of its upload can stay in the store.
      await Promise.allSettled(sending)
    }
    return Promise.all(sending)
  }

  #sendPart(uploadId: string, number: number, { body, range }: Part): Promise<string> {
    return this.uploads.requests.send(this.call, {
      method: "PUT",
      key: this.key,
      query: { partNumber: String(number), uploadId },
      headers: range.headers,
      body,
      read: async (response) => {
        await readText(response)
        await this.#check.answered(range, body, response.headers)
        const checksum = range.headers[checksumHeader]
        const etag = element("ETag", response.headers.etag ?? "")
        return `<Part>${element("PartNumber", String(number))}${etag}${checksum ? element("ChecksumCRC32C", checksum) : ""}</Part>`
      },
    })
  }

  /** Sends the request that lets the object appear. */
  async #create(
    request: S3Request<unknown>,
    wasRepeated = false,
    isConditional = this.uploads.hasConditions,
  ): Promise<void> {
    const { uploads, call, key } = this
    let isRepeated = wasRepeated
    const headers = { ...request.headers, ...(isConditional && { "if-none-match": "*" }) }
    try {
      await uploads.requests.send(call, { ...request, key, headers, onRepeat: () => (isRepeated = true) })
    } catch (error) {
      if (!(error instanceof S3Failure)) throw error
      if (error.code === "NotImplemented" && isConditional) {
        // The refusal can also be about another header, such as that of encryption.
        await this.#create(request, isRepeated, false)
        uploads.hasConditions = false
        return
      }
      const mayBeOwn = isRepeated && (error.problem === "exists" || error.code === "NoSuchUpload")
      if (!mayBeOwn) throw error
      const token = await uploads.tokenOf(call, key)
      if (token === this.#token) return
      if (token !== undefined) throw new ObjectStoreError("exists", `${call.what}: another object has this key`)
      throw error
    }
  }
}

const namespace = "http://s3.amazonaws.com/doc/2006-03-01/"
