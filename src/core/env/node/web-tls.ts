/** Sends an HTTPS request with its own certificates, which the `fetch` of Node.js cannot do. */
import { once } from "node:events"
import type { IncomingMessage } from "node:http"
import { type RequestOptions, request } from "node:https"
import type { WebMethod, WebTls } from "../env.js"
import { secureContextOptions } from "./tls-options.js"

export interface Sent {
  readonly method: WebMethod
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | null
  readonly signal: AbortSignal
}

/** Node.js refuses some of these options if they are undefined. */
export function requestOptionsOf(tls: WebTls): RequestOptions {
  const { servername, rejectUnauthorized = true, checkServerIdentity } = tls
  return {
    ...secureContextOptions(tls),
    ...(servername && { servername }),
    ...(checkServerIdentity && { checkServerIdentity }),
    rejectUnauthorized,
    // A shared connection may have been verified in another way.
    agent: false,
  }
}

export async function fetchWithTls(
  url: string,
  { body, ...sent }: Sent,
  tls: WebTls,
): Promise<{
  readonly status: number
  readonly body: AsyncIterable<Uint8Array>
  readonly location: string | undefined
}> {
  const outgoing = request(url, { ...sent, ...requestOptionsOf(tls) })
  // After the response has begun, reading it reports the error.
  outgoing.on("error", () => {})
  outgoing.end(body ?? undefined)
  const [response] = (await once(outgoing, "response")) as [IncomingMessage]
  return { status: response.statusCode!, body: response, location: response.headers.location }
}
