/** Implements `Web` (`env.ts`) with the `fetch` of Node.js. */
import { NetworkError, type Web } from "../env.js"

export const nodeWeb: Web = {
  async request(url, { headers = {}, body = null, method = body === null ? "GET" : "POST", tls, timeoutMs, bytesMax }) {
    const signal = AbortSignal.timeout(timeoutMs)
    try {
      const sent = { method, headers, body, signal }
      const response =
        tls !== undefined && url.startsWith("https:")
          ? await (await import("./web-tls.js")).fetchWithTls(url, sent, tls)
          : await fetch(url, { ...sent, redirect: "manual" })
      const pieces: Uint8Array[] = []
      let bytes = 0
      for await (const piece of response.body ?? []) {
        bytes += piece.length
        if (bytes > bytesMax) throw new NetworkError("EFBIG", `the response has more than ${bytesMax} bytes`)
        pieces.push(piece)
      }
      const location = "headers" in response ? response.headers.get("location") : response.location
      return { status: response.status, body: Buffer.concat(pieces), ...(location && { location }) }
    } catch (error) {
      const { code, message } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
      if (signal.aborted) throw new NetworkError("ETIMEDOUT", `no response within ${timeoutMs} ms`)
      throw new NetworkError(code ?? "EIO", message || String(code))
    }
  },
}
