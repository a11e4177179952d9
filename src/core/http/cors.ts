/**
 * Creates the headers that let pages of allowed origins call the API and read its responses (CORS).
 *
 * `origin.ts` refuses all other pages. This file is loaded at the start, so it imports little.
 */
import { type HttpAllowed, isAllowedOrigin } from "../config/http-allowed.js"

/** How long a browser may keep the result of a preflight. */
const preflightAgeS = 600
const exposedHeaders =
  "Allow, Consumer-Position, Consumer-State, Idempotency-Replayed, Next-Offset, Retry-After, WWW-Authenticate"
const headerName = /^[\w!#$%&'*+.^`|~-]{1,100}$/

export interface Cors {
  /** The request only asks for permission. Its response has status 204 and needs no credentials. */
  readonly isPreflight: boolean
  readonly headers: Readonly<Record<string, string>>
}

const none: Cors = { isPreflight: false, headers: {} }
const forOthers: Cors = { isPreflight: false, headers: { vary: "Origin" } }

/** `header` returns a header of the request. */
export function corsOf(allowed: HttpAllowed, method: string, header: (name: string) => string | undefined): Cors {
  if (allowed.origins.length === 0) return none
  const origin = header("origin")
  if (origin === undefined || !isAllowedOrigin(allowed, origin)) return forOthers
  const common = { "access-control-allow-origin": origin, "access-control-allow-credentials": "true" }
  if (method !== "OPTIONS" || header("access-control-request-method") === undefined)
    return {
      isPreflight: false,
      headers: { ...common, "access-control-expose-headers": exposedHeaders, vary: "Origin" },
    }
  // An allowed page may send any header, like a program. Libraries add their own, for example for tracing.
  const wanted = (header("access-control-request-headers") ?? "").split(",").map((name) => name.trim())
  return {
    isPreflight: true,
    headers: {
      ...common,
      "access-control-allow-methods": "GET, POST, PUT, DELETE",
      "access-control-allow-headers": wanted.filter((name) => headerName.test(name)).join(", "),
      "access-control-max-age": String(preflightAgeS),
      vary: "Origin, Access-Control-Request-Headers",
    },
  }
}
