/**
 * Responses for requests that the gateway cannot receive: it does not run or is busy, or they are malformed.
 *
 * They have the same form as those of `http/problem.ts`, which is loaded later.
 */
export interface Refusal {
  readonly status: number
  readonly reason: string
  readonly body: string
}

const refusalOf = (status: number, reason: string, slug: string, title: string, more: object): Refusal => ({
  status,
  reason,
  body: JSON.stringify({ type: `urn:ottla:problem:${slug}`, title, status, ...more }),
})

const refusal = (status: number, reason: string, slug: string, detail: string, remedy: string): Refusal =>
  refusalOf(status, reason, slug, "The request is invalid", {
    detail,
    field: "request",
    remedy,
    kafka_error: { code: 42, name: "INVALID_REQUEST", retriable: false },
  })

const unavailable = (slug: string, title: string, detail: string): Refusal =>
  refusalOf(503, "Service Unavailable", slug, title, {
    detail,
    remedy: "try again later",
    kafka_error: { code: 8, name: "BROKER_NOT_AVAILABLE", retriable: true },
  })

export const problemType = "application/problem+json"

export const starting = unavailable("starting", "The server is starting", "requests cannot be served yet")
export const stopping = unavailable("stopping", "The gateway is stopping", "new requests are refused")
export const tooManyConnections = unavailable(
  "too-many-connections",
  "Too many connections",
  "the HTTP API is at its limit of connections (ottla.http.connections.max)",
)
export const busy = refusalOf(429, "Too Many Requests", "too-many", "Too many requests", {
  detail: "too many requests wait for the HTTP thread",
  remedy: "try again later",
  kafka_error: { code: 89, name: "THROTTLING_QUOTA_EXCEEDED", retriable: true },
})
export const malformed = refusal(
  400,
  "Bad Request",
  "invalid-request",
  "the request is malformed",
  "send a path that begins with / and a Host header",
)
export const needsTls = refusal(
  400,
  "Bad Request",
  "needs-tls",
  "this port uses TLS, but the request does not",
  "use https:// instead of http://",
)
export const headersTooLarge = refusal(
  431,
  "Request Header Fields Too Large",
  "headers-too-large",
  "path and headers are longer than 128 KiB",
  "send fewer or shorter headers",
)
export const tooSlow = refusal(
  408,
  "Request Timeout",
  "too-slow",
  "the request did not arrive completely in time",
  "send it without pauses",
)
export const unknownExpectation = refusal(
  417,
  "Expectation Failed",
  "unknown-expectation",
  "the expectation is not supported",
  "omit the header Expect, or send 100-continue",
)

/** For a socket on which no response has started. */
export const asBytes = ({ status, reason, body }: Refusal): string =>
  `HTTP/1.1 ${status} ${reason}\r\ncontent-type: ${problemType}\r\ncontent-length: ${body.length}\r\nconnection: close\r\n\r\n${body}`
