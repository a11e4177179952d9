/** Implements `Web` (`env.ts`) with the `fetch` of Node.js. */
import { NetworkError, type Web } from "../env.js"

export const nodeWeb: Web = {
  async request(url, { headers = {}, body, timeoutMs, bytesMax }) {
    try {
      const response = await fetch(url, {
        ...(body !== undefined && { method: "POST", body }),
        headers,
        redirect: "manual",
        signal: AbortSignal.timeout(timeoutMs),
      })
      const pieces: Uint8Array[] = []
      let bytes = 0
      for await (const piece of response.body ?? []) {
        bytes += piece.length
        if (bytes > bytesMax) throw new NetworkError("EFBIG", `the response has more than ${bytesMax} bytes`)
        pieces.push(piece)
      }
      return { status: response.status, body: Buffer.concat(pieces) }
    } catch (error) {
      const { code, name, message } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
      if (name === "TimeoutError") throw new NetworkError("ETIMEDOUT", `no response within ${timeoutMs} ms`)
      throw new NetworkError(code ?? "EIO", message || String(code))
    }
  },
}
