/** Logs the requests for which a node closes a connection. The client sees only that its connection ends. */
import type { Env } from "../../core/env/env.js"
import { RareWarning } from "../../core/observe/rare-warning.js"
import type { Api } from "../../core/protocol/message.js"
import type { RequestHeader } from "../../core/protocol/request-header.js"

const clientIdLengthMax = 200

/** Describes a request in a log line. */
export const requestFields = (address: string, header: RequestHeader | undefined): Record<string, unknown> => ({
  address,
  ...(header && {
    clientId: header.clientId?.slice(0, clientIdLengthMax) ?? "",
    api: header.api?.name ?? header.apiKey,
    version: header.apiVersion,
  }),
})

export class ClosingLog {
  /** Each API has its own rate limit, so that one old client does not hide all others. */
  readonly #warnings = new Map<Api | undefined, RareWarning>()

  constructor(private readonly env: Env) {}

  closed(address: string, header: RequestHeader | undefined, reason: string): void {
    const warning =
      this.#warnings.get(header?.api) ?? new RareWarning(this.env, "a connection was closed because of its request")
    this.#warnings.set(header?.api, warning)
    warning.log({ ...requestFields(address, header), reason })
  }
}
