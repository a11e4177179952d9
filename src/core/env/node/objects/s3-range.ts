/** Reads the answer to a request for a range of an object. */
import type { IncomingMessage } from "node:http"
import { freeBuffer } from "./free-buffer.js"
import { S3Failure } from "./s3-failures.js"

/** A server may ignore `Range` and send the whole object. */
export function rangeOf({ statusCode, headers }: IncomingMessage): { start: number; objectBytes: number | undefined } {
  const numberOf = (text: string | undefined) => (text === undefined ? undefined : Number(text))
  if (statusCode !== 206) return { start: 0, objectBytes: numberOf(headers["content-length"]) }
  const [, start, size] = /^bytes (\d+)-\d+\/(?:(\d+)|\*)$/.exec(headers["content-range"] ?? "") ?? []
  if (start === undefined) throw new S3Failure("unavailable", "the answer has no valid Content-Range")
  return { start: Number(start), objectBytes: numberOf(size) }
}

/** `use` gets the bytes in their order, with their place in the range. It must not keep them. */
export async function readRange(
  response: IncomingMessage,
  position: number,
  length: number,
  use: (bytes: Buffer, at: number) => void,
): Promise<void> {
  const { start, objectBytes } = rangeOf(response)
  const end = position + length
  if (objectBytes !== undefined && objectBytes < end)
    throw new S3Failure("too-short", `the object has ${objectBytes} bytes instead of at least ${end}`)
  if (start > position) throw new S3Failure("unavailable", `the answer begins at byte ${start} instead of ${position}`)
  let at = start
  const { socket } = response
  await new Promise<void>((resolve) => {
    const copy = (piece: Buffer): void => {
      if (at < end && at + piece.length > position)
        use(piece.subarray(Math.max(0, position - at), end - at), Math.max(0, at - position))
      at += piece.length
      freeBuffer(piece)
      if (at > end) resolve()
    }
    response.on("data", copy).on("close", resolve)
    // The parser is the first listener, and copies what it keeps.
    socket.on("data", freeBuffer)
    if (response.closed) resolve()
  })
  socket.off("data", freeBuffer)
  if (at >= end) return
  if (response.errored instanceof S3Failure) throw response.errored
  throw new S3Failure("unavailable", `truncated answer: ${Math.max(0, at - position)} of ${length} bytes`)
}
