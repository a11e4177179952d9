/** Creates the responses of the console, with the headers that restrict what a browser does with them. */
import type { Problem } from "../../core/http/problem.js"
import type { SimpleAnswer } from "../../core/http/simple-requests.js"
import type { Failure } from "./shared/calls.js"

/** With Trusted Types, the browser also refuses every assignment of HTML by a script. */
const policy = [
  "default-src 'none'",
  ...["script", "style", "img", "connect"].map((kind) => `${kind}-src 'self'`),
  ...["base-uri", "form-action", "frame-ancestors", "trusted-types"].map((name) => `${name} 'none'`),
  "require-trusted-types-for 'script'",
].join("; ")

export const safeHeaders = {
  "content-security-policy": policy,
  "x-content-type-options": "nosniff",
  "referrer-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
} as const

export const callAnswer = (value: unknown, headers: SimpleAnswer["headers"] = {}, status = 200): SimpleAnswer => ({
  status,
  headers: { ...safeHeaders, "content-type": "application/json", "cache-control": "no-store", ...headers },
  body: JSON.stringify(value),
})

/** It has no header WWW-Authenticate, because the browser would open its own dialog. */
export function failureAnswer({ status, body: { detail, field, remedy } }: Problem): SimpleAnswer {
  // These remedies name routes and headers of the HTTP API.
  const isForPrograms = remedy !== undefined && /\b(?:GET|POST) \/|Idempotency-Key|ottla-http-USER/.test(remedy)
  const own = isForPrograms ? undefined : remedy
  return callAnswer({ detail, field, remedy: own } satisfies Failure, {}, status)
}
