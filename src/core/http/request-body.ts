/**
 * Reads the bodies of HTTP requests, within limits.
 */
import { Buffer } from "node:buffer"
import { Problem } from "./problem.js"

/** Default of `ottla.http.body.bytes.max`. A record of message.max.bytes in base64 fits. */
export const bodyBytesMaxDefault = 4 << 20

export const bodyTooLarge = (max: number): Problem =>
  new Problem({
    status: 413,
    slug: "body-too-large",
    title: "The body is too large",
    field: "body",
    detail: `the body has more than ${max} bytes`,
    remedy:
      "send several smaller bodies, or lines (application/x-ndjson) to POST /topics/{topic}/messages, or increase ottla.http.body.bytes.max",
    kafka: "MESSAGE_TOO_LARGE",
    retriable: false,
  })

export const cutBody = (): Problem =>
  new Problem({
    status: 400,
    slug: "body-cut",
    title: "The body is incomplete",
    field: "body",
    detail: "the connection ended before the end of the body",
    remedy: "send the complete body",
  })

/**
 * Reads a whole body. `taken` receives the number of bytes before they are stored.
 *
 * Errors: Problem 413, 429, or 400 for an incomplete body.
 */
export async function readWhole(request: Request, bytesMax: number, taken: (bytes: number) => void): Promise<Buffer> {
  const declared = request.headers.get("content-length")
  if (declared !== null) {
    const bytes = Number(declared)
    if (!(bytes <= bytesMax)) throw bodyTooLarge(bytesMax)
    taken(bytes)
    // The server has already checked that the body is not longer.
    try {
      return Buffer.from(await request.arrayBuffer())
    } catch {
      throw cutBody()
    }
  }
  const chunks: Uint8Array[] = []
  let length = 0
  for await (const chunk of chunksOf(request)) {
    length += chunk.length
    if (length > bytesMax) throw bodyTooLarge(bytesMax)
    taken(chunk.length)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

/** The parts of a body as they arrive, until `signal` aborts. Errors: Problem for an incomplete body. */
export async function* chunksOf(request: Request, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
  if (request.body === null) return
  const reader = request.body.getReader()
  signal?.addEventListener("abort", () => void reader.cancel().catch(() => {}), { once: true })
  try {
    for (;;) {
      let read: { done: boolean; value?: Uint8Array }
      try {
        read = (await reader.read()) as { done: boolean; value?: Uint8Array }
      } catch {
        throw cutBody()
      }
      if (read.done || read.value === undefined) return
      yield read.value
    }
  } finally {
    reader.cancel().catch(() => {})
  }
}
