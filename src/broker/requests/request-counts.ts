/** Counts the requests, their bytes, durations and errors for each API, for the metrics. */
import type { Payload } from "../../core/env/env.js"
import { Latency } from "../../core/observe/latency.js"
import type { Samples } from "../../core/observe/exposition.js"
import { errorByCode } from "../../core/protocol/errors.js"
import type { Api } from "../../core/protocol/message.js"
import { type ErrorFinder, errorFinder } from "../../core/protocol/response-errors.js"

export class ApiCounts {
  requests = 0
  requestBytes = 0
  responseBytes = 0
  readonly latency = new Latency()
  /** By error code. */
  readonly errors = new Map<number, number>()
  /** By version. */
  readonly #finders: ErrorFinder[] = []

  constructor(readonly api: Api) {}

  readonly countError = (errorCode: number): void => {
    this.errors.set(errorCode, (this.errors.get(errorCode) ?? 0) + 1)
  }

  countErrorsIn(response: object, version: number): void {
    this.#finders[version] ??= errorFinder(this.api, version)
    this.#finders[version](response, this.countError)
  }
}

export class RequestCounts {
  /** By API key. An array would become slow with the large keys of Ottla's APIs. */
  readonly #apis = new Map<number, ApiCounts>()

  of(api: Api): ApiCounts {
    const known = this.#apis.get(api.key)
    if (known !== undefined) return known
    const counts = new ApiCounts(api)
    this.#apis.set(api.key, counts)
    return counts
  }

  collect(samples: Samples): void {
    for (const counts of this.#apis.values()) {
      const labels = { api: counts.api.name }
      for (const [code, count] of counts.errors)
        samples.add("ottla_request_errors_total", count, { ...labels, error: errorByCode(code)?.name ?? code })
      if (counts.requests === 0) continue
      samples.add("ottla_requests_total", counts.requests, labels)
      samples.add("ottla_request_duration_seconds", counts.latency.counts(), labels)
      samples.add("ottla_request_bytes_total", counts.requestBytes, labels)
      samples.add("ottla_response_bytes_total", counts.responseBytes, labels)
    }
  }
}

export function payloadBytes(payloads: readonly Payload[]): number {
  let bytes = 0
  for (const payload of payloads) bytes += payload.length
  return bytes
}
