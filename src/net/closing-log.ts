/** Logs why a node closes the connection of a client, which sees only the end of the connection. */
import type { Env } from "../env/env.js"
import type { RequestHeader } from "../protocol/request-header.js"

const windowMs = 60_000
/** In each window. One address cannot use up the lines of the others. */
const linesMax = 30
const linesPerAddressMax = 10
const clientIdLengthMax = 200

export class ClosingLog {
  #lines: { readonly address: string; readonly key: string }[] = []
  #untilMs = 0
  #omitted = 0

  constructor(
    private readonly env: Pick<Env, "clock" | "log">,
    /** The reasons are errors of this node. */
    private readonly isForDefects = false,
  ) {}

  /** A line that is repeated within a window is omitted. The next line has the number of omitted ones. */
  closed(address: string, header: RequestHeader | undefined, reason: string): void {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs >= this.#untilMs) {
      this.#lines = []
      this.#untilMs = nowMs + windowMs
    }
    const request = header && {
      clientId: header.clientId?.slice(0, clientIdLengthMax) ?? "",
      api: header.api?.name ?? header.apiKey,
      version: header.apiVersion,
    }
    const key = JSON.stringify([request, reason])
    const own = this.#lines.filter((line) => line.address === address)
    if (this.#lines.length >= linesMax || own.length >= linesPerAddressMax || own.some((line) => line.key === key)) {
      this.#omitted++
      return
    }
    this.#lines.push({ address, key })
    const omitted = this.#omitted > 0 && { omittedLines: this.#omitted }
    this.#omitted = 0
    const fields = { address, ...request, ...omitted }
    if (this.isForDefects)
      this.env.log.log("error", "a request failed; the connection is closed", { ...fields, error: reason })
    else this.env.log.log("warn", "the connection of a client is closed", { ...fields, reason })
  }
}
