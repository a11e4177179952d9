/**
 * Responses for requests that the gateway cannot receive: before it is loaded, and for malformed requests.
 *
 * They have the same form as those of `http/problem.ts`, which is loaded later.
 */
export interface Refusal {
  readonly status: number
  readonly reason: string
  readonly body: string
}

const refusal = (status: number, reason: string, slug: string, detail: string, remedy: string): Refusal => {
  const isStarting = status === 503
  const kafka = isStarting
    ? { code: 8, name: "BROKER_NOT_AVAILABLE", retriable: true }
    : { code: 42, name: "INVALID_REQUEST", retriable: false }
  const title = isStarting ? "The server is starting" : "The request is invalid"
  const field = isStarting ? {} : { field: "request" }
  const type = `urn:ottla:problem:${slug}`
  return { status, reason, body: JSON.stringify({ type, title, status, detail, ...field, remedy, kafka_error: kafka }) }
}

export const problemType = "application/problem+json"

export const starting = refusal(
  503,
  "Service Unavailable",
  "starting",
  "requests cannot be served yet",
  "try again later",
)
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
  "path and headers are longer than 16 KiB",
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
