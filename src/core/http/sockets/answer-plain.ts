/** Answers plain requests (see `SimpleRoutes`) with the objects of `node:http` only. */
import type { IncomingMessage, ServerResponse } from "node:http"
import type { HttpApi } from "../api.js"

export type PlainApi = Pick<HttpApi, "answerPlain">

/** Resolves when the response is written. Undefined: `fetch` must answer the request, and its body was not read. */
export function answerPlain(
  api: PlainApi,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
): Promise<void> | undefined {
  const { method = "", url = "", rawHeaders, socket } = incoming
  const answer = api.answerPlain({ method, url, rawHeaders, socket }, () => bodyOf(incoming))
  return answer?.then(({ status, headers, body }) => {
    // Alternating names and values are written unchanged, which saves a sixth of Node's time for a request.
    const rawHeaders = ["content-length", String(Buffer.byteLength(body))]
    for (const name in headers) rawHeaders.push(name, headers[name]!)
    outgoing.writeHead(status, rawHeaders)
    outgoing.end(body)
  })
}

/** Node guarantees the declared length. Rejects if the connection ends before. */
function bodyOf(incoming: IncomingMessage): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    // The connection can end while the credentials are verified.
    if (incoming.destroyed) return reject(new Error("the connection ended before the body was read"))
    const chunks: Buffer[] = []
    const add = (chunk: Buffer): void => void chunks.push(chunk)
    const cut = (): void => reject(new Error("the connection ended before the end of the body"))
    // The event `close` also follows an error.
    incoming.on("data", add).on("close", cut)
    incoming.once("end", () => {
      // The listeners would keep the body in memory until the response is written.
      incoming.off("data", add).off("close", cut)
      resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks))
    })
  })
}
