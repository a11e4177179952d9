/** Implements `ObjectStore` (`objects.ts`) with a bucket of S3 or of a compatible service. */
import type { IncomingMessage } from "node:http"
import type { Logger } from "../../env.js"
import {
  type ListedObject,
  lateWriteMsMax,
  type ObjectSource,
  type ObjectStore,
  type S3Settings,
} from "../../objects.js"
import { type AccountSources, processSources } from "./aws-account.js"
import { type Call, RunningCalls } from "./running-calls.js"
import { S3Failure } from "./s3-failures.js"
import { rangeOf, readRange } from "./s3-range.js"
import { type RequestLimits, readDocument, readText, S3Requests } from "./s3-requests.js"
import { S3Upload, tokenHeader, type UploadLimits, type Uploads } from "./s3-upload.js"
import type { Texts } from "./signature.js"
import { UploadMemory } from "./upload-memory.js"
import { elements, textOf } from "./xml.js"

export interface S3Limits extends RequestLimits, UploadLimits {
  /** Largest read of a source. The other sizes are multiples of it. */
  readonly pieceBytes: number
  /** For all uploads. */
  readonly memoryBytes: number
  /** Time for removing the parts of a failed upload. */
  readonly cleanUpMsMax: number
}

const mebibyte = 1024 * 1024

export const s3Limits: S3Limits = {
  pieceBytes: mebibyte,
  partBytes: 16 * mebibyte,
  singlePutBytesMax: 32 * mebibyte,
  memoryBytes: 48 * mebibyte,
  unannouncedBytesMax: 2 * mebibyte,
  triesMax: 6,
  retryMsMax: 30_000,
  backoffMs: 100,
  hedgeMs: 2000,
  silenceMsMax: 20_000,
  tryMsMax: lateWriteMsMax,
  cleanUpMsMax: 2000,
}

/** Pages of one call. S3 can return empty pages before more keys. */
const pagesMax = 10_000

/** Returns a handler of errors that replaces those with this code or problem by a value. */
const orIf =
  <T>(kind: string, value: T) =>
  (error: unknown): T => {
    if (error instanceof S3Failure && (error.problem === kind || error.code === kind)) return value
    throw error
  }

export class S3Store implements ObjectStore {
  readonly name: string
  readonly mayIgnoreConditions = true
  readonly #calls: RunningCalls
  readonly #requests: S3Requests
  readonly #uploads: Uploads
  /** Known after the first list. */
  #isMinio = false

  constructor(settings: S3Settings, log: Logger, limits = s3Limits, sources: AccountSources = processSources) {
    this.name = `s3://${settings.bucket}`
    this.#calls = new RunningCalls(this.name)
    this.#requests = new S3Requests(settings, log, limits, sources)
    this.#uploads = {
      requests: this.#requests,
      memory: new UploadMemory(limits.pieceBytes, limits.memoryBytes / limits.pieceBytes),
      limits,
      settings,
      hasConditions: true,
      tokenOf: async (call, key) => (await this.#describe(call, key))?.token,
      cleanUp: (key, uploadId) =>
        this.#calls
          .run(`abort the upload of ${key}`, AbortSignal.timeout(limits.cleanUpMsMax), async (call) => {
            if (uploadId === undefined) await this.#abortUploads(call, key, (each) => each === key)
            else await this.#abort(call, key, uploadId)
          })
          .catch(() => {}),
    }
  }

  put(key: string, source: ObjectSource, signal?: AbortSignal): Promise<void> {
    return this.#calls.run(`put ${key}`, signal, (call) => new S3Upload(this.#uploads, call, key, source).run())
  }

  get(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<void> {
    return this.#calls.run(`get ${key}`, signal, async (call) => {
      if (target.length === 0) {
        if ((await this.#describe(call, key)) !== undefined) return
        throw new S3Failure("missing", `${call.what}: 404 NoSuchKey`)
      }
      const headers = { range: `bytes=${position}-${position + target.length - 1}` }
      const read = (response: IncomingMessage) =>
        readRange(response, position, target.length, (bytes, at) => bytes.copy(target, at))
      await this.#requests.send(call, { method: "GET", key, headers, read })
    })
  }

  size(key: string): Promise<number | undefined> {
    return this.#calls.run(`size of ${key}`, undefined, async (call) => (await this.#describe(call, key))?.bytes)
  }

  /** Reads the first byte. The answer to HEAD does not say whether the key or the bucket is missing. */
  #describe(call: Call, key: string): Promise<{ bytes: number; token?: string } | undefined> {
    const read = async (response: IncomingMessage) => {
      const bytes = rangeOf(response).objectBytes
      if (bytes === undefined) throw new S3Failure("settings", "the answer does not have the size of the object")
      if (response.statusCode === 206) await readText(response)
      return { bytes, token: String(response.headers[tokenHeader] ?? "") }
    }
    return this.#requests
      .send(call, { method: "GET", key, headers: { range: "bytes=0-0" }, read })
      .catch(orIf("too-short", { bytes: 0 }))
      .catch(orIf("missing", undefined))
  }

  delete(key: string): Promise<void> {
    return this.#calls.run(`delete ${key}`, undefined, async (call) => {
      await this.#requests.send(call, { method: "DELETE", key, read: readText }).catch(orIf("missing", ""))
    })
  }

  list(prefix: string, after?: string): Promise<readonly ListedObject[]> {
    return this.#calls.run(`list ${prefix}`, undefined, async (call) => {
      const query = { "list-type": "2", prefix, ...(after && { "start-after": after }) }
      const next = (page: string) => ({ "continuation-token": textOf(page, "NextContinuationToken") ?? "" })
      for await (const page of this.#pages(call, query, "ListBucketResult", next)) {
        const found = elements(page, "Contents")
          .map((object) => ({ key: textOf(object, "Key") ?? "", bytes: Number(textOf(object, "Size")) }))
          // A key with a slash at its end is the marker of a folder.
          .filter(({ key }) => key > (after ?? "") && !key.endsWith("/"))
        if (found.length > 0) return found
      }
      return []
    })
  }

  abortUploads(prefix: string): Promise<number> {
    return this.#calls.run(`abort the uploads of ${prefix}`, undefined, async (call) => {
      const isWanted = (key: string) => key.startsWith(prefix)
      const count = await this.#abortUploads(call, prefix, isWanted)
      // MinIO lists the uploads of one key or of the whole bucket, but not those of a prefix.
      return count === 0 && this.#isMinio && prefix !== "" ? this.#abortUploads(call, "", isWanted) : count
    })
  }

  async #abortUploads(call: Call, prefix: string, isWanted: (key: string) => boolean): Promise<number> {
    const next = (page: string) => ({
      "key-marker": textOf(page, "NextKeyMarker") ?? "",
      "upload-id-marker": textOf(page, "NextUploadIdMarker") ?? "",
    })
    let count = 0
    for await (const page of this.#pages(call, { uploads: "", prefix }, "ListMultipartUploadsResult", next)) {
      for (const upload of elements(page, "Upload")) {
        const key = textOf(upload, "Key") ?? ""
        if (!isWanted(key)) continue
        await this.#abort(call, key, textOf(upload, "UploadId"))
        count += 1
      }
    }
    return count
  }

  async #abort(call: Call, key: string, uploadId: string | undefined): Promise<void> {
    // Without an id, the request would delete the object.
    if (!uploadId) return
    await this.#requests
      .send(call, { method: "DELETE", key, query: { uploadId }, read: readText })
      .catch(orIf("NoSuchUpload", ""))
  }

  async *#pages(call: Call, first: Texts, root: string, next: (page: string) => Texts): AsyncGenerator<string> {
    const read = (response: IncomingMessage) => {
      this.#isMinio = /minio/i.test(String(response.headers.server))
      return readDocument(root)(response)
    }
    let query = first
    for (let count = 0; count < pagesMax; count++) {
      const page = await this.#requests.send(call, { method: "GET", query, read })
      yield page
      if (textOf(page, "IsTruncated") !== "true") return
      query = { ...first, ...next(page) }
    }
    throw new S3Failure("unavailable", `${call.what}: the list has more than ${pagesMax} pages`)
  }

  close(): void {
    this.#calls.close()
    this.#requests.close()
  }
}
