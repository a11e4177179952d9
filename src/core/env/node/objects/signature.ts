/** Signs a request with Amazon's Signature Version 4. The body is not signed; a checksum in a header protects it. */
import { createHash, createHmac } from "node:crypto"

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
}

export type Texts = Readonly<Record<string, string>>

export interface UnsignedRequest {
  readonly method: string
  /** Encoded. */
  readonly path: string
  /** From `queryText`. */
  readonly query: string
  /** With `host`. The names are in lower case. */
  readonly headers: Texts
}

export const uriEncoded = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`)

export const queryText = (query: Texts): string =>
  Object.keys(query)
    .sort()
    .map((name) => `${name}=${uriEncoded(query[name]!)}`)
    .join("&")

const hmac = (key: Buffer | string, text: string): Buffer => createHmac("sha256", key).update(text).digest()

/** Returns all headers of the request. */
export function signed(request: UnsignedRequest, credentials: Credentials, region: string, timeMs: number): Texts {
  const time = new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, "")
  const headers: Texts = {
    "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
    ...request.headers,
    "x-amz-date": time,
    ...(credentials.sessionToken && { "x-amz-security-token": credentials.sessionToken }),
  }
  const names = Object.keys(headers).sort()
  const canonical = [
    request.method,
    request.path,
    request.query,
    ...names.map((name) => `${name}:${headers[name]}`),
    "",
    names.join(";"),
    headers["x-amz-content-sha256"],
  ].join("\n")
  const scope = [time.slice(0, 8), region, "s3", "aws4_request"]
  const key = scope.reduce<Buffer | string>(hmac, `AWS4${credentials.secretAccessKey}`)
  const text = ["AWS4-HMAC-SHA256", time, scope.join("/"), createHash("sha256").update(canonical).digest("hex")]
  const signature = hmac(key, text.join("\n")).toString("hex")
  return {
    ...headers,
    authorization: `AWS4-HMAC-SHA256 Credential=${credentials.accessKeyId}/${scope.join("/")}, SignedHeaders=${names.join(";")}, Signature=${signature}`,
  }
}
