/**
 * Recognizes plain requests, which can be answered without the objects of the Fetch standard. These objects would cost
 * most of the time of storing a record.
 *
 * A request is plain only if it would pass every check of `HttpApi.fetch`. All other requests are passed to `fetch`, so
 * only `fetch` refuses requests because of these checks.
 */
import type { Buffer } from "node:buffer"
import { isValidTopicName } from "../base/ids.js"
import { type Sender, senderAt } from "./gate.js"
import { acceptsHost, type OriginRules } from "./origin.js"
import type { Route } from "./route.js"

export interface SimpleRequest {
  readonly method: string
  /** Path and query, unchanged. */
  readonly url: string
  /** Names and values alternate, unchanged. */
  readonly rawHeaders: readonly string[]
  readonly socket?: { readonly remoteAddress?: string | undefined; destroy?(): unknown } | undefined
}

/** `name` is in lower case. As in the Fetch standard, repeated headers are joined. */
export function headerOf({ rawHeaders }: SimpleRequest, name: string): string | undefined {
  let found: string | undefined
  for (let at = 0; at < rawHeaders.length; at += 2)
    if (rawHeaders[at]!.length === name.length && rawHeaders[at]!.toLowerCase() === name)
      found = found === undefined ? rawHeaders[at + 1] : `${found}, ${rawHeaders[at + 1]}`
  return found
}

export const senderOf = (request: SimpleRequest): Sender =>
  senderAt(request.socket?.remoteAddress, (name) => headerOf(request, name))

export interface SimpleAnswer {
  readonly status: number
  /** Without the length. Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

/** Handles the body of a plain request. Errors: as the route. */
export type SimpleHandler = (topic: string, bytes: Buffer, request: SimpleRequest) => Promise<SimpleAnswer>

interface PlainCall {
  readonly route: Route
  readonly topic: string
  readonly bodyBytes: number
}

/** These headers can have several meanings or affect other checks, so `fetch` handles such requests. */
const unusual = new Set([
  ...["origin", "sec-fetch-site", "idempotency-key"],
  ...["content-encoding", "transfer-encoding", "expect", "upgrade"],
])
const plainHost = /^(?:[A-Za-z0-9.-]+|\[::1\])(?::\d{1,5})?$/
const parameter = "{topic}"

/** A route for plain requests: the parts of its path before and after the topic name. */
interface Place {
  readonly route: Route
  readonly start: string
  readonly end: string
}

export class SimpleRoutes {
  readonly #places: readonly Place[]

  constructor(
    routes: readonly Route[],
    private readonly rules: OriginRules,
    private readonly bodyBytesMax: number,
  ) {
    this.#places = routes
      .filter(({ plain }) => plain !== undefined)
      .map((route) => {
        const [start, end] = route.path.split(parameter) as [string, string]
        return { route, start, end }
      })
  }

  /** Undefined: `fetch` must answer the request. */
  find({ method, url, rawHeaders }: SimpleRequest): PlainCall | undefined {
    const path = url.startsWith("/v1/") ? url.slice(3) : url
    for (const { route, start, end } of this.#places) {
      if (method !== route.method || !path.startsWith(start) || !path.endsWith(end)) continue
      const topic = path.slice(start.length, path.length - end.length)
      if (!isValidTopicName(topic)) continue
      const body = this.bodyOf(rawHeaders)
      return body?.type === "application/json" && body.bytes > 0 ? { route, topic, bodyBytes: body.bytes } : undefined
    }
    return undefined
  }

  /** The type and the length of the body. Undefined if the headers are unusual. */
  bodyOf(rawHeaders: readonly string[]): { readonly type: string | undefined; readonly bytes: number } | undefined {
    let host: string | undefined
    let type: string | undefined
    let length: string | undefined
    for (let at = 0; at < rawHeaders.length; at += 2) {
      const name = rawHeaders[at]!.toLowerCase()
      const value = rawHeaders[at + 1]!
      if (name === "host" && host === undefined) host = value
      else if (name === "content-type" && type === undefined) type = value
      else if (name === "content-length" && length === undefined) length = value
      else if (name === "host" || name === "content-type" || unusual.has(name)) return undefined
    }
    if (host === undefined || !plainHost.test(host) || !acceptsHost(this.rules, host)) return undefined
    const bytes = Number(length ?? 0)
    return bytes <= this.bodyBytesMax ? { type, bytes } : undefined
  }
}
